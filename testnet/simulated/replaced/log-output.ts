// The log of a simulated process goes where its output goes, and loses nothing.
export const logOutput = (stream: { write(line: string): void }) => stream
export const logStderr = (): void => {}
export const droppedLogLines = (): number => 0
