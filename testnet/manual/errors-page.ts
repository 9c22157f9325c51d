// docs/reference/errors.md: the error codes, read from the comments in their list in proto/errors.ts.
import { readFileSync } from 'node:fs'
import { exitCodeOf, isOutcomeUnknown } from '../../node/platform/runtime/errors.ts'
import { type ErrorCode, errorCodes, MupibError } from '../../proto/errors.ts'
import { code, page, table } from './markdown.ts'

function sectionOf(topic: string): string[] {
  const rows = [...topic.matchAll(/\/\*\* (.+) \*\/\n +'(\w+)'/g)].map(([, meaning, name]) => [
    code(name!),
    meaning!,
    String(exitCodeOf(new MupibError(name as ErrorCode, ''))),
  ])
  const heading = topic.split('\n')[0]!.replace(/^./, first => first.toUpperCase())
  return [`## ${heading}`, table(['code', 'meaning', 'exit code'], rows)]
}

export function errorsPage(): string {
  const list = readFileSync(new URL('../../proto/errors.ts', import.meta.url), 'utf8').split('] as const')[0]!
  return page('the comments in proto/errors.ts', [
    '# Error codes',
    'Commands, HTTP interfaces and the library report a failure with a `code`, a `message` and often a `hint` that says what to do. Programs should test the code, because messages may change. A command that fails with a code ends with the exit code beside it.',
    `After these codes, the request may have had its effect all the same: ${errorCodes.filter(isOutcomeUnknown).map(code).join(', ')}. [Retry it](../building/buying.md#retries) in a way that cannot pay twice.`,
    ...list.split('\n  // ').slice(1).flatMap(sectionOf),
  ])
}
