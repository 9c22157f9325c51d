// `verify` of the library: what `mupib verify` does, for texts instead of files.

/**
 * What a valid file proves. Each format adds the fields that `mupib verify --json` prints for it.
 * @example
 * const { statement, network } = await verify(proof, genesis)
 */
export interface Verification {
  readonly holds: true
  /** One sentence. */
  readonly statement: string
  /** The hash of genesis. */
  readonly network: string
  readonly [field: string]: unknown
}

/**
 * Options of `verify`.
 * @example
 * const charters = await (await fetch(`${validatorUrl}/charters`)).text()
 * const { hasEnded } = await verify(proof, genesis, { charters })
 */
export interface VerificationOptions {
  /** The text of a validator's `GET /charters`. The result then tells whether the certifying epoch `hasEnded`. */
  readonly charters?: string
}

/**
 * Checks a proof, a trust history or evidence against a genesis file, offline. Takes the files' texts. Rejects with the
 * code `bad_proof` if it is not valid, `bad_input` if it is no such file, or `bad_genesis`.
 * @example
 * const genesis = readFileSync('.mupib/genesis.json', 'utf8')
 * console.log((await verify(readFileSync('proof.json', 'utf8'), genesis)).statement)
 */
export async function verify(file: string, genesis: string, options: VerificationOptions = {}): Promise<Verification> {
  const [{ parseCharters, verifyText }, { parseGenesis }, { toJson }] = await Promise.all([
    import('./verify.ts'),
    import('../genesis.ts'),
    import('../formatting.ts'),
  ])
  const charters = options.charters === undefined ? undefined : parseCharters(String(options.charters), 'the charters')
  return JSON.parse(toJson(verifyText(String(file), parseGenesis(String(genesis)), { charters }).result))
}
