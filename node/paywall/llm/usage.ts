// Counts the tokens of one call to an LLM server, from the `usage` in its answer. It knows OpenAI's chat, completions,
// embeddings and responses, and Anthropic's messages. Where the final `usage` is missing, it estimates from the text.
//
// The estimate counts each event with output as at least one token. It uses the server's early count of the input where
// there is one.
import { JsonScanner, type Scalar } from './json-scanner.ts'

export interface Tokens {
  readonly input: number
  readonly output: number
  readonly isEstimate: boolean
}

/** English text has about so many bytes in a token. */
const bytesPerToken = 4
/** What the estimate counts for a picture or a file in a request. Its base64 says little about its tokens. */
const tokensPerFile = 1_000

/** Where an answer or an event has its usage. Anthropic's first event has the one in `message`, which is never final. */
const usagePath = /^(|response\.|message\.)usage\.(\w+)$/
/** The keys under which the APIs have what a model writes. */
const outputKeys = /^(delta|content|text|arguments|partial_json|thinking|reasoning(_content)?|refusal)$/

/** The keys under which requests have a picture, a sound or a file. */
const fileKeys = /^(url|image_url|data|file_data)$/

const isFile = ({ path, start, bytes }: Scalar): boolean =>
  bytes > tokensPerFile * bytesPerToken &&
  fileKeys.test(path.at(-1) ?? '') &&
  /^(data:[^ ,]*,)?[\w+/\\=-]*$/.test(start)

/** Estimates the tokens of a request from its strings, and from numbers in arrays, which are tokens themselves. */
export function estimateRequest(body: Uint8Array): number {
  let bytes = 0
  const scanner = new JsonScanner(scalar => {
    if (!scalar.isString) bytes += scalar.path.at(-1) === '' ? bytesPerToken : 0
    else bytes += isFile(scalar) ? tokensPerFile * bytesPerToken : scalar.bytes
  })
  scanner.write(body)
  return Math.ceil(bytes / bytesPerToken)
}

/** One JSON text of an answer: its whole body, or the data of one event. */
export class Part {
  readonly scanner: JsonScanner = new JsonScanner(scalar => this.#read(scalar))
  readonly usage = new Map<string, number>()
  isEarly = false
  hasChoices = false
  #type = ''
  #outputBytes = 0
  #deltaBytes = 0

  /** The Responses API sends each piece of output as `delta`, and repeats all of it in later events. */
  get outputBytes(): number {
    return this.#type.startsWith('response.') ? this.#deltaBytes : this.#outputBytes
  }

  #read({ path, start, bytes, isString }: Scalar): void {
    if (path[0] === 'choices') this.hasChoices = true
    const key = path.at(-1) ?? ''
    if (isString) {
      if (key === 'type' && path.length === 1) this.#type = start
      if (key === 'delta') this.#deltaBytes += bytes
      if (outputKeys.test(key)) this.#outputBytes += bytes
    } else if (key.endsWith('_tokens') && /^\d{1,15}(\.0+)?$/.test(start)) {
      const [, within, name] = usagePath.exec(path.join('.')) ?? []
      if (name) this.usage.set(name, Number(start))
      if (within === 'message.') this.isEarly = true
    }
  }
}

export class Usage {
  /** The newest value of each field. Anthropic sends the input first, and running totals of the output later. */
  readonly #reported = new Map<string, number>()
  /** `final`: a usage has come after all output. `running`: with the newest output. `stale`: before it, or not at all. */
  #state: 'final' | 'running' | 'stale' = 'stale'
  #outputBytes = 0
  #outputPieces = 0

  get hasOutput(): boolean {
    return this.#outputPieces > 0
  }

  /** Takes a part of the answer that has arrived whole. */
  add({ usage, isEarly, outputBytes }: Part): void {
    for (const [name, count] of usage) this.#reported.set(name, count)
    this.#outputBytes += outputBytes
    if (outputBytes > 0) this.#outputPieces += 1
    // Some servers put a usage of zeros into every event.
    const isReport = !isEarly && [...usage.values()].some(count => count > 0)
    if (isReport) this.#state = outputBytes > 0 ? 'running' : 'final'
    else if (outputBytes > 0) this.#state = 'stale'
  }

  /** @param isWhole whether the answer has arrived to its end */
  tokens(request: Uint8Array, isWhole: boolean): Tokens {
    const count = (name: string): number => this.#reported.get(name) ?? 0
    // OpenAI counts cached tokens within the input, and Anthropic beside it.
    const cached = count('cache_creation_input_tokens') + count('cache_read_input_tokens')
    const input = count('prompt_tokens') || count('input_tokens') + cached
    const output = count('completion_tokens') || count('output_tokens')
    const isFinal = this.#state === 'final' || (this.#state === 'running' && isWhole)
    if (isFinal && input + output > 0) return { input, output, isEstimate: false }
    const passed = Math.max(this.#outputPieces, Math.ceil(this.#outputBytes / bytesPerToken))
    return { input: input || estimateRequest(request), output: Math.max(output, passed), isEstimate: true }
  }
}
