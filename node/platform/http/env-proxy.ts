// Node's own proxy setting (NODE_USE_ENV_PROXY, --use-env-proxy, http.setGlobalProxyFromEnv) changes only its global agents.
import http from 'node:http'
import https from 'node:https'
import { isThisMachine } from './this-machine.ts'

/** Returns Node's agent if that has a proxy setting, unless the URL names this machine, which a proxy would take for itself. */
export function proxyAgentFor(url: URL): http.Agent | undefined {
  const agent: http.Agent & { options?: http.AgentOptions } = (url.protocol === 'https:' ? https : http).globalAgent
  return agent.options?.proxyEnv && !isThisMachine(url) ? agent : undefined
}
