// A process of its own that signs the load of benchmark users: started by bench-network.ts, ends with it.
export { prepareUser as default } from './prepared-user.ts'
