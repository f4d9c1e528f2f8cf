import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';

const NODE_FLAGS = ['--expose-gc', '--max-semi-space-size=64', '--import', './test/harness/loader/register.mjs'];

// The scenario has a process of its own, since it replaces the global timers and measures the heap.
it(
  '30 nodes on libp2p come through three weeks with one graph, and without growing',
  { timeout: 900_000 },
  async ({ signal }) => {
    const child = spawn(process.execPath, [...NODE_FLAGS, 'test/harness/weeks/main.ts'], {
      cwd: new URL('../..', import.meta.url),
      signal,
    });
    const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
    expect(child.exitCode, output + errors).toBe(0);
    expect(output).toContain('held: every node finds every other by its id');
  },
);
