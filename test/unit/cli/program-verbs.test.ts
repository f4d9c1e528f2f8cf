import { expect, it } from 'vitest';
import { run } from '../../harness/cli/in-process.ts';

const runnel = (...args: string[]) => run(args, { environment: {} });

it.each(['daemon', 'cluster', 'chain'])('shows the options of %s, and only those', async (verb) => {
  for (const args of [
    [verb, '--help'],
    ['help', verb],
    ['--datadir', 'alice', verb, '--help'],
  ]) {
    const { status, stdout } = await runnel(...args);
    expect(status).toBe(0);
    expect(stdout).toContain(`Usage: runnel ${verb} [options]`);
    expect(stdout).not.toContain('Global Options');
  }
});

it.each([
  [['cluster', '--datadir', 'x'], "unknown option '--datadir'"],
  [['--datadir', 'x', 'cluster'], "unknown option '--datadir'"],
  [['cluster', '--nodes', '1'], 'Expected a whole number from 2 to 100.'],
  [['cluster', '--seed', '1', 'mesh'], 'too many arguments'],
  [['cluster', 'mien', '6'], "unknown command 'mien': expected one of add-channel, add-node,"],
  [['--datadir', 'x', 'cluster', 'fee', '--miners', '300'], "unknown command 'fee'"],
  [['cluster', 'my shop.yaml'], "write --file 'my shop.yaml'"],
  [['cluster', 'shop.mesh'], 'write --from shop.mesh'],
  [['cluster', 'fees', '50'], 'for example: runnel cluster fees --miners 50sat/vB'],
  [['chain'], "required option '--datadir <folder>' not specified"],
  [['chain', '--datadir', 'x', '--rpcport', 'y'], 'Expected a whole number from 0 to 65535.'],
  [['daemon', '--nodes', '5'], "unknown option '--nodes'"],
])('refuses %j with the status for wrong arguments', async (args, message) => {
  const { status, stderr } = await runnel(...args);
  expect(status).toBe(2);
  expect(stderr).toContain(message);
});
