// Stops a party that cannot continue safely. After a failed write, its memory may be ahead of its disk, so it must not
// answer anything more. Whoever runs the party waits for `failed`, and then closes it.

export class FailStop {
  readonly #failure = Promise.withResolvers<never>()
  /** Rejects with the first failure, unless the party was already closing. */
  readonly failed: Promise<never> = this.#failure.promise
  #hasFailed = false
  #isClosing = false

  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** Stops the party. May be passed as a callback. */
  readonly stop = (error: unknown): void => {
    this.#hasFailed = true
    if (!this.#isClosing) this.#failure.reject(error)
  }

  /** Waits for a write. If that fails, stops the party and throws the error. */
  async guard<T>(write: Promise<T>): Promise<T> {
    try {
      return await write
    } catch (error) {
      this.stop(error)
      throw error
    }
  }

  /** Closing cuts work off with errors, which from now on are not reported as failures. */
  beginClosing(): void {
    this.#isClosing = true
  }
}
