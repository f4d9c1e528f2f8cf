// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import type { Funding } from '../../machines/channel/data.ts';
import { FULFILMENT_BLOCKS } from '../../machines/channel/resolution/deadlines.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { anchorOf } from '../harness/backup/lossy-mesh.ts';
import { makeLight } from '../harness/chain/as-light.ts';
import { hold, Holder, learn, type HeldPair } from '../harness/crashes/flows.ts';
import { channelOf, quiet, tell, usable } from '../harness/endings/endings.ts';
import { commitmentsOn, lock, REPLACEMENT, splice, SPLICE_IN, spliceOutTo } from '../harness/endings/splices.ts';
import {
  bigChild,
  faultsAtTheEnd,
  mineAbove,
  mineOnly,
  mineUntil,
  spenderOf,
  statuses,
  toTheEnd,
} from '../harness/mesh/adversity.ts';

const HTLC_MSAT = 50_000_000n;
const BUSY_PER_KW = 5_000;

/** A splice is locked at three confirmations, as by default. The funding has only those three itself. */
async function setUp(chain: 'full' | 'light' = 'full'): Promise<HeldPair & { readonly first: Funding }> {
  const policyOf = () => ({ toSelfDelay: 10, minimumDepth: 3 });
  const mesh = await Mesh.create({ seed: 'spliced endings', nodes: ['opener', 'accepter'], policyOf });
  const [opener, accepter] = [mesh.named('opener'), mesh.named('accepter')];
  if (chain === 'light') await makeLight(mesh, accepter);
  await mesh.outcome(mesh.openChannel(opener, accepter, 1_000_000n, { pushMsat: 400_000_000n, announce: false }));
  await quiet(mesh);
  await mesh.mine(3);
  await usable(mesh);
  const first = channelOf(opener, accepter).data.funding!;
  return { mesh, opener, accepter, openerHolds: new Holder(opener), accepterHolds: new Holder(accepter), first };
}

const forceClose = async ({ mesh }: HeldPair, node: MeshNode, peer: MeshNode): Promise<void> => {
  await tell(mesh, node, peer, { type: 'forceClose' });
  await quiet(mesh);
};

const isConfirmed = ({ mesh }: HeldPair, transaction: Transaction | undefined): boolean =>
  mesh.chain.has(transaction!.getHash());

/** Both nodes run until the channel is over, and all money is in the wallets or with the miners. */
async function expectCleanEnd(pair: HeldPair, expected?: RegExp): Promise<void> {
  pair.mesh.mend();
  await pair.mesh.everybodySees();
  await toTheEnd(pair);
  expect(faultsAtTheEnd(pair, expected)).toEqual([]);
}

/** The accepter has the preimage of an HTLC, and the opener is gone. Returns the height at which the HTLC expires. */
async function fulfillAlone(pair: HeldPair, paymentHash: Uint8Array): Promise<number> {
  const { opener, accepter, accepterHolds } = pair;
  const [htlc] = channelOf(accepter, opener).htlcs.rows();
  opener.crash();
  await learn(pair, accepterHolds, paymentHash);
  return htlc!.details.cltvExpiry;
}

/** Miners take only what pays well. The accepter's node goes to the chain by itself, and has its HTLC in time. */
async function expectClaimInTime(pair: HeldPair, expiry: number): Promise<void> {
  const { mesh, opener, accepter } = pair;
  await mesh.chain.setFees({ estimate: BUSY_PER_KW });
  while (mesh.chain.height < expiry - FULFILMENT_BLOCKS - 1) mesh.chain.mineAbove(BUSY_PER_KW);
  const claimOf = () => channelOf(accepter, opener).data.outputs.find(({ kind }) => kind === 'htlc')?.spend;
  await mineUntil(
    mesh,
    'the HTLC is spent',
    () => claimOf() !== undefined,
    () => mineAbove(mesh, BUSY_PER_KW),
  );
  expect(claimOf()?.by).toBe('us');
  expect(claimOf()?.blockHeight).toBeLessThan(expiry - FULFILMENT_BLOCKS / 2);
}

describe('a force close while a splice is being signed', () => {
  it.each(['its own', "the peer's"])(
    'spends the old funding if the peer is gone and the splice is %s',
    async (whose) => {
      const pair = await setUp();
      const { mesh, opener, accepter } = pair;
      // The accepter brings no coins, and so signs first.
      accepter.loses = (type) => type === 'tx_signatures';
      opener.node.splicer.splice(channelOf(opener, accepter), SPLICE_IN).catch(() => {});
      await mesh.runFor(1_000);
      const [node, peer] = whose === 'its own' ? [opener, accepter] : [accepter, opener];
      expect(channelOf(node, peer).value.funding).toEqual({
        signing: node === opener ? 'awaitingSignatures' : 'signedFirst',
      });
      peer.crash();
      const [commitment] = commitmentsOn(node, peer);
      await forceClose(pair, node, peer);
      await mineAbove(mesh);
      expect([isConfirmed(pair, commitment), node.node.wallet.reservations()]).toEqual([true, []]);
      await expectCleanEnd(pair);
      expect(peer.node.wallet.reservations()).toEqual([]);
    },
  );

  // The node replaces a cheap splice, and pays for one that lacks little.
  it.each([
    [1_000, false],
    [4_900, true],
  ])(
    'meets the deadline of an HTLC if the peer broadcasts a splice at %d sat/kw and keeps its signatures',
    async (feeratePerKw, confirms) => {
      const pair = await setUp();
      const { mesh, opener, accepter, accepterHolds } = pair;
      const paymentHash = await hold(pair, opener, accepterHolds, HTLC_MSAT);
      opener.loses = (type) => type === 'tx_signatures';
      const made = await splice(mesh, opener, accepter, { ...SPLICE_IN, feeratePerKw });
      expect(channelOf(accepter, opener).value.funding).toEqual({ signing: 'signedFirst' });
      await expectClaimInTime(pair, await fulfillAlone(pair, paymentHash));
      expect(isConfirmed(pair, made)).toBe(confirms);
      await expectCleanEnd(pair);
      expect(statuses(opener)).toEqual([`${HTLC_MSAT} succeeded`]);
    },
  );
});

describe('a force close with a splice in the mempool', () => {
  it('follows a splice that confirms at once', async () => {
    const pair = await setUp();
    const { mesh, opener, accepter } = pair;
    const made = await splice(mesh, opener, accepter, SPLICE_IN);
    const [, commitment] = commitmentsOn(accepter, opener);
    opener.crash();
    await forceClose(pair, accepter, opener);
    await mineOnly(mesh, [made]);
    expect(channelOf(accepter, opener).lifecycle).toBe('failed');
    await mineAbove(mesh);
    expect(isConfirmed(pair, commitment)).toBe(true);
    await expectCleanEnd(pair);
  });

  it('gives the wallet its coins back if the commitment confirms instead', async () => {
    const pair = await setUp();
    const { mesh, opener, accepter } = pair;
    await splice(mesh, opener, accepter, SPLICE_IN);
    const [commitment] = commitmentsOn(opener, accepter);
    await forceClose(pair, opener, accepter);
    await mineOnly(mesh, [commitment!]);
    await expectCleanEnd(pair);
  });

  it.each(['full', 'light'] as const)(
    'meets a deadline on a %s chain although a large child holds the splice',
    async (chain) => {
      const pair = await setUp(chain);
      const { mesh, opener, accepter, accepterHolds } = pair;
      const paymentHash = await hold(pair, opener, accepterHolds, HTLC_MSAT);
      const made = await splice(mesh, opener, accepter, spliceOutTo(opener.node.wallet.payoutScript(), 100_000n, 300));
      await bigChild(mesh, opener, made);
      await expectClaimInTime(pair, await fulfillAlone(pair, paymentHash));
      expect(isConfirmed(pair, made)).toBe(true);
    },
  );

  it('does not take a splice with the script of its anchor for a commitment', async () => {
    const pair = await setUp();
    const { mesh, opener, accepter, accepterHolds } = pair;
    const paymentHash = await hold(pair, opener, accepterHolds, HTLC_MSAT);
    await splice(mesh, opener, accepter, spliceOutTo(anchorOf(channelOf(accepter, opener)), 1_000n, 2_000));
    await expectClaimInTime(pair, await fulfillAlone(pair, paymentHash));
  });
});

describe('a force close with a splice in a block', () => {
  it('spends the splice before it is locked, and takes back an HTLC that has expired', async () => {
    const pair = await setUp();
    const { mesh, opener, accepter, accepterHolds } = pair;
    await hold(pair, opener, accepterHolds, HTLC_MSAT);
    await splice(mesh, opener, accepter, SPLICE_IN);
    await mineAbove(mesh);
    const [, commitment] = commitmentsOn(opener, accepter);
    accepter.crash();
    await forceClose(pair, opener, accepter);
    await mineAbove(mesh);
    expect(isConfirmed(pair, commitment)).toBe(true);
    await mineUntil(mesh, 'the payment fails', () => statuses(opener)[0] === `${HTLC_MSAT} failed`);
    await expectCleanEnd(pair);
  });

  it('keeps a channel whose splice is locked before its funding has six confirmations', async () => {
    const pair = await setUp();
    const { mesh, opener, accepter } = pair;
    await splice(mesh, opener, accepter, SPLICE_IN);
    accepter.chainLagMs = 500;
    await lock(mesh, opener, accepter);
    expect([channelOf(accepter, opener).lifecycle, mesh.problems]).toEqual(['normal', []]);
  });

  it.each(['the old funding', 'another attempt'])('goes on with %s after a reorg', async (winner) => {
    const pair = await setUp();
    const { mesh, opener, accepter, accepterHolds } = pair;
    const paymentHash = await hold(pair, opener, accepterHolds, HTLC_MSAT);
    const attempt = await splice(mesh, opener, accepter, SPLICE_IN);
    await splice(mesh, opener, accepter, REPLACEMENT);
    const [, onAttempt, onReplacement] = commitmentsOn(accepter, opener);
    const [theirs] = commitmentsOn(opener, accepter);
    await fulfillAlone(pair, paymentHash);
    await mineAbove(mesh);
    await forceClose(pair, accepter, opener);
    await mineAbove(mesh);
    expect(isConfirmed(pair, onReplacement)).toBe(true);
    await mesh.reorg(2, [winner === 'the old funding' ? theirs! : attempt]);
    await quiet(mesh);
    await mineAbove(mesh);
    expect(isConfirmed(pair, winner === 'the old funding' ? theirs : onAttempt)).toBe(true);
    await mineAbove(mesh);
    await expectCleanEnd(pair);
    expect(statuses(opener)).toEqual([`${HTLC_MSAT} succeeded`]);
  });
});

describe('a revoked commitment that a reorg removes', () => {
  it("is followed by this node's commitment if the splice takes its place", async () => {
    const pair = await setUp();
    const { mesh, opener, accepter, accepterHolds, first } = pair;
    const made = await splice(mesh, opener, accepter, SPLICE_IN);
    const [revoked] = commitmentsOn(opener, accepter);
    await hold(pair, opener, accepterHolds, HTLC_MSAT);
    const [, commitment] = commitmentsOn(accepter, opener);
    opener.crash();
    await mineOnly(mesh, [revoked!]);
    expect(channelOf(accepter, opener).value.lifecycle).toEqual({ closing: 'revoked' });
    await mesh.reorg(1, [made]);
    await quiet(mesh);
    await mineAbove(mesh);
    expect(spenderOf(mesh, first.txid, first.outputIndex)?.transaction.getId()).toBe(made.getId());
    expect(isConfirmed(pair, commitment)).toBe(true);
    await expectCleanEnd(pair, /sends error|peer_cheated/);
  });
});

describe('a reorg that is deeper than the lock', () => {
  it('may confirm an attempt that had lost, and a revoked commitment on that is punished', async () => {
    const pair = await setUp();
    const { mesh, opener, accepter, accepterHolds } = pair;
    const attempt = await splice(mesh, opener, accepter, SPLICE_IN);
    await splice(mesh, opener, accepter, REPLACEMENT);
    const [, revoked] = commitmentsOn(opener, accepter);
    await learn(pair, accepterHolds, await hold(pair, opener, accepterHolds, HTLC_MSAT));
    await quiet(mesh);
    await lock(mesh, opener, accepter);
    opener.crash();
    await mesh.reorg(3, [attempt]);
    await quiet(mesh);
    await mineOnly(mesh, [revoked!]);
    expect(channelOf(accepter, opener).value.lifecycle).toEqual({ closing: 'revoked' });
    await mineAbove(mesh);
    const toLocal = revoked!.outs.findIndex(({ value }) => value > 700_000n);
    const penalty = spenderOf(mesh, revoked!.getHash(), toLocal)?.transaction.getId();
    expect(accepter.node.wallet.listUnspent().map(({ txid }) => txid)).toContain(penalty);
  });
});
