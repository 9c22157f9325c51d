// The build and the package's files import this first. On an old Node, a till would otherwise start, and then fail at its
// first payment.
import { oldNodeError } from './supported.js'

if (oldNodeError) throw Object.assign(new Error(oldNodeError.message), oldNodeError)
