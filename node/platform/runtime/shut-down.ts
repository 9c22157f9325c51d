// Ends the parts of a service, whatever goes wrong on the way.

/**
 * Runs the steps of a shutdown in order, all of them, and then throws the first error. A failing disk must not leave a
 * socket open: the process would never end, and so never be restarted.
 */
export async function shutDown(...steps: readonly (() => unknown)[]): Promise<void> {
  const errors: unknown[] = []
  for (const step of steps) {
    try {
      await step()
    } catch (error) {
      errors.push(error)
    }
  }
  if (errors.length > 0) throw errors[0]
}

/** Closes what a failed start has opened so far, as `shutDown` does, and throws why the start failed. */
export async function abandon(
  failure: unknown,
  ...parts: readonly ({ close(): unknown } | undefined)[]
): Promise<never> {
  await shutDown(...parts.map(part => () => part?.close())).catch(() => {})
  throw failure
}
