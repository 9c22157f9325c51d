// Parts of Node that a browser lacks, found without an import, so that proof verifiers also load in a browser.

/** node:crypto; undefined outside Node. */
export const nodeCrypto: typeof import('node:crypto') | undefined =
  globalThis.process?.getBuiltinModule?.('node:crypto')

/** Node's Buffer; undefined outside Node. */
export const NodeBuffer: typeof globalThis.Buffer | undefined = globalThis.Buffer

type Slice = (this: Uint8Array, start: number, end: number) => string

/**
 * The part of Buffer that turns bytes into text. It also accepts plain arrays: wrapping a small array in a Buffer
 * would first move it out of V8's heap, which takes five times as long as the text.
 */
export const bufferText = NodeBuffer?.prototype as unknown as
  | {
      readonly hexSlice: Slice
      readonly latin1Slice: Slice
      readonly base64Slice: Slice
      readonly latin1Write: (this: Uint8Array, text: string, at: number, length: number) => number
    }
  | undefined
