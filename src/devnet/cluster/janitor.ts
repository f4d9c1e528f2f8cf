#!/usr/bin/env node
/**
 * Deletes the folder of a test's mesh once the test's process has ended, however that happens. Its standard input is a
 * pipe from that process, which never carries data. The mesh's processes end at the same moment (`end-with-parent.ts`).
 */
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isAlive } from '../../adapters/files/is-alive.ts';

/** This is longer than any process of a cluster takes to end. */
const DEADLINE_MS = 12_000;

const [folder] = process.argv.slice(2);
if (folder === undefined) throw new TypeError('expected a folder');

/** Tells whether a daemon or the chain runs. A process that ends would write into the folder again. */
function isInUse(root: string): boolean {
  const files = [
    ...readdirSync(root).map((name) => join(name, 'runnel.pid')),
    join('chain', 'regtest', 'bitcoind.pid'),
  ];
  return files.some((file) => {
    try {
      const pid = Number(readFileSync(join(root, file), 'utf8'));
      return pid > 0 && isAlive(pid);
    } catch {
      return false;
    }
  });
}

await new Promise((resolve) => process.stdin.once('end', resolve).once('error', resolve).resume());
const deadline = performance.now() + DEADLINE_MS;
do await sleep(200);
while (isInUse(folder) && performance.now() < deadline);
rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
