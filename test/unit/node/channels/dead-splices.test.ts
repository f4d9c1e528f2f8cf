/* Splices that a peer pins, that a reorg removes, or that no block can take. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import type { Addition } from '../../../../machines/interactive/construction.ts';
import { encodeWitness } from '../../../../machines/interactive/witnesses.ts';
import type { Message } from '../../../../protocols/wire/messages.ts';
import type { Action } from '../../../../src/devnet/testing/hostile/moves.ts';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { nameOf } from '../../../../src/lightning/chain/onchain-resolver.ts';
import { awaitsSplice } from '../../../../src/lightning/channels/splicing/splice-exposure.ts';
import { exportOf } from '../../../harness/audit/spliced-channel.ts';
import { ELSEWHERE } from '../../../harness/channel/splices.ts';
import { coldPayments, nameCold, RULE } from '../../../harness/cold/cold-wallet.ts';
import { madeUp, pairOf, payouts, peerSplices, rewrite, say, type Pair } from '../../../harness/dishonest/splicing.ts';
import { channelOf, isClosed, quiet, tell } from '../../../harness/endings/endings.ts';
import { lock, REPLACEMENT, splice, SPLICE_IN } from '../../../harness/endings/splices.ts';
import { pin, played } from '../../../harness/hostile.ts';
import { mineAbove, mineOnly, spendElsewhere } from '../../../harness/mesh/adversity.ts';
import { alarmsOf, apiOf, pays } from '../../../harness/opening/trio.ts';

/** Returns a transaction that spends the peer's coin of a splice otherwise. */
function rivalOf({ peer }: Pair, made: Transaction): Transaction {
  const copy = made.clone();
  copy.ins = copy.ins.filter(({ witness }) => witness.length === 2);
  return spendElsewhere(peer, copy.toBuffer());
}

describe('a node with default settings', () => {
  const peer = 'alice';
  const held = { kind: 'forward', from: 'carol', to: peer, sat: 240_000, count: 1, expiry: 14 } as const;
  const forward: Action = { ...held, answer: 'withhold', after: 80 };
  const spliceIn: Action = { kind: 'peerSplice', peer, sat: 500_000, input: 'coin', decoy: false, percent: 20 };

  it.each([
    ['no splice', []],
    ['a splice at a fifth of the estimate', [spliceIn]],
  ])('loses no forward to a peer that pins (%s)', async (_, first) => {
    const { tolerated, story } = await played(
      [...first, pin(peer, 'many'), forward].map((action) => [0, action]),
      {
        layout: 1,
        dishonest: [peer],
        coinsSat: [400_000, 300_000, 200_000],
        climate: { usualPerKw: 2_000, floorPercent: 0 },
      },
    );
    expect(tolerated, story).toEqual([]);
  });
});

describe('a splice that a reorg has removed before the peer locked it', () => {
  it.each([
    ['the peer stays silent', false],
    ['the peer sends splice_locked afterwards', true],
  ])('leaves the owner a commitment that can confirm (%s)', async (_, locksLate) => {
    const pair = await pairOf('late lock');
    const { mesh, owner, peer } = pair;
    const made = await splice(mesh, peer, owner, SPLICE_IN);
    peer.loses = (type) => type === 'splice_locked';
    for (let block = 0; block < 3; block++) await mineAbove(mesh);
    peer.isChainAway = true;
    await mesh.reorg(3, [rivalOf(pair, made)]);
    await quiet(mesh);
    peer.loses = () => false;
    if (locksLate) say(peer, owner, { type: 'splice_locked', spliceTxid: made.getHash() });
    await quiet(mesh);
    peer.crash();
    await tell(mesh, owner, peer, { type: 'forceClose' });
    for (let block = 0; block < 30; block++) await mineAbove(mesh);
    expect(isClosed(owner, peer)).toBe(true);
  });

  it('revokes nothing and offers nothing until the splice is deep again, and then goes on', async () => {
    const { mesh, owner, peer } = await pairOf('late lock');
    const made = await splice(mesh, peer, owner, SPLICE_IN);
    peer.loses = (type) => type === 'splice_locked';
    for (let block = 0; block < 3; block++) await mineAbove(mesh);
    peer.isChainAway = true;
    await mesh.reorg(3, []);
    await quiet(mesh);
    peer.loses = () => false;
    // The peer's lock comes with its channel_reestablish.
    owner.crash();
    owner.start();
    await mesh.runFor(10_000);
    const { localCommitmentNumber, funding } = channelOf(owner, peer).data;
    const message = expect.stringMatching(/^channel .* cannot carry payments: a reorg/);
    expect(owner.node.alarms.list()).toMatchObject([{ code: 'splice_stalled', message }]);
    expect(channelOf(owner, peer).isUsable).toBe(false);
    const hash = await mesh.outcome(mesh.pay(peer, owner, 5_000_000n));
    await mesh.runFor(10_000);
    await mineOnly(mesh, [made]);
    await mineAbove(mesh);
    expect(channelOf(owner, peer)).toMatchObject({ lifecycle: 'normal', data: { localCommitmentNumber, funding } });
    peer.isChainAway = false;
    await mineAbove(mesh);
    await mesh.runFor(3_600_000);
    expect([peer.node.payments.getPayment(hash).status, alarmsOf(owner)]).toEqual(['succeeded', []]);
    expect([channelOf(owner, peer).data.fundingSatoshis, journalFaults(mesh)]).toEqual([2_200_000n, []]);
  });
});

describe("a peer's splice does not keep a payment of 300,000 sat out after 300 blocks", () => {
  const ways: Record<string, (pair: Pair) => Promise<unknown>> = {
    'it confirms': (pair) => peerSplices(pair, payouts(1, 1_000n, 253)),
    'its lock time is block 499,999,999': (pair) =>
      peerSplices(pair, payouts(1, 1_000n, 253), { locktime: 499_999_999 }),
    'a block has spent its input otherwise': async (pair) =>
      mineOnly(pair.mesh, [rivalOf(pair, await splice(pair.mesh, pair.peer, pair.owner, SPLICE_IN))]),
  };

  it.each(Object.keys(ways))('%s', async (way) => {
    const pair = await pairOf('dead splice');
    const { mesh, owner, peer } = pair;
    await ways[way]!(pair);
    await mesh.mine(300);
    await mesh.runFor(5_000);
    expect(await pays(mesh, peer, owner, 300_000_000n)).toBe('succeeded');
  });
});

describe('a splice whose coin a block has spent otherwise', () => {
  it('limits payments while that block is not deep, and has an alarm that says how to end the channel', async () => {
    const pair = await pairOf('rival');
    const { mesh, owner, peer } = pair;
    const isLimited = () => awaitsSplice(channelOf(owner, peer).data);
    const rival = rivalOf(pair, await splice(mesh, peer, owner, SPLICE_IN));
    const limits: boolean[] = [];
    for (const transactions of [[rival], [], []]) {
      await mineOnly(mesh, transactions);
      limits.push(isLimited());
    }
    await mesh.reorg(3, []);
    await quiet(mesh);
    expect([...limits, isLimited()]).toEqual([true, true, false, true]);
    await mineOnly(mesh, [rival]);
    await mesh.mine(40);
    await quiet(mesh);
    const advice = expect.stringMatching(/can never confirm.*--force/);
    expect(owner.node.alarms.list()).toMatchObject([{ code: 'unconfirmed', advice }]);
    expect([isLimited(), journalFaults(mesh)]).toEqual([false, []]);
  });

  it('refuses a cooperative close, which would wait for ever, and keeps the channel in use', async () => {
    const pair = await pairOf('rival');
    const { mesh, owner, peer } = pair;
    await mineOnly(mesh, [rivalOf(pair, await splice(mesh, peer, owner, SPLICE_IN))]);
    await mesh.mine(3);
    await quiet(mesh);
    const channel = nameOf(channelOf(owner, peer));
    await expect(mesh.outcome(apiOf(owner).close({ channel }))).rejects.toThrow('can never confirm');
    expect((await apiOf(owner).pending({})).splices?.[0]?.text).toContain('can never confirm');
    expect(await pays(mesh, peer, owner)).toBe('succeeded');
    expect(verifyTexts(await exportOf(owner)).failure).toBeUndefined();
  });

  it('limits payments again if the peer replaces it', async () => {
    const pair = await pairOf('rival');
    const { mesh, owner, peer } = pair;
    await mineOnly(mesh, [rivalOf(pair, await splice(mesh, peer, owner, SPLICE_IN))]);
    await mesh.mine(3);
    await expect(splice(mesh, peer, owner, REPLACEMENT)).rejects.toThrow('is unknown or spent');
    await quiet(mesh);
    await peerSplices(pair, payouts(1, 1_000n, 3_000), { feeratePerKw: 3_000 });
    expect(await pays(mesh, peer, owner, 300_000_000n)).toBe('failed');
    await lock(mesh, owner, peer);
    expect(channelOf(owner, peer).data.formerFundings).toHaveLength(1);
  });
});

describe('the rule for cold storage', () => {
  /** The peer adds 1,000 sat that do not exist to each splice of the owner. */
  function addFalseInput({ owner, peer }: Pair): void {
    const witnessed = (message: Message): Message | undefined =>
      message.type === 'tx_signatures' ? { ...message, witnesses: [encodeWitness([Uint8Array.of(1)])] } : undefined;
    // The peer's own chart does not know whose input that is, so it gets a witness for it too.
    rewrite(owner, witnessed);
    rewrite(peer, (message) => {
      if (message.type !== 'splice_ack' && message.type !== 'tx_ack_rbf') return witnessed(message);
      const { channelId } = message;
      const prevtx = madeUp(ELSEWHERE, 1_000n).toBuffer();
      const input = { type: 'tx_add_input', channelId, serialId: 1n, prevtx, prevtxVout: 0, sequence: 0 } as const;
      (channelOf(peer, owner).data.spliceConstruction!.data.unsent as Addition[]).push(input);
      return undefined;
    });
  }

  it.each([
    ['an honest peer', false],
    ['a peer that adds a false input', true],
  ])('moves the earnings, or signs nothing and counts them as hot (%s)', async (_, lies) => {
    const pair = await pairOf('cold');
    const { mesh, owner, peer } = pair;
    await mesh.chain.setFees({ estimate: 500 });
    mesh.cut(owner, peer);
    await nameCold(mesh, owner, { rule: { ...RULE, keepHotSat: 12_200_000n, keepWalletSat: 12_000_000n } });
    if (lies) addFalseInput(pair);
    mesh.heal(owner, peer);
    await mesh.runFor(180_000);
    for (let round = 0; round < 5; round++) {
      await mesh.mine(13);
      await mesh.runFor(61_000);
    }
    const { channelsSat } = await mesh.outcome(apiOf(owner).cold({}));
    const { splices = [], toLocalMsat } = channelOf(owner, peer).data;
    const seen = { attemptsPending: splices.length, hotSat: channelsSat };
    expect(seen, `paid to cold storage: [${coldPayments(mesh)}]`).toEqual({
      attemptsPending: 0,
      hotSat: toLocalMsat / 1_000n,
    });
  });

  it('counts a splice out as hot until a block holds it', async () => {
    const { mesh, owner } = await pairOf('cold');
    await nameCold(mesh, owner, { rule: { ...RULE, keepHotSat: 12_200_000n, keepWalletSat: 12_000_000n } });
    await mesh.runFor(180_000);
    const cold = () => mesh.outcome(apiOf(owner).cold({}));
    expect(await cold()).toMatchObject({ channelsSat: 1_000_000n, moves: [{ amountSat: 800_000n }] });
    await mineAbove(mesh);
    expect((await cold()).channelsSat).toBeLessThan(200_000n);
  });
});
