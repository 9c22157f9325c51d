// The flags of V8 with which a network's processes start, locally and under systemd.

/**
 * Put them on Node's command line. V8 sizes its heap before the program runs, so the program cannot set them itself,
 * and NODE_OPTIONS refuses all but `--max-semi-space-size`.
 */
export const heapFlags: readonly string[] = [
  // With 16 MiB for young objects from the start, most of a record's objects are garbage before the collector would copy them.
  '--min-semi-space-size=16',
  '--max-semi-space-size=16',
  // The heaps are small, so GC helper threads cost more processor time than they save the main thread.
  '--single-threaded-gc',
  // Otherwise V8 would treat a process that waits for the network as idle, and shrink a heap that the next burst needs.
  '--no-memory-reducer',
]
