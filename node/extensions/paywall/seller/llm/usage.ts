// Counts the tokens of one call to an LLM server, from the `usage` in its answer. It knows OpenAI's chat, completions,
// embeddings and responses, Anthropic's messages, and reranking. For a stream that was cut, it estimates from the text.
import { JsonScanner, type Scalar } from './json-scanner.ts'

interface Tokens {
  readonly input: number
  readonly output: number
}

/** English text has about so many bytes in a token. */
const bytesPerToken = 4
/** What the estimate counts for a picture or a file in a request. Its base64 says little about its tokens. */
const tokensPerFile = 1_000

/** Where an answer or an event has its usage. Anthropic's first event has the one in `message`, which is never final. */
const usagePath = /^(|response\.|message\.)usage\.(\w+)$/
/** Where OpenAI's completions and Anthropic's messages say why the model has ended its output. */
const finishPath = /^(choices\.\.finish_reason|delta\.stop_reason)$/
const errorTypes = /^(error|response\.failed)$/
const finishTypes = /^(message_stop|response\.(completed|incomplete))$/
/** Events that end a block of output. Only the next event tells whether that block was the last. */
const blockEndTypes = /^content_block_stop$|^response\..*\.done$/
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
  isError = false
  /** The model has ended its output. */
  isFinish = false
  type = ''
  readonly #bytesByKey = new Map<string, number>()

  /**
   * The Responses API sends each piece of output as `delta`, and repeats all of it in later events. vLLM sends each piece
   * of reasoning under two keys, so only the longest key counts.
   */
  get outputBytes(): number {
    const bytes = this.#bytesByKey
    return this.type.startsWith('response.') ? (bytes.get('delta') ?? 0) : Math.max(0, ...bytes.values())
  }

  #read({ path, start, bytes, isString }: Scalar): void {
    if (path[0] === 'choices') this.hasChoices = true
    const key = path.at(-1) ?? ''
    if (isString) {
      if (path[0] === 'error') this.isError = true
      if (key === 'type' && path.length === 1) this.type = start
      if (key.endsWith('_reason') && finishPath.test(path.join('.'))) this.isFinish = true
      if (outputKeys.test(key)) this.#bytesByKey.set(key, (this.#bytesByKey.get(key) ?? 0) + bytes)
    } else if (key.endsWith('_tokens') && /^\d{1,15}(\.0+)?$/.test(start)) {
      const [, within, name] = usagePath.exec(path.join('.')) ?? []
      if (name) this.usage.set(name, Number(start))
      if (within === 'message.') this.isEarly = true
    }
  }
}

export class Usage {
  /** The newest value of each field. Anthropic sends the input first, and running totals of the output later. */
  readonly #fields = new Map<string, number>()
  /** `final`: a usage has come after all output. `running`: with the newest output. `stale`: before it, or not at all. */
  #state: 'final' | 'running' | 'stale' = 'stale'
  #outputBytes = 0
  #outputPieces = 0
  #isAfterBlock = false
  /** The model has ended its output. */
  isFinished = false
  /** The server has sent an error, and no output after it. */
  hasFailed = false

  get hasOutput(): boolean {
    return this.#outputPieces > 0
  }

  /** Whether the final usage may be all that is still to come. */
  get isNext(): boolean {
    return (this.isFinished || this.#isAfterBlock) && this.#state !== 'final'
  }

  /** Takes a part of the answer that has arrived whole. */
  add({ usage, type, isEarly, isError, isFinish, outputBytes }: Part): void {
    for (const [name, count] of usage) this.#fields.set(name, count)
    this.#outputBytes += outputBytes
    if (outputBytes > 0) this.#outputPieces += 1
    // Output after a finish shows that the server has begun another choice, or another turn of its own tools.
    this.isFinished = isFinish || finishTypes.test(type) || (this.isFinished && outputBytes === 0)
    this.hasFailed = isError || errorTypes.test(type) || (this.hasFailed && outputBytes === 0)
    if (type !== '' && type !== 'ping') this.#isAfterBlock = blockEndTypes.test(type)
    // Some servers put a usage of zeros into every event.
    const isReport = !isEarly && [...usage.values()].some(count => count > 0)
    if (isReport) this.#state = outputBytes > 0 ? 'running' : 'final'
    else if (outputBytes > 0) this.#state = 'stale'
  }

  /** Returns the server's final count, if it has come. `isWhole` says whether the answer has arrived to its end. */
  reported(isWhole: boolean): Tokens | undefined {
    const isFinal = this.#state === 'final' || (this.#state === 'running' && (isWhole || this.isFinished))
    const tokens = this.#counted()
    return isFinal && tokens.input + tokens.output > 0 ? tokens : undefined
  }

  /** Counts each event with output as at least one token, and uses the server's early counts where there are some. */
  estimate(request: Uint8Array): Tokens {
    const { input, output } = this.#counted()
    const passed = Math.max(this.#outputPieces, Math.ceil(this.#outputBytes / bytesPerToken))
    return { input: input || estimateRequest(request), output: Math.max(output, passed) }
  }

  #counted(): Tokens {
    const count = (name: string): number => this.#fields.get(name) ?? 0
    // OpenAI counts cached tokens within the input, and Anthropic beside it.
    const cached = count('cache_creation_input_tokens') + count('cache_read_input_tokens')
    const output = count('completion_tokens') || count('output_tokens')
    // Rerankers report only a total, and some servers count reasoning only there.
    const total = count('total_tokens')
    const input = count('prompt_tokens') || count('input_tokens') + cached || Math.max(0, total - output)
    return { input, output: Math.max(output, total - input) }
  }
}
