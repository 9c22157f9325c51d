// The wallet's page bundles this file too, so it imports nothing.

/**
 * Returns whether a URL names this machine, so that no client may call it through a proxy. `URL` has brought every
 * spelling into one form. A service that listens at every address gives its operator's commands one of the last two.
 */
export const isThisMachine = ({ hostname }: URL): boolean =>
  /^(localhost|127(\.\d+){3}|\[::1\]|0\.0\.0\.0|\[::\])$/.test(hostname)
