// A trust function in a file of the user's own: names it on the command line, and turns it into a checked curve.
import { inspect } from 'node:util'
import { InvalidArgumentError, Option } from 'commander'
import { type Rounding, type TrustModel, trustModels } from '../../proto/records.ts'
import type { CurveTerms } from '../../proto/trust/trust.ts'
import { blaming, madeBy, type OwnCode, type OwnFile, ownFileOf, type TrustFunction } from './load.ts'

/** Returns T(0) to T(W0). Throws `bad_input` if the function fails, is no trust function or lacks a given setting. */
export const curveOf = ({ file, ...settings }: OwnFile, code: OwnCode, w0: number): number[] =>
  blaming('trust function', file, () => {
    // The function may read a setting under a computed name, or only in some cases. So a setting counts as mistyped
    // only if the function has not read it, and its code does not name it either.
    const known = new Set<unknown>(code[file]!.match(/\w+/g))
    const watched = new Proxy(settings, { get: (given, key) => known.add(key) && Reflect.get(given, key) })
    const trustAt = madeBy<ReturnType<TrustFunction>>(code[file]!, watched)
    const curve: number[] = []
    for (let gamma = 0; gamma <= w0; gamma++) {
      const trust = trustAt(gamma, w0)
      const found = `T(${gamma}) is ${inspect(trust)} for W0 = ${w0}`
      if (typeof trust !== 'number' || !(trust >= 0 && trust <= 1)) throw new Error(`${found}, and must lie in [0, 1]`)
      if (gamma === 0 && trust === 0) throw new Error(`${found}, and a new user needs some trust`)
      if (trust > (curve.at(-1) ?? 1))
        throw new Error(`${found}, and must not rise above the ${curve.at(-1)} before it`)
      curve.push(trust)
    }
    const unknown = Object.keys(settings).find(key => !known.has(key))
    if (unknown !== undefined) throw new Error(`it has no setting "${unknown}"`)
    return curve
  })

/** Returns the terms of a model that ships, or of a file. Throws as `curveOf` does. */
export const termsOf = (model: TrustModel | OwnFile, code: OwnCode, w0: number, rounding: Rounding): CurveTerms =>
  typeof model === 'string'
    ? { w0, model, rounding }
    : { w0, model: 'neutral', rounding, curve: curveOf(model, code, w0) }

/** `--model`, which takes the name of a model or a file. */
export const modelOption = (): Option =>
  new Option('--model <model>', 'trust model; also takes a file of your own, as FILE or FILE,KEY=VALUE,…')
    .choices(Object.keys(trustModels))
    .argParser(text => {
      if (Object.hasOwn(trustModels, text)) return text
      if (/[./]/.test(text)) return ownFileOf(text)
      throw new InvalidArgumentError(`A file such as ./mine.ts, or one of ${Object.keys(trustModels).join(', ')}.`)
    })
