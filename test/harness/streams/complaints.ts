import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';

/** Returns the codes of all alarms that the payee has raised, sorted and each once, and any other problem in full. */
export function complaintsOf({ problems }: Mesh): string[] {
  return [...new Set(problems.map((line) => /payee error: .*"alarm":"(\w+)"/.exec(line)?.[1] ?? line))].sort();
}
