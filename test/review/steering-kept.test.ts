// @module-tag long
/** Tries a stale onion on a rebalance, and the choice of UTXOs while an HTLC is in flight. */
import { expect, it, onTestFinished } from 'vitest';
import { bytesOf } from '../../protocols/hex.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { readOnion } from '../../src/lightning/payments/switch/onion-reader.ts';
import { diamond } from '../harness/mesh/diamond.ts';
import { ADDRESS } from '../harness/storage/busy-node.ts';

const HALF_MSAT = 20_000_000n;

it('keeps the reserve of a held HTLC from a freeze, a chosen withdrawal, splice and opening', async () => {
  const { mesh, alice, bob, dave } = await diamond();
  const { invoice } = await alice.holdinvoice({ amountMsat: 200_000_000n });
  await bob.pay({ invoice, timeoutSeconds: 1 });
  const all = async () =>
    (await alice.utxos()).utxos.filter(({ reserved }) => !reserved).map(({ outpoint }) => outpoint);
  const state = async (work: Promise<unknown>) => {
    await work.catch(() => undefined);
    await mesh.mine(1);
    const { warning, confirmedSat, reservedForFeesSat } = (await alice.balance()).onchain;
    expect(confirmedSat).toBeGreaterThanOrEqual(reservedForFeesSat);
    expect(warning).toBeUndefined();
  };
  await state(alice.freezeutxo({ utxos: await all() }));
  await state(alice.spliceIn({ channel: 'carol', all: true, utxos: await all() }));
  await mesh.faucet(alice, 500_000n);
  await state(alice.withdraw({ address: ADDRESS, all: true, utxos: await all() }));
  await mesh.faucet(alice, 500_000n);
  await state(alice.open({ nodeId: dave.nodeId, all: true }));
});

it('refuses the onion of a failed attempt of a rebalance over a channel that is not allowed', async () => {
  const mesh = await Mesh.create({ seed: 'stale onion', nodes: ['alice', 'bob'], isStrict: false });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  for (const _ of [1, 2, 3]) await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { pushMsat: 500_000_000n }));
  await mesh.mine(6);
  await mesh.runFor(10_000);
  const api = nodeApi(alice.node);
  const balances = async () => (await api.channels({})).channels.map(({ localMsat }) => localMsat);
  const before = await balances();
  const from = (await api.channels({})).channels[0]!.channelId;
  // bob holds each attempt for five seconds, and then fails it.
  await mesh.outcome(bob.node.payments.keepHtlcs({ share: 1, seconds: 5 }));
  const { paymentHash } = await mesh.outcome(api.rebalance({ amountMsat: HALF_MSAT, from }));
  await mesh.runFor(2_000);
  const channel = [...bob.node.channels.all()].find(({ htlcs }) => htlcs.size > 0)!;
  const held = () => [...channel.htlcs.rows()][0]!.details;
  const tellBob = (event: object) =>
    mesh.outcome(
      bob.node.dispatcher.inTurn((turn) =>
        turn.dispatch({ to: 'channel', channelIndex: channel.index, event } as never),
      ),
    );
  const first = held();
  const { instruction } = readOnion(first, bob.node.options.signer.node);
  if (instruction.type !== 'forward') throw new Error('expected a forward');
  const { next } = instruction;
  await mesh.runFor(5_000);
  const second = held();
  expect(second.id).not.toBe(first.id);
  // He sends the first attempt's onion back over the channel that it came by, and claims the second with the preimage.
  const terms = { amountMsat: next.amountMsat, cltvExpiry: next.cltvExpiry, paymentHash: first.paymentHash };
  await tellBob({ type: 'addHtlc', reference: 'test', onionRoutingPacket: next.onion, ...terms });
  await mesh.runFor(1_000);
  const { preimage } = (await api.invoices({ paymentHash })).invoices[0]!;
  if (preimage !== undefined)
    await tellBob({
      type: 'removeHtlc',
      id: second.id,
      removal: { kind: 'fulfilled', paymentPreimage: bytesOf(preimage) },
    });
  await mesh.runFor(20_000);
  const { status } = await api.payment({ paymentHash });
  const changes = (await balances()).map((msat, index) => msat - before[index]!);
  expect(preimage).toBeUndefined();
  expect(status).not.toBe('succeeded');
  expect(changes.filter((msat) => msat > 0n)).toEqual([]);
});
