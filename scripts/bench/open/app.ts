/** Runs as an app that needs an invoice, and prints the milliseconds from its first import until it has one. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

const [way, dataDir = '', daemonPath = ''] = process.argv.slice(2);
const began = performance.now();
const input = { amountMsat: 250_000n };

if (way === 'openNode') {
  const { openNode } = await import('../../../src/daemon/embedded/open-node.ts');
  const node = await openNode({ dataDir });
  await node.invoice(input);
  console.log(performance.now() - began);
  await node.close();
} else {
  const daemon = spawn(process.execPath, [daemonPath, '--datadir', dataDir], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(daemon, 'exit');
  const ready = new Promise((resolve, reject) => {
    createInterface(daemon.stdout).on('line', (line) => / ready /.test(line) && resolve(line));
    void ended.then(() => reject(new Error('the daemon has ended')));
  });
  // As with `openNode`, the client is loaded while the node starts.
  const [{ createClient, findApi }] = await Promise.all([import('../../../src/sdk/client/client.ts'), ready]);
  const api = findApi(dataDir);
  if (api === undefined) throw new Error('the daemon has no API');
  await createClient(api).invoice(input);
  console.log(performance.now() - began);
  daemon.kill();
  await ended;
}
