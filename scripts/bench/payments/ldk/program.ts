/**
 * Runs LDK (npm's `lightningdevkit`, Rust compiled to WebAssembly) as favourably as its package allows: all nodes are in
 * this process, without sockets or disk. Each message of the parent is a load, and is answered with its outcome.
 */
import type { Load, Until } from '../load.ts';
import { loadLdk } from './library.ts';
import { openLine } from './network.ts';
import { pay } from './pay.ts';

await loadLdk();
const nodes = openLine(Number(process.argv[2]));
process.on('message', async ({ load, until }: { load: Load; until: Until }) =>
  process.send?.(await pay(nodes, load, until)),
);
process.on('disconnect', () => process.exit());
process.send?.('ready');
