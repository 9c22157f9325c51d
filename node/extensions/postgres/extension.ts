// Lets a bank or an auditor open a store that is in PostgreSQL. The driver is loaded only for such a store.
import type { StoreExtension } from '../../party/party-store.ts'

export const postgres: StoreExtension = {
  async openStore(home, createIfMissing) {
    const { ownStore } = await import('./ownership.ts')
    return ownStore(home, { isCommand: true, createIfMissing })
  },
}
