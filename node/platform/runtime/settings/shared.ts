// The settings that the configs of several roles have.
import { flag, path, port, text } from './readers.ts'
import { byDefault, group, object, optional, required } from './table.ts'

export const usualServicesFile = '../services.json'

export const partySettings = {
  genesis: required(path, 'path of the genesis file'),
  key: required(path, 'path of the [key file](#key-file)'),
  certificate: required(path, "path of the party's certificate"),
  store: required(
    path,
    "path of the store's folder; other state goes beside it, so name a folder inside a volume, and the party's own folder may be read-only",
  ),
  services: byDefault(path, usualServicesFile, "path of the services' [addresses](#addresses)"),
}

const tlsFiles = object({
  cert: required(path, 'path of the certificate with its chain, in PEM'),
  key: required(path, 'path of its key, in PEM'),
})

export const tls = optional(tlsFiles, 'plain HTTP', 'serves [with TLS](../operating/deploy.md#tls)')

export const serviceSettings = {
  http: group({
    host: byDefault(text, '127.0.0.1', 'address to listen on'),
    port: byDefault(port, 0, 'port to listen on; 0 takes a free one'),
    tls,
    behindProxy: byDefault(
      flag,
      false,
      'a proxy in front ends TLS; beyond loopback, a service needs this or `http.tls`',
    ),
  }),
  runFile: byDefault(text, 'run.json', 'path of the file by which commands find the running process'),
}

/** For those who connect to the validators. */
export const ledgerSettings = { peers: required(path, "path of the validators' [addresses](#addresses)") }
