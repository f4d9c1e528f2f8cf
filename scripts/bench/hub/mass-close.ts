/** A third of the peers force close in one block, each with a forwarded HTLC that the hub must time out on chain. */
import { randomBytes } from 'node:crypto';
import type { Transaction } from 'bitcoinjs-lib';
import { toMsat } from '../../../protocols/units.ts';
import { faucetAddress } from '../../../src/devnet/cluster/chain/faucet.ts';
import type { Cost, Hub } from './hub.ts';
import { payerFor, untilRoutable } from './jobs.ts';
import type { Peer } from './peer.ts';
import { forEachPeer, untilAll } from './site.ts';

const HTLC_SAT = 20_000n;
const ANCHOR_SAT = 330n;

export interface MassClose extends Cost {
  /** The hub had failed all incoming HTLCs this many blocks before the first of them would have expired. */
  readonly spareBlocks: number;
}

const expiriesOf = (peers: readonly Peer[]): number[] =>
  peers.flatMap(({ channel }) => [...(channel?.htlcs.rows() ?? [])].map(({ details }) => details.cltvExpiry));

/** Throws if the hub misses a deadline, leaves an output unclaimed, or loses a payer's channel. */
export async function massClose(hub: Hub, count: number): Promise<MassClose> {
  const { chain, payers } = hub;
  const closers = hub.others.slice(0, count);
  await holdForwards(hub, closers);
  const [timeout, deadline] = [Math.min(...expiriesOf(closers)), Math.min(...expiriesOf(payers))];
  const commitments: Transaction[] = [];
  await forEachPeer(closers, async (peer) => {
    const copy = peer.channel?.copy();
    copy?.send({ type: 'forceClose' }, undefined, Date.now());
    if (copy?.bump === undefined) throw new Error(`${peer.options.name} has no commitment`);
    commitments.push(copy.bump.commitment);
    await peer.stop();
  });
  await hub.rest();
  const cost = await hub.withBlocks((atTip) =>
    hub.measure(1, async () => {
      await chain.rpc.call('generateblock', [faucetAddress, commitments.map((each) => each.toHex())]);
      for (let blocks = 0; ; blocks++) {
        await atTip();
        await hub.rest();
        if (expiriesOf(payers).length === 0) return;
        const height = await chain.height();
        if (height >= deadline) throw new Error('the hub has missed the deadline of a forwarded HTLC');
        // After the sweeps of the hub's balances, nothing happens until the HTLCs time out.
        await chain.mine(blocks < 3 ? 1 : Math.max(1, timeout - height));
      }
    }),
  );
  await checkOutcome(hub, commitments);
  return { ...cost, spareBlocks: deadline - (await chain.height()) };
}

async function holdForwards(hub: Hub, payees: readonly Peer[]): Promise<void> {
  await untilRoutable(hub, payees);
  await forEachPeer(payees, async (payee) => {
    const terms = { amountMsat: toMsat(HTLC_SAT), paymentHash: randomBytes(32).toString('hex'), holdBlocks: 1 };
    const { invoice } = await payee.api.holdinvoice(terms);
    let result: unknown;
    payerFor(hub, payees.indexOf(payee))
      .pay(invoice)
      .then(
        ({ status, failure }) => (result = failure?.message ?? status),
        (error: unknown) => (result = error),
      );
    await untilAll([payee], 'holds an HTLC', ({ channel }) => {
      if (result !== undefined) throw new Error(`a forward was not held: ${String(result)}`);
      return channel?.htlcs.size === 1;
    });
  });
  await hub.rest();
}

async function checkOutcome({ chain, payers, api }: Hub, commitments: readonly Transaction[]): Promise<void> {
  if (payers.some(({ channel }) => channel?.lifecycle !== 'normal')) throw new Error("a payer's channel was closed");
  const missed = (await api.overview()).alarms.find(({ code }) => code === 'deadline_missed');
  if (missed !== undefined) throw new Error(missed.message);
  for (const commitment of commitments) {
    let numSpent = 0;
    for (const [index, { value }] of commitment.outs.entries())
      if (value > ANCHOR_SAT && (await chain.rpc.call('gettxout', [commitment.getId(), index, false])) === null)
        numSpent++;
    if (numSpent !== 2) throw new Error(`the hub has not claimed its balance and its HTLC in ${commitment.getId()}`);
  }
}
