/** Plays a gateway's end of its link, for a moment at which a real process is hard to kill. */
import { randomBytes } from 'node:crypto';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import { onionKey, type ToGateway } from '../../../../src/devnet/stand-ins/messages.ts';
import { StandInNetwork } from '../../../../src/devnet/stand-ins/network.ts';
import { planNetwork } from '../../../../src/devnet/stand-ins/saved.ts';
import { CALM, described, fileWith, TOWN } from '../../../harness/graph/described.ts';
import { eventually } from '../../../harness/patience.ts';

it('fails an HTLC that a gateway has lost in a crash', async () => {
  const { keyed, model } = await planNetwork({ graph: fileWith(described(TOWN)), seed: '1', model: CALM });
  const clocks = { work: systemClock, waiting: systemClock };
  const network = new StandInNetwork(keyed, model, { clocks, randomBytes, hasGateway: () => false });
  onTestFinished(() => network.stop());
  const [hub, sent, onResolved] = [keyed.findNode('hub'), [] as ToGateway[], vi.fn()];
  const start = (offered: string[]) =>
    network.gateways.connect(hub, (message) => sent.push(message)).receive({ type: 'ready', received: [], offered });
  start([]);
  const next = { to: 1n, amountMsat: 1_000n, cltvExpiry: 100, onion: new Uint8Array(1_366) };
  network.run.relay.send(hub, new Uint8Array(32), next, onResolved);
  expect(sent).toMatchObject([{ type: 'offer' }]);
  start([onionKey(next.onion)]);
  expect(network.faults()).toEqual(['the stand-ins have 1 HTLCs in flight']);
  start([]);
  await eventually(() => expect(onResolved).toHaveBeenCalledWith(undefined));
  expect(network.faults()).toEqual([]);

  // The check that all other tests rely on notices one msat.
  network.run.balances.add(0, 1n);
  expect(network.faults()).toEqual([
    expect.stringContaining('800000x1x1 holds'),
    expect.stringContaining('off by 1 msat'),
  ]);
});
