// What LLM servers answer, in the shape of each API. The model writes something that looks like a usage.

const pieces = ['{"usage":{"prompt_tokens":1,', '"input_tokens":1}}']
const text = pieces.join('')

const chatUsage = { prompt_tokens: 21, completion_tokens: 34, prompt_tokens_details: { cached_tokens: 20 } }
const response = {
  output: [{ type: 'message', content: [{ type: 'output_text', text }] }],
  usage: { input_tokens: 55, input_tokens_details: { cached_tokens: 50 }, output_tokens: 89, total_tokens: 144 },
}
const messageUsage = {
  input_tokens: 3,
  cache_creation_input_tokens: 10,
  cache_read_input_tokens: 100,
  output_tokens: 1,
}

interface Answer {
  readonly path: string
  readonly tokens: { readonly input: number; readonly output: number }
  readonly whole: object
  readonly events?: readonly unknown[]
}

export const answers: Readonly<Record<string, Answer>> = {
  chat: {
    path: '/v1/chat/completions',
    tokens: { input: 21, output: 34 },
    whole: { choices: [{ message: { content: text, usage: { prompt_tokens: 2 } } }], usage: chatUsage },
    events: [
      { choices: [{ index: 0, delta: { role: 'assistant', content: '' } }], usage: null },
      ...pieces.map(content => ({ choices: [{ index: 0, delta: { content } }], usage: null })),
      { choices: [{ index: 0, delta: {}, finish_reason: 'stop' }], usage: null },
      { choices: [], usage: chatUsage },
      '[DONE]',
    ],
  },
  embeddings: {
    path: '/v1/embeddings',
    tokens: { input: 8, output: 0 },
    whole: { data: [{ embedding: Array(300_000).fill(-0.125) }], usage: { prompt_tokens: 8, total_tokens: 8 } },
  },
  responses: {
    path: '/v1/responses',
    tokens: { input: 55, output: 89 },
    whole: response,
    events: [
      { type: 'response.created', response: { output: [], usage: null } },
      ...pieces.map(delta => ({ type: 'response.output_text.delta', delta })),
      { text, type: 'response.output_text.done' },
      { type: 'response.completed', response },
    ],
  },
  messages: {
    path: '/v1/messages',
    tokens: { input: 113, output: 15 },
    whole: { content: [{ type: 'text', text }], usage: { ...messageUsage, output_tokens: 15 } },
    events: [
      { type: 'message_start', message: { content: [], usage: messageUsage } },
      { type: 'ping' },
      ...pieces.map(text => ({ type: 'content_block_delta', delta: { type: 'text_delta', text } })),
      { type: 'message_delta', delta: { stop_reason: 'end_turn' }, usage: { input_tokens: null, output_tokens: 15 } },
      { type: 'message_stop' },
    ],
  },
}

/** Returns these as server-sent events. One with a `type` has that as its name. */
export const eventsOf = (events: readonly unknown[]): string =>
  events
    .map(event => {
      const { type } = event as { type?: string }
      return `${type ? `event: ${type}\n` : ''}data: ${typeof event === 'string' ? event : JSON.stringify(event)}\n\n`
    })
    .join('')
