/**
 * Lets the process go on after the program that reads its output has ended, as in `runnel cluster | head`. A node or
 * cluster must still stop in order then.
 */
export function outliveReader(): void {
  for (const stream of [process.stdout, process.stderr]) stream.removeAllListeners('error').on('error', () => {});
}
