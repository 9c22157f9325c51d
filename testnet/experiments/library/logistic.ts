// A trust function in a file of its own, a fourth beside the first paper's three. It forgives the first invalid tokens,
// and falls steeply once they reach the share `middle` of W0.
import type { TrustFunction } from 'mupib/experiments'

const logistic: TrustFunction<{ middle?: number; steepness?: number }> =
  ({ middle = 0.3, steepness = 15 }) =>
  (gamma, w0) =>
    1 / (1 + Math.exp(steepness * (gamma / w0 - middle)))

export default logistic
