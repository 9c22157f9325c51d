// docs/reference/settings.md: every key of every config file, from the tables by which the files are read, and the
// environment variables.
import { memberFileKeys } from '../../cli/key/member-file.ts'
import { unitsMs } from '../../cli/terminal/durations.ts'
import { auditorSettings } from '../../node/auditor/home.ts'
import { bankSettings } from '../../node/bank/home.ts'
import { vendorSettings } from '../../node/extensions/till.ts'
import { postgresSettings } from '../../node/party/postgres-setting.ts'
import { keyFileKeys } from '../../node/platform/runtime/network-files.ts'
import { ledgerSettings, partySettings, serviceSettings } from '../../node/platform/runtime/settings/shared.ts'
import { type Default, type SettingsTable, settingsIn } from '../../node/platform/runtime/settings/table.ts'
import { validatorSettings } from '../../node/validator/config.ts'
import { walletSettings } from '../../node/wallet/home.ts'
import { defaultLimits, type GenesisKeys, genesisFormat, genesisKeys } from '../../proto/genesis.ts'
import { localTiming } from '../network/create.ts'
import { faultProxySettings } from '../network/fault-proxy/serve.ts'
import { code, page, table } from './markdown.ts'

export const environment: readonly (readonly string[])[] = [
  ['MUPIB_DEBUG', 'if set, errors come with their stack and causes', 'off'],
  [
    'MUPIB_METRICS_TOKEN',
    'the secret of a validator that is the only address of a command, unless that is given as `ADDRESS=FILE`',
    'none',
  ],
  ['MUPIB_POSTGRES', 'takes the place of the setting `postgres`', 'none'],
  ['PGSSLMODE', 'takes the place of `sslmode` where the URL of PostgreSQL has none', 'none'],
  ['NODE_EXTRA_CA_CERTS', 'PEM file of a private CA to trust', 'none'],
  [
    'NODE_USE_ENV_PROXY',
    'with `1`, calls of other hosts follow `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`; libp2p and PostgreSQL do not',
    'off',
  ],
  ['TMPDIR', 'folder for temporary networks, and for the rows of a large `books --reconcile`', '`/tmp`'],
  ['PATH', 'where experiments and benchmarks look for PostgreSQL before `/usr/lib/postgresql`', 'none'],
  ['HOME', 'what `~/` in a path stands for', "the user's home"],
  [
    'NODE_OPTIONS',
    "Node's own options, such as `--max-old-space-size`. A local network's processes get only those preloads that have an absolute path or a URL",
    'none',
  ],
  ['MUPIB_CHROMIUM', "path of the browser for the console's tests", 'Chromium or Chrome in `/usr/bin`'],
]

/** Returns milliseconds in the largest unit that divides them, such as "30 d". */
function durationText(ms: number): string {
  const [unit, unitMs] = Object.entries(unitsMs).findLast(([, size]) => ms % size === 0)!
  return `${ms / unitMs} ${unit}`
}

function defaultText(key: string, fallback: Default): string {
  if (fallback === 'required') return 'required'
  if ('words' in fallback) return fallback.words
  const value = code(JSON.stringify(fallback.value))
  return key.endsWith('Ms') ? `${value} (${durationText(Number(fallback.value))})` : value
}

const head = ['key', 'meaning', 'default']

function keysOf(declared: SettingsTable): string {
  const settings = settingsIn(declared).filter(({ meaning }) => meaning !== '')
  const rows = settings.map(({ key, meaning, fallback }) => {
    const parent = settings.findLast(other => key.startsWith(`${other.key}.`))
    const condition = fallback === 'required' && parent ? ` with ${code(parent.key)}` : ''
    return [code(key), meaning, defaultText(key, fallback) + condition]
  })
  return table(head, rows)
}

/** `usual` has the values that every new network gets; the others are generated. */
const genesisRows = (keys: GenesisKeys, usual: object, prefix = ''): string[][] =>
  Object.entries(keys).flatMap(([name, inner]) => {
    const [key, value] = [prefix + name, Reflect.get(usual, name)]
    if (typeof inner === 'string') return [[code(key), inner, value ? defaultText(key, { value }) : 'generated']]
    if (Array.isArray(inner)) return genesisRows(inner[0], {}, `${key}[].`)
    return genesisRows(inner as GenesisKeys, value ?? {}, `${key}.`)
  })

export const settingsPage = (): string =>
  page('the table that declares the setting, or testnet/manual/settings-page.ts', [
    '# Settings',
    `Each process reads the \`config.json\` in its folder when it starts, and refuses unknown keys. Paths are relative to
that file. Amounts are whole minor units in quotes, such as \`"500"\`. Keys that end in \`Ms\` are milliseconds. Below,
\`a.b\` stands for \`{"a": {"b": …}}\`, and \`a[]\` for each item of a list.`,
    '## Validator',
    "A validator's `config.json`. What all validators must agree on is in [genesis](#genesis). A validator ignores unknown keys in `http`.",
    keysOf(validatorSettings),
    '## Every party',
    'In the `config.json` of a bank, an auditor, a till and a wallet.',
    keysOf(partySettings),
    '## Every service',
    'Also in that of a bank, an auditor and a till.',
    keysOf(serviceSettings),
    '## Bank and auditor',
    keysOf({ ...ledgerSettings, ...postgresSettings }),
    '## Bank',
    keysOf(bankSettings),
    '## Auditor',
    "A user's trust terms are fixed at the first payment, so changes to `trust` apply to new users.",
    keysOf(auditorSettings),
    '## Till',
    keysOf(vendorSettings),
    '## Wallet',
    keysOf(walletSettings),
    '## Authority',
    `The authority has no \`config.json\`. Its folder holds \`key.json\` and all that it has signed. It finds
\`genesis.json\` and \`peers.json\` in that folder or the one above, unless \`--genesis\` and \`--peers\` name them.`,
    '## Genesis',
    `\`genesis.json\` founds a network. Its hash names the network in every signature, so any change makes it another
network. Every key but \`governance\` is required; the defaults are what \`testnet up\` and \`testnet generate\` write.`,
    table(head, genesisRows(genesisKeys, { format: genesisFormat, timing: localTiming(4), limits: defaultLimits })),
    '## Addresses',
    `Running processes notice changes to both files.

- \`peers.json\` has the multiaddrs of each validator: \`{"v1": ["/dns/a.example.org/tcp/4001"]}\`.
- \`services.json\` has the URL of each bank, auditor and till, without a path: \`{"bank": "http://b.example.org:4081"}\`.
  A service with a standby has a list of URLs.`,
    '## Key file',
    `\`key.json\` is refused if other users can read it, unless root owns it and only lets a group of the process read it
(mode 0440). \`mupib key encrypt\` protects the seed of the authority or a governor with a passphrase.`,
    keysOf(keyFileKeys),
    '## Member file',
    '`mupib key create` writes `member.json` for the founder of a network. It is signed, so it cannot be edited.',
    keysOf(memberFileKeys),
    '## Relay',
    "`testnet up` writes the relay's `config.json`. It also keeps `network.json`, its own list of the processes.",
    keysOf(faultProxySettings),
    '## Environment variables',
    table(
      ['variable', 'meaning', 'default'],
      environment.map(([name, ...rest]) => [code(name!), ...rest]),
    ),
  ])
