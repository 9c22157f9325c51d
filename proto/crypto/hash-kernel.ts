// The compression of SHA-256 (FIPS 180-4) for four messages at a time, in the lanes of WebAssembly's 128-bit vectors.
// The module is assembled at the end of this file; there is no binary to trust. hash-lanes.ts feeds it.
import { nodeCrypto } from '../platform.ts'

export const lanes = 4
/** The most blocks of 64 bytes that a message in a lane may have, with its padding. */
export const blocksMax = 4
export const laneBytes = blocksMax * 64

// The module's memory. A vector has 16 bytes: the same word of each of the four messages.
export const stateAt = 0
const initialStateAt = stateAt + 8 * 16
const constantsAt = initialStateAt + 8 * 16
const scheduleAt = constantsAt + 64 * 16
/** From here on, the memory is the caller's. */
export const messagesAt = scheduleAt + 64 * 16
const memoryPages = 5
export const memoryBytes = memoryPages * 65_536

export interface Kernel {
  /** Hashes the padded message between two addresses, and those 1, 2 and 3 `laneBytes` further, into the state. */
  readonly compress: (from: number, to: number) => void
  /** Two views of the module's memory. */
  readonly bytes: Uint8Array
  readonly words: DataView
}

declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object
  Instance: new (module: object) => { exports: { compress: Kernel['compress']; memory: { buffer: ArrayBuffer } } }
}

/** Returns undefined where the module cannot run, and in a browser, whose page may forbid compiling it. */
export function loadKernel(): Kernel | undefined {
  if (!nodeCrypto) return undefined
  const binary = assemble()
  try {
    const { compress, memory } = new WebAssembly.Instance(new WebAssembly.Module(binary)).exports
    const words = new DataView(memory.buffer)
    writeConstants(words)
    return { compress, bytes: new Uint8Array(memory.buffer), words }
  } catch {
    // Node runs with --jitless, the processor has no vectors, or a limit on address space leaves no room for the memory.
    return undefined
  }
}

/** Writes the fractions of the primes' cube roots (section 4.2.2) and square roots (section 5.3.3) to every lane. */
function writeConstants(words: DataView): void {
  const primes: number[] = []
  for (let n = 2; primes.length < 64; n++) if (primes.every(prime => n % prime !== 0)) primes.push(n)
  const write = (at: number, root: number): void => {
    for (let lane = 0; lane < lanes; lane++) words.setUint32(at + lane * 4, Math.floor((root % 1) * 2 ** 32), true)
  }
  for (const [n, prime] of primes.entries()) {
    write(constantsAt + n * 16, Math.cbrt(prime))
    if (n < 8) write(initialStateAt + n * 16, Math.sqrt(prime))
  }
}

// The instructions that the kernel needs, in WebAssembly's binary format (chapter 5 of its core specification).
// Operands come before their operator.

type Code = readonly (number | Code)[]

function bytesOf(code: Code, bytes: number[] = []): number[] {
  for (const part of code) {
    if (typeof part === 'number') bytes.push(part)
    else bytesOf(part, bytes)
  }
  return bytes
}

const times = (count: number, make: (n: number) => Code): Code => Array.from({ length: count }, (_, n) => make(n))
/** LEB128. Neither takes a negative number. */
const unsigned = (n: number): Code => (n < 128 ? [n] : [(n & 127) | 128, unsigned(n >> 7)])
const signed = (n: number): Code => (n < 64 ? [n] : [(n & 127) | 128, signed(n >> 7)])

const int = (n: number): Code => [0x41, signed(n)]
const get = (local: number): Code => [0x20, local]
const set = (local: number, value: Code): Code => [value, 0x21, local]
const addInts = (a: Code, b: Code): Code => [a, b, 0x6a]
const isBelow = (a: Code, b: Code): Code => [a, b, 0x49]
const doWhile = (body: Code, condition: Code): Code => [0x03, 0x40, body, condition, 0x0d, 0, 0x0b]
/** Runs the body, adds the step to a local, and repeats while that is below the end. */
const loop = (local: number, step: number, end: Code, body: Code): Code =>
  doWhile([body, set(local, addInts(get(local), int(step)))], isBelow(get(local), end))

const vector = (opcode: number, ...operands: Code[]): Code => [operands, 0xfd, unsigned(opcode)]
const chain = (opcode: number, [first, ...rest]: Code[]): Code => [first!, rest.map(next => vector(opcode, next))]
const and = (...operands: Code[]): Code => chain(0x4e, operands)
const xor = (...operands: Code[]): Code => chain(0x51, operands)
const add = (...operands: Code[]): Code => chain(0xae, operands)
const shiftLeft = (x: Code, bits: number): Code => vector(0xab, x, int(bits))
const shiftRight = (x: Code, bits: number): Code => vector(0xad, x, int(bits))
const rotateRight = (x: Code, bits: number): Code => xor(shiftRight(x, bits), shiftLeft(x, 32 - bits))
const swapBytes = (x: Code): Code => [vector(0x0d, x, x), times(16, byte => [byte ^ 3])]
const load = (at: Code, offset: number): Code => [vector(0x00, at), 0, unsigned(offset)]
const store = (at: Code, offset: number, value: Code): Code => [vector(0x0b, at, value), 0, unsigned(offset)]
/** Replaces one lane of a vector by a word from memory. */
const loadLane = (at: Code, offset: number, x: Code, lane: number): Code => [
  vector(0x56, at, x),
  [0, unsigned(offset), lane],
]

// Section 6.2.2 of FIPS 180-4, with a vector for each of its words.

/** The kernel's locals: two parameters, 16 times the standard's t, two spare vectors, and the first of a to h. */
const local = { block: 0, end: 1, t: 2, x: 3, y: 4, a: 5 }
const [x, y] = [get(local.x), get(local.y)]
const forT = (from: number, to: number, step: number, body: Code): Code => [
  set(local.t, int(from * 16)),
  loop(local.t, step * 16, int(to * 16), body),
]
/** W at t + n. */
const scheduled = (n: number): Code => load(get(local.t), scheduleAt + n * 16)

/** Step 1 for t below 16: reads the next word of each message, and moves on. */
const readWord = (): Code => [
  times(lanes, lane => set(local.x, loadLane(get(local.block), lane * laneBytes, x, lane))),
  store(get(local.t), scheduleAt, swapBytes(x)),
  set(local.block, addInts(get(local.block), int(4))),
]

/** Step 1 from there on. */
function expandWord(): Code {
  const sigma0 = xor(rotateRight(x, 7), rotateRight(x, 18), shiftRight(x, 3))
  const sigma1 = xor(rotateRight(y, 17), rotateRight(y, 19), shiftRight(y, 10))
  return [
    set(local.x, scheduled(-15)),
    set(local.y, scheduled(-2)),
    store(get(local.t), scheduleAt, add(sigma1, scheduled(-7), sigma0, scheduled(-16))),
  ]
}

/** Step 3 at t + n. The values stay where they are and the names a to h move, so eight rounds bring them back. */
function round(n: number): Code {
  const localOf = (name: string): number => local.a + (('abcdefgh'.indexOf(name) - n) & 7)
  const [a, b, c, d, e, f, g, h] = [...'abcdefgh'].map(name => get(localOf(name)))
  const choice = xor(g!, and(e!, xor(f!, g!)))
  const majority = xor(b!, and(xor(a!, b!), xor(b!, c!)))
  const sum0 = xor(rotateRight(a!, 2), rotateRight(a!, 13), rotateRight(a!, 22))
  const sum1 = xor(rotateRight(e!, 6), rotateRight(e!, 11), rotateRight(e!, 25))
  return [
    set(local.x, add(h!, load(get(local.t), constantsAt + n * 16), scheduled(n), choice, sum1)),
    set(localOf('d'), add(d!, x)),
    set(localOf('h'), add(x, majority, sum0)),
  ]
}

function compression(): Code {
  const state = (n: number): Code => load(int(0), stateAt + n * 16)
  const setState = (n: number, value: Code): Code => store(int(0), stateAt + n * 16, value)
  const block = [
    forT(0, 16, 1, readWord()),
    forT(16, 64, 1, expandWord()),
    times(8, n => set(local.a + n, state(n))),
    forT(0, 64, 8, times(8, round)),
    times(8, n => setState(n, add(state(n), get(local.a + n)))),
  ]
  return [
    times(8, n => setState(n, load(int(0), initialStateAt + n * 16))),
    doWhile(block, isBelow(get(local.block), get(local.end))),
  ]
}

/** Returns a module with one function and its memory. It imports nothing. */
function assemble(): Uint8Array {
  const [i32, v128, end] = [0x7f, 0x7b, 0x0b]
  const sized = (code: Code): Code => {
    const bytes = bytesOf(code)
    return [unsigned(bytes.length), bytes]
  }
  const list = (...items: Code[]): Code => [items.length, items]
  const text = (name: string): Code => [...name].map(letter => letter.charCodeAt(0))
  const header = [text('\0asm'), 1, 0, 0, 0]
  const types = [1, sized(list([0x60, list([i32], [i32]), list()]))]
  const functions = [3, sized(list([0]))]
  const memories = [5, sized(list([1, memoryPages, memoryPages]))]
  const exported = [7, sized(list([sized(text('compress')), 0, 0], [sized(text('memory')), 2, 0]))]
  const code = [10, sized(list(sized([list([1, i32], [10, v128]), compression(), end])))]
  return Uint8Array.from(bytesOf([header, types, functions, memories, exported, code]))
}
