// Which addresses a wallet's page may call.

/** Returns whether nobody on the way can read or change a request. A page with TLS can reach no other address. */
export const isPrivateLine = ({ protocol, hostname }: URL): boolean =>
  protocol === 'https:' || (protocol === 'http:' && ['localhost', '127.0.0.1'].includes(hostname))

/** The same addresses for a content security policy. */
export const privateLines = 'https: http://localhost:* http://127.0.0.1:*'
