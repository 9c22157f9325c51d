// What stands in for BLS locks passes the tests of the real suites.
import { chainOf, testLockSuite } from '../../proto/testing/lock-suite.ts'
import { blsSuite } from './replaced/bls.ts'

testLockSuite(chainOf(blsSuite, 20), 60)
