/** Measures payments between the same two nodes by turns: over a direct link, and through a relay at its default limits. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { patienceMs, waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { alternate } from '../payments/alternate.ts';
import { LineEnd } from '../payments/line-end.ts';
import { Line, type Run } from '../payments/line.ts';
import { perSecond, SMALL } from '../payments/load.ts';
import { withLine } from '../payments/start-line.ts';
import { countArgument } from '../shared/arguments.ts';
import { percentile, table } from '../shared/figures.ts';

const rounds = countArgument(process.argv[2], 4, 'the number of rounds');
const seconds = countArgument(process.argv[3], 3, 'the seconds of a round');

await withLine(2, async (_line, { nodes }) => {
  const [payer, payee, relay] = nodes;
  if (payer === undefined || payee === undefined || relay === undefined) throw new Error('expected three nodes');
  // On loopback no node is public, so the payee has to name the channel peer that is to be its relay.
  appendFileSync(join(payee.options.dataDir, 'runneld.toml'), `\n[relay]\nvia = ["${relay.id}@${relay.address}"]\n`);
  await payee.restart();
  let circuit: string | undefined;
  await waitUntil('the payee has a relay', patienceMs(nodes), async () => {
    circuit = (await payee.client.getinfo()).addresses.find((address) => address.endsWith('/p2p-circuit'));
    return circuit === undefined ? 'it has none' : undefined;
  });
  const line = new Line([payer, payee], await LineEnd.open(payer), await LineEnd.open(payee));

  const isLinked = async (through: string | undefined): Promise<boolean> =>
    (await payer.client.peers()).peers.some(
      (peer) => peer.nodeId === payee.id && peer.connected && peer.relay === through,
    );
  const runThrough = async (through: string | undefined): Promise<Run> => {
    await waitUntil('the connection uses the expected path', patienceMs(nodes), async () => {
      if (await isLinked(through)) return (await payer.client.getinfo()).numActiveChannels > 0 ? undefined : 'not yet';
      await payer.client.disconnect({ nodeId: payee.id, force: true });
      const address = through === undefined ? payee.address : circuit;
      return payer.client.connect({ nodeId: payee.id, address }).then(() => 'it was made anew', String);
    });
    await line.run(SMALL, { seconds: 1 });
    const run = await line.run(SMALL, { seconds });
    if (!(await isLinked(through))) throw new Error('the connection changed its path during a round');
    return run;
  };

  await runThrough(relay.id);
  await line.run(SMALL, { seconds: rounds * seconds });
  const { run: relayed, other: direct } = await alternate(
    rounds,
    () => runThrough(relay.id),
    () => runThrough(undefined),
  );
  const rows = Object.entries({ direct, 'through a relay': relayed }).map(([name, outcome]) => [
    name,
    perSecond(outcome).toFixed(0),
    percentile(outcome.latenciesMs, 50).toFixed(0),
    (perSecond(outcome) / perSecond(direct)).toFixed(2),
  ]);
  console.log(table([['1,000 msat, 100 at once', 'payments a second', 'p50 ms', 'ratio'], ...rows]));
  console.log((await line.checkBooks()).join('\n'));
  for (const [reason, count] of line.failures) console.log(`${count} payments failed: ${reason}`);
  if (line.failures.size > 0) process.exitCode = 1;
});
