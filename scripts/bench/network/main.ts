/** Measures a mesh inside mainnet's graph: what it costs, and how a real node's payments fare in it. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { mainnetRows } from '../routing/graph-rows.ts';
import { largerGraph } from '../routing/larger-graph.ts';
import { countArgument, refuseArgument } from '../shared/arguments.ts';
import { median, table } from '../shared/figures.ts';
import { writeDescribeGraph } from './describe-graph.ts';
import type { Cost } from './one-mesh.ts';
import { usePayments } from './payments.ts';

const ROUNDS = 5;
const [part = 'all', count, seed = '1'] = process.argv.slice(2);
if (!['all', 'cost', 'payments'].includes(part)) refuseArgument('cost or payments', part);

function measureCost(folder: string): string {
  const program = fileURLToPath(new URL('one-mesh.js', import.meta.url));
  const [file, tenfold] = [1, 10].map((times) => {
    const path = join(folder, `${times}.json`);
    return [path, writeDescribeGraph(path, largerGraph(mainnetRows(), times))];
  });
  const meshes = { 'five nodes': [], mainnet: ['mainnet'], 'mainnet from a file': file, 'ten times that': tenfold };
  const costs = Object.keys(meshes).map((): Cost[] => []);
  for (let round = 1; round <= ROUNDS; round++) {
    process.stderr.write(`round ${round} of ${ROUNDS}\r`);
    for (const [index, args = []] of Object.values(meshes).entries())
      costs[index]?.push(JSON.parse(execFileSync(process.execPath, [program, ...args], { encoding: 'utf8' })) as Cost);
  }
  const cell = (index: number, key: keyof Cost, digits: number): string => {
    const [own = 0, base = 1] = [index, index === 3 ? 2 : 0].map((at) =>
      median(costs[at]?.map((each) => each[key]) ?? []),
    );
    return `${own.toFixed(digits)}${index === 0 ? '' : ` (${(own / base).toFixed(2)})`}`;
  };
  const rows = Object.keys(meshes).map((name, at) => [
    name,
    cell(at, 'startMs', 0),
    cell(at, 'memoryMB', 0),
    cell(at, 'hopMs', 2),
  ]);
  return table([['median (ratio)', 'start ms', 'peak MB', 'CPU ms a hop'], ...rows]);
}

if (part !== 'payments') {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-bench-'));
  try {
    process.stdout.write(`${measureCost(folder)}\n\n`);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
if (part !== 'cost') {
  const { text, faults } = await usePayments(countArgument(count, 3_000, 'a number of payments'), seed);
  process.stdout.write(`${text}\n${faults.join('\n') || 'Every balance is right to the msat.'}\n`);
  process.exitCode = faults.length === 0 ? 0 : 1;
}
