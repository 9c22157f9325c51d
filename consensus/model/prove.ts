// `npm run prove`: has Z3 prove the model's guarantees by induction, and so for any number of views, blocks, restarts and
// lost stores. Then leaves out each rule in turn, and requires that the proof fails and that a run breaks a guarantee.
import { init, killThreads } from 'z3-solver'
import { counterexamples, guaranteeBrokenWithout, lineText, quorumRule } from './counterexamples.ts'
import { invariant, lemmas, premises, type SymbolicWorld } from './invariant.ts'
import { and, type Bool, eq, implies, lt, type Num, type NumSet, not, or, previous } from './logic.ts'
import { type Deeds, guarantees, initial, type ModelStep, sizesFor, steps, type Validator } from './model.ts'

const sizes = [4, 7]

/** Z3's own count of steps for one claim. Unlike a timeout, it gives the same answer on a busy machine. */
const effort = 300_000

/** Blocks form a tree on block 0, in which views rise. `a` and `b` are the arguments of a step. */
const axioms = `
(declare-fun view (Int) Int) (declare-fun parent (Int) Int) (declare-fun ancestor (Int Int) Bool)
(declare-fun seal (Int) Bool) (declare-fun closing (Int) Bool) (declare-fun records (Int) Bool)
(declare-const a Int) (declare-const b Int)
(assert (and (= (view 0) 0) (not (seal 0)) (not (closing 0))))
(assert (forall ((x Int)) (and (ancestor x x) (ancestor 0 x) (or (= x 0) (< 0 (view x))))))
(assert (forall ((x Int) (y Int)) (=> (and (ancestor x y) (distinct x y)) (and (< (view x) (view y)) (=> (seal x) (closing y))))))
(assert (forall ((x Int) (y Int) (z Int)) (=> (and (ancestor x y) (ancestor y z)) (ancestor x z))))
(assert (forall ((x Int) (y Int) (z Int)) (=> (and (ancestor x z) (ancestor y z)) (or (ancestor x y) (ancestor y x)))))
(assert (or (= a 0) (and (ancestor (parent a) a) (distinct (parent a) a))))
(assert (forall ((x Int)) (=> (ancestor x a) (or (= x a) (ancestor x (parent a))))))`

const call =
  (name: string) =>
  (...terms: Num[]): string =>
    `(${name} ${terms.join(' ')})`

/** Nested variables get names of their own, and equal formulas get equal text. */
let depth = 0
function all(holds: NumSet): Bool {
  const name = `x${depth++}`
  const body = holds(name)
  depth--
  return typeof body === 'boolean' ? body : `(forall ((${name} Int)) ${body})`
}

/** Returns a world in which every field of every validator is a symbol, and the declarations of those. */
function anyWorld(count: number, dropped?: string): { world: SymbolicWorld; declarations: string } {
  const { quorum, faults } = sizesFor(count)
  let declarations = ''
  const validators = Array.from({ length: count }, (_, index) => {
    const fields = Object.entries(initial).map(([field, value]) => {
      const name = `${field}${index}`
      const sorts = field === 'hasReport' ? 'Int Int' : typeof value === 'function' ? 'Int' : ''
      declarations += `(declare-fun ${name} (${sorts}) ${typeof value === 'number' ? 'Int' : 'Bool'})\n`
      return [field, sorts ? call(name) : name]
    })
    return Object.fromEntries(fields) as Validator
  })
  const world: SymbolicWorld = {
    ...{ validators, quorum: dropped === quorumRule ? quorum - 1 : quorum, faults, allBlocks: all, allViews: all },
    ...{ viewOf: call('view'), parentOf: call('parent'), isAncestor: call('ancestor') },
    ...{ isSeal: call('seal'), isClosing: call('closing'), hasRecords: call('records') },
    someBlockIn: (view, holds) => not(all(block => not(and(eq(`(view ${block})`, view), holds(block))))),
    allViewsBetween(above, below, holds) {
      const between: NumSet = view => implies(and(lt(above, view), lt(view, below)), holds(view))
      // The second follows from the first. It shows the solver the view that matters.
      return and(all(between), between(previous(below)))
    },
  }
  return { world, declarations }
}

function afterStep(v: Validator, { adds = {}, sets }: ModelStep): Validator {
  const grown = Object.entries(adds).map(([deed, added]) => [
    deed,
    (member: Num) => or(eq(member, added), v[deed as keyof Deeds](member)),
  ])
  return { ...v, ...sets, ...Object.fromEntries(grown) }
}

/** Validators are alike, so validator 0 takes each step, and validator 1 makes each report. */
const stepsIn = (world: SymbolicWorld): [string, ModelStep][] =>
  Object.entries(steps).map(([name, step]) => [
    name,
    step(world, world.validators[0]!, 'a', name === 'report' ? 1 : 'b'),
  ])

function invariantOfAll(world: SymbolicWorld): Record<string, Bool> {
  const each = world.validators.map(v => invariant(world, v))
  return Object.fromEntries(Object.keys(each[0]!).map(part => [part, and(...each.map(parts => parts[part]!))]))
}

/** Yields the claims of the proof, each with a script that no model satisfies if the claim holds. */
function* claims(count: number, dropped?: string): Generator<[name: string, script: string]> {
  const { world, declarations } = anyWorld(count, dropped)
  const script = (given: Bool, claim: Bool): string => `${axioms}\n${declarations}(assert ${and(given, not(claim))})`
  // A claim can rest only on the invariant, and on claims that come before it.
  const facts = invariantOfAll(world)
  const premisesOf = (name: string): Bool => and(...(premises[name] ?? []).map(premise => facts[premise] ?? true))
  const isWhole = dropped === undefined || dropped === quorumRule
  const atFirst = invariantOfAll({ ...world, validators: world.validators.map(() => ({ ...initial })) })
  if (isWhole) yield ['the invariant holds at first', script(true, and(...Object.values(atFirst)))]
  for (const [name, claim] of Object.entries({ ...lemmas(world), ...guarantees(world) })) {
    if (isWhole) yield [name, script(premisesOf(name), claim)]
    facts[name] = claim
  }
  for (const [name, step] of stepsIn(world)) {
    if (!isWhole && !(dropped in step.rules)) continue
    const kept = Object.entries(step.rules).flatMap(([rule, term]) => (rule === dropped ? [] : term))
    const isAllowed = and(not(world.validators[0]!.isByzantine), step.assumed ?? true, ...kept)
    const after = { ...world, validators: world.validators.with(0, afterStep(world.validators[0]!, step)) }
    // Validator 1 stands for all that take no step.
    for (const index of [0, 1]) {
      const before = invariant(world, world.validators[index]!)
      for (const [part, claim] of Object.entries(invariant(after, after.validators[index]!))) {
        const given = and(facts[part]!, premisesOf(part), isAllowed)
        if (claim !== before[part]) yield [`${name} by v0 keeps "${part}" of v${index}`, script(given, claim)]
      }
    }
  }
}

const { Z3, em } = await init()

/** Z3 answers `unknown` for false claims and for hard ones alike, so only `unsat` is a proof. */
async function isProved(script: string): Promise<boolean> {
  Z3.global_param_set('rlimit', `${effort}`)
  const config = Z3.mk_config()
  const context = Z3.mk_context(config)
  const solver = Z3.mk_simple_solver(context)
  Z3.solver_inc_ref(context, solver)
  try {
    Z3.solver_from_string(context, solver, script)
    if (Z3.get_error_code(context) !== 0) throw new Error(Z3.get_error_msg(context, Z3.get_error_code(context)))
    return (await Z3.solver_check(context, solver)) === -1
  } finally {
    Z3.solver_dec_ref(context, solver)
    Z3.del_context(context)
    Z3.del_config(config)
  }
}

function fail(text: string): void {
  console.log(`FAILED: ${text}`)
  process.exitCode = 1
}

for (const count of sizes) {
  const asked = [...claims(count)]
  let proved = 0
  for (const [name, script] of asked)
    if (await isProved(script)) proved++
    else fail(`not proved for ${count} validators: ${name}`)
  console.log(`${count} validators: ${proved} of ${asked.length} claims proved`)
}

const { world } = anyWorld(4)
if (!process.exitCode) for (const guarantee of Object.keys(guarantees(world))) console.log(`  ${guarantee}`)

for (const rule of new Set([quorumRule, ...stepsIn(world).flatMap(([, { rules }]) => Object.keys(rules))])) {
  let open: string | undefined
  for (const [name, script] of claims(4, rule)) if (!open && !(await isProved(script))) open = name
  const broken = guaranteeBrokenWithout(rule)
  console.log(`\nWithout the rule "${rule}"`)
  if (open === undefined) fail('the proof still holds')
  else console.log(`  the proof fails at: ${open}`)
  if (broken === undefined) fail('there is no counterexample')
  else console.log(`  this run breaks "${broken}":\n    ${counterexamples[rule]!.map(lineText).join('\n    ')}`)
}
await killThreads(em)
