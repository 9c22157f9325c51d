// What a party's code may know of the command that runs it. The command line's `Output` provides it.

export interface Invocation {
  /** Folder of a network or a party. */
  readonly dir: string
  /** Whether a script reads the output. */
  readonly json: boolean
  /** Completes the commands that a text advises with the --dir and --user of this one. */
  advise(text: string): string
  /** Prints progress for people on stderr, unless --quiet. */
  progress(text: string): void
}
