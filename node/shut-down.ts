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
