// What no linter holds the tree to.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { build } from 'esbuild'
import { describe, expect, it } from 'vitest'

const folders = ['proto', 'consensus', 'node', 'cli', 'testnet']

const filesOf = (folder: string): string[] =>
  fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(file => path.join(folder, file))

const sources = folders.flatMap(filesOf).filter(file => /\.tsx?$/.test(file) && !file.includes('generated'))

const pages = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', ...filesOf('docs').filter(file => file.endsWith('.md'))]

/** The sources outside the simulated machine, whose clock and chance are of its own. */
const onRealMachines = sources.filter(file => !file.startsWith('testnet/simulated'))

describe('the tree', () => {
  it('holds code in five folders', () => {
    const found = fs
      .readdirSync('.', { withFileTypes: true })
      .filter(entry => entry.isDirectory() && !entry.name.startsWith('.'))
    expect(
      found
        .map(({ name }) => name)
        .filter(name => !['node_modules', 'dist', 'coverage', 'experiments-out'].includes(name))
        .sort(),
    ).toEqual([...folders, 'docs'].sort())
  })

  it('opens every source file with what it is', () => {
    const bare = sources.filter(file => !file.endsWith('.test.ts') && !/^(\/\/|#!)/.test(fs.readFileSync(file, 'utf8')))
    expect(bare).toEqual([])
  })

  it('has every file that a page links to or names', () => {
    const missing = pages.flatMap(page => {
      const text = fs.readFileSync(page, 'utf8')
      const linked = [...text.matchAll(/\]\(([\w./-]+)(?:#[\w-]*)?\)/g)].map(([, to]) =>
        path.join(path.dirname(page), to!),
      )
      const named = text.match(/(?<=`)(?:proto|consensus|node|cli|testnet)\/[a-z\d./-]+(?=`)/g) ?? []
      return [...linked, ...named].filter(file => !fs.existsSync(file)).map(file => `${page}: ${file}`)
    })
    expect(missing).toEqual([])
  })

  it('prints no "1 payments": commands, pages and reports put a count before its noun with `counted`', () => {
    // In "1 of 3 tokens", and after a limit, the plural fits.
    const bare = /(?<!\} of )\$\{(?![^{}]*(Max|imits\.))[^{}]*\} (payments|purchases|tokens|blocks|records|entries)\b/g
    const found = sources
      .filter(file => /^(cli|testnet\/experiments\/report)\//.test(file) && !/\.test\.ts$|\/testing\//.test(file))
      .filter(file => !file.startsWith('cli/migrate/old/'))
      .flatMap(file => (fs.readFileSync(file, 'utf8').match(bare) ?? []).map(text => `${file}: ${text}`))
    expect(found).toEqual([])
  })

  it('has every page that the code names', () => {
    const named = sources.flatMap(file => fs.readFileSync(file, 'utf8').match(/\bdocs\/[\w/-]+\.md/g) ?? [])
    expect(named.filter(page => !fs.existsSync(page))).toEqual([])
  })

  it.for([
    ['bank', 'bank-files|joining|channels/(bank|escrow)'],
    ['auditor', 'channels/(auditor|escrow)'],
    ['till', '(channels|tabs|paywall)/seller|channels/store|tabs/paywall'],
    ['wallet', '(channels|tabs|paywall)/buyer|channels/store'],
  ])('gives each table of a %s and its extensions its own prefix', ([party, extensions]) => {
    const folders = new RegExp(`^node/(${party}/|party/|platform/|extensions/(${extensions}))`)
    const own = sources.filter(file => folders.test(file) && !file.endsWith('.test.ts'))
    const declarations = own.flatMap(file => [
      ...fs.readFileSync(file, 'utf8').matchAll(/^(?!\/\/).*\btable(?:<.*>)?\(\s*(0x\w+)/gm),
    ])
    const prefixes = declarations.map(([, prefix]) => prefix)
    expect(prefixes.length).toBeGreaterThan(20)
    expect(prefixes.filter((prefix, at) => prefixes.indexOf(prefix) !== at)).toEqual([])
  })

  it("reaches a party's recovery/ only from its root, and from what its operator uses", () => {
    const outside = sources.filter(file => /^node\/(?!.*(recovery\/|testing\/|\.test\.ts$))/.test(file))
    expect(outside.filter(file => /from '[./]*\/recovery\//.test(fs.readFileSync(file, 'utf8'))).sort()).toEqual([
      'node/auditor/auditor.ts',
      'node/auditor/context.ts',
      'node/bank/accounts/books-report.ts',
      'node/bank/accounts/books.ts',
      'node/bank/bank.ts',
      'node/till/till.ts',
      'node/wallet/wallet.ts',
    ])
  })

  it('gives the name of an exported type one meaning within the core', () => {
    const isCore = (file: string) =>
      !/^(cli|testnet|node\/extensions)\/|testing\/|\.(test|bench|fixture)\.ts$/.test(file)
    const declaration = /(?<=^export (?:abstract class|class|interface|type) )\w+/gm
    const names = sources.filter(isCore).flatMap(file => fs.readFileSync(file, 'utf8').match(declaration) ?? [])
    expect(names).toContain('Mempool')
    expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([])
  })

  it('declares every route of a party that another party may call', () => {
    const ofParties = sources.filter(file =>
      /^node\/(bank|auditor|till|party|extensions\/channels)\/(?!.*\.test\.ts$)/.test(file),
    )
    const undeclared = /server\.(get|post)\b[^{]*(\{[^(]*>\([^{]*)?\{\s*config: \{[^}]*access: (?!'anyone')/
    expect("server.get('/a', { config: { access: ['user'] } }, a)").toMatch(undeclared)
    expect(
      ofParties.filter(file => undeclared.test(fs.readFileSync(file, 'utf8'))),
      'use `request` and `handle`',
    ).toEqual([])
  })

  it('opens no party without its extensions, outside of tests', () => {
    const shipped = sources.filter(file => !/testing\/|\.(test|bench|fixture)\.ts$/.test(file))
    const bare = /\b(WalletCore|TillCore)\.open\(|(Bank|Books|Auditor)\.open\(.*extensions: \[\]/
    // A refund at a stopped till touches only its sales.
    expect(shipped.filter(file => bare.test(fs.readFileSync(file, 'utf8'))).sort()).toEqual([
      'cli/till/operations.ts',
      'node/extensions/till.ts',
    ])
  })

  it('leaves nothing undone in the code', () => {
    const marks = sources.filter(file =>
      /\b(TODO|FIXME|XXX)\b|@ts-(ignore|nocheck)|\.only\(/.test(fs.readFileSync(file, 'utf8')),
    )
    expect(marks).toEqual([])
  })

  it('sets no deadline that garbage collection could take away', () => {
    const unsafe = onRealMachines.filter(file => /AbortSignal\.timeout\(/.test(fs.readFileSync(file, 'utf8')))
    expect(unsafe, 'use node/platform/runtime/deadline.ts').toEqual([])
  })

  it('gives no wait of a test a limit by the wall clock', () => {
    const timed = sources.filter(file => /\.(waitFor|waitUntil|poll)\(/.test(fs.readFileSync(file, 'utf8')))
    expect(timed, 'use node/testing/waiting.ts').toEqual([])
  })

  it('draws chance only where pauses are spread', () => {
    const drawing = onRealMachines.filter(file =>
      /Math\.random|\{ random \} = Math/.test(fs.readFileSync(file, 'utf8')),
    )
    expect(drawing.every(file => file.startsWith('node') || file.endsWith('.test.ts'))).toBe(true)
  })
})

describe('the layers in docs/internals/architecture.md', () => {
  const page = fs.readFileSync('docs/internals/architecture.md', 'utf8')
  const table = page.match(/^\| layer .*\n.*\n((?:\|.*\n)+)/m)![1]!
  // A chain is a single entry, or entries that are joined by arrows. Its lowest entry has step 0.
  const entries = table
    .split('\n')
    .flatMap((line, row) =>
      (line.split('|')[2]?.split(',') ?? []).flatMap(chain =>
        [...chain.matchAll(/`(.+?)`/g)].map(([, name], step) => ({ name: name!, row, chain, step })),
      ),
    )
  const contains = (name: string, file: string) =>
    name.endsWith('/') ? file.startsWith(name) : name === file || name === `${path.dirname(file)}/*.ts`
  const entryOf = (file: string) =>
    entries.filter(({ name }) => contains(name, file)).sort((a, b) => b.name.length - a.name.length)[0]

  const isCode = (file: string) => /\.(tsx?|[cm]?js)$/.test(file)
  const isFree = (file: string) =>
    /\.test\.ts$|^(node|cli|testnet)\/(.*\.(bench|fixture)\.ts$|(.*\/)?testing\/)|^vitest\.config\.ts$/.test(file)
  const code = [...fs.readdirSync('.'), ...folders.flatMap(filesOf)].filter(isCode)
  const bound = code.filter(file => !isFree(file))

  /** Returns the files of this project that a source imports, by a relative path or by the package's name. */
  function importsOf(file: string, text = fs.readFileSync(file, 'utf8')): string[] {
    const imports = /(?:^(?:import|export|\}).* from |^import |\b(?:import|require)\(\s*)['"`](\.|mupib\b)([^'"`]*)/gm
    return [...text.matchAll(imports)]
      .map(([, start, rest]) =>
        start === '.'
          ? path.join(path.dirname(file), start + rest)
          : rest!.slice(1).replace(/^\w*$/, name => `${name || 'index'}.ts`),
      )
      .filter(isCode)
  }

  function forbiddenIn(file: string, text?: string): string[] {
    const from = entryOf(file)
    const isAllowed = (to: typeof from) =>
      from && to && (to.row > from.row || (to.chain === from.chain && to.step <= from.step))
    return importsOf(file, text)
      .filter(imported => !isAllowed(entryOf(imported)))
      .map(imported => `${file} imports ${imported}`)
  }

  it('hold every source file', () => {
    expect(bound.filter(file => !entryOf(file))).toEqual([])
  })

  it('have no import that runs upwards or sideways', () => {
    expect(bound.flatMap(file => forbiddenIn(file))).toEqual([])
  })

  it('keep the tests of cli/ away from testnet/', () => {
    const tests = code.filter(file => file.startsWith('cli/') && isFree(file))
    expect(tests.filter(file => importsOf(file).some(imported => imported.startsWith('testnet/')))).toEqual([])
  })

  it.for([
    ['testnet/network/a.ts', "import { b } from '../load/b.ts'"],
    ['testnet/network/a.ts', "import type {\n  B,\n} from '../load/b.ts'"],
    ['testnet/network/a.ts', "export * from '../load/b.ts'"],
    ['testnet/network/a.ts', "import '../load/b.ts'"],
    ['testnet/network/a.ts', "const b = await import(\n  '../load/b.ts'\n)"],
    ['testnet/network/a.ts', "type B = typeof import('../load/b.ts')"],
    ['testnet/network/a.ts', "import { b } from 'mupib'"],
    ['testnet/network/a.ts', "import { b } from 'mupib/testnet/load/b.ts'"],
    ['testnet/network/a.ts', "import { b } from '../unlisted/b.ts'"],
    ['node/bank/a.ts', "import { b } from '../till/b.ts'"],
    ['node/till/a.ts', "import { b } from '../extensions/paywall/b.ts'"],
    ['node/party/a.ts', "import type { B } from '../extensions/postgres/b.ts'"],
    ['cli/bank/a.ts', "import { main } from '../main.ts'"],
  ])('would not let %s say %j', ([file, text]) => {
    expect(forbiddenIn(file!, text)).toHaveLength(1)
  })
})

describe('the groups of commands', () => {
  async function loadedBy(name: string) {
    const groups = sources.filter(file => /^(cli|testnet)\//.test(file) && path.basename(file) === name)
    const { metafile } = await build({
      entryPoints: groups,
      bundle: true,
      packages: 'external',
      platform: 'node',
      format: 'esm',
      splitting: true,
      outdir: 'unused',
      write: false,
      metafile: true,
    })
    const reached = new Set(groups)
    for (const file of reached)
      for (const { path: imported, kind } of metafile.inputs[file]?.imports ?? [])
        if (kind !== 'dynamic-import') reached.add(imported)
    return [...reached]
  }

  it('load no database, certificates or network before a command needs them', async () => {
    const loaded = await loadedBy('commands.ts')
    expect(loaded).toContain('commander')
    expect(loaded.filter(file => /^(level|fastify|libp2p|protobufjs.*|asn1js|@libp2p.*)$/.test(file))).toEqual([])
  })

  it('load no server to call a running service', async () => {
    const loaded = await loadedBy('operations.ts')
    expect(loaded).toContain('node/bank/api/operations.ts')
    expect(loaded).not.toContain('fastify')
  })
})

describe('the labels of rules', () => {
  // A rule is defined at the head of a source file, in a list of the protocol or in the table of invariants.
  const definition = /^(?:\/\/ (?![ILF]\d)|- \*\*|\| (?=[ILF]\d+ +\|))([A-Z]{1,2}\d{1,2})(?:\*\*)? /gm
  const texts = [...sources, ...pages].map(file => ({ file, text: fs.readFileSync(file, 'utf8') }))
  const defining = texts.filter(({ file }) => !file.endsWith('.test.ts'))
  const defined = defining.flatMap(({ text }) => [...text.matchAll(definition)].map(([, label]) => label!))

  it('are defined once', () => {
    expect(defined.filter((label, at) => defined.indexOf(label) !== at)).toEqual([])
  })

  it('stand for a rule wherever they are cited', () => {
    const known = new Set([...defined, 'W0', 'G1', 'G2', 'LZ4', 'Z3'])
    const prose = /^\s*(?:\/\/|\/?\*).*$|\b(?:it|test|describe)(?:\.\w+)*\(['"`].*$/gm
    const unknown = texts.flatMap(({ file, text }) => {
      const lines = file.endsWith('.md') ? [text] : text.match(prose)
      const cited = lines?.join('\n').match(/(?<![\w./+-])[A-Z]{1,2}\d{1,2}(?![\w-])/g) ?? []
      return cited.filter(label => !known.has(label)).map(label => `${file}: ${label}`)
    })
    expect(unknown).toEqual([])
  })
})

describe('the lockfile', () => {
  const { packages } = JSON.parse(fs.readFileSync('package-lock.json', 'utf8')) as {
    packages: Record<string, { resolved?: string; link?: true }>
  }

  it('names no download address', () => {
    expect(Object.values(packages).filter(({ resolved, link }) => resolved !== undefined && !link)).toEqual([])
  })
})
