// Node's own proxy setting (NODE_USE_ENV_PROXY, --use-env-proxy, http.setGlobalProxyFromEnv) changes only its global agents.
import http from 'node:http'
import https from 'node:https'
import { isLoopback } from './listening.ts'

/** Returns Node's agent if that has a proxy setting, unless the URL names this machine, which a proxy would take for itself. */
export function proxyAgentFor({ protocol, hostname }: URL): http.Agent | undefined {
  const agent: http.Agent & { options?: http.AgentOptions } = (protocol === 'https:' ? https : http).globalAgent
  if (!agent.options?.proxyEnv) return undefined
  // A service that listens at every address gives its operator's commands one of these two.
  return isLoopback(hostname) || hostname === '0.0.0.0' || hostname === '[::]' ? undefined : agent
}
