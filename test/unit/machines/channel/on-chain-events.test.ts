// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { and, createActor, not, or, setup } from 'xstate';
import { kindOfSpend } from '../../../../machines/channel/resolution/spending.ts';
import { ruledOut } from '../../../../machines/channel/ruled-out.ts';
import { leadingClose, simpleClosing } from '../../../../machines/channel/simple-close/closes.ts';
import { claimsOf, unsecuredSat, fundingStake, bumpOf } from '../../../../machines/onchain/claims.ts';
import {
  addHtlc,
  ChannelPair,
  commitmentOf,
  confirm,
  FUNDING_TXID,
  fundingDepth,
  preimageOf,
  reachConfirming,
} from '../../../harness/channel/pair.ts';
import { ELSEWHERE, splicingPair, typesIn } from '../../../harness/channel/splices.ts';
import { close } from '../../../harness/channel/states.ts';
const spent = (transaction, depth = 1) => ({ type: 'fundingSpent', transaction, blockHeight: 200, depth });
const block = (height, ...transactions) => ({
  type: 'blockConnected',
  height,
  transactions: transactions.map((each) => each.toBuffer()),
});
/** Returns the effects of an action. */
function effectsOf(party, act) {
  const from = party.effects.length;
  act();
  return party.effects.slice(from);
}
const named = (effects) => effects.map(({ type, message }) => message?.type ?? type);
const open = splicingPair();
function dualFunded() {
  const pair = new ChannelPair({ contributionSat: 500_000n });
  pair.alice.send({ type: 'open', pushMsat: 0n });
  pair.settle();
  return pair;
}
const dual = dualFunded();

describe('a funding transaction that cannot confirm', () => {
  const single = new ChannelPair();
  reachConfirming(single);

  it('abandons the channel after a double spend, and tells the peer', () => {
    const { alice } = single.clone();
    alice.send({ type: 'fundingDoubleSpent' });
    expect([alice.state('lifecycle'), typesIn(alice), alice.data.failure.code]).toEqual([
      'abandoned',
      ['error'],
      'funding_double_spent',
    ]);
  });

  it.each([
    ['fails an unconfirmed dual funding', dual, 0, 'funding_unavailable'],
    ['leaves a confirmed dual funding alone', dual, 1, undefined],
    ['leaves a single funding that is signed alone', single, 0, undefined],
  ])('%s when the wallet gives it up', (_, from, depth, code) => {
    const pair = from.clone();
    if (depth > 0) confirm(pair, depth);
    pair.alice.send({ type: 'fundingUnavailable', reason: 'the backend rejects it' });
    expect(pair.alice.data.failure?.code).toBe(code);
  });

  it('gives no commitment to a dual-funded channel that fails before it confirms', () => {
    const pair = dual.clone();
    pair.alice.send({ type: 'forceClose' });
    expect(pair.alice.told('broadcastCommitment')).toEqual([]);
    pair.alice.send(fundingDepth(pair, 1));
    expect(pair.alice.told('broadcastCommitment')).toHaveLength(1);
  });
});

it('begins no quiescence once the channel shuts down', () => {
  const { alice } = open.clone();
  alice.send(close);
  expect(effectsOf(alice, () => alice.send({ type: 'quiesce' }))).toEqual([]);
  expect([alice.state('quiescence'), alice.state('connection')]).toEqual(['active', 'online']);
});

it('forgets the confirmation of a simple close that a reorg removes, and broadcasts it again', () => {
  const pair = splicingPair({ features: ['option_simple_close'] });
  const { alice } = pair;
  alice.send(close);
  pair.settle();
  const transaction = simpleClosing(alice.data, leadingClose(alice.data)).transaction.toBuffer();
  alice.send(spent(transaction));
  expect(alice.data.fundingSpend).toEqual({ transaction, blockHeight: 200 });
  expect(named(effectsOf(alice, () => alice.send(spent(transaction, 0))))).toContain('broadcastTransaction');
  expect([alice.data.fundingSpend, alice.state('lifecycle')]).toEqual([undefined, 'closing.simple.ready']);
});

describe('the commitments of a channel without a signature of the peer', () => {
  const context = open.alice.actor.getSnapshot().context;

  it.each([
    ["include the peer's after a reorg of a locked splice", {}, 'remoteCurrent'],
    ['are unknown before the channel was ready', { localReady: false }, 'ahead'],
    ['are unknown after a restore', { isRecovered: true }, 'ahead'],
  ])('%s', (_, change, kind) => {
    const data = { ...context.data, localSignatures: undefined, ...change };
    expect(kindOfSpend({ ...context, data }, spent(commitmentOf(open.bob)))).toBe(kind);
  });
});

describe('the HTLCs of a confirmed commitment', () => {
  // Each side offers an HTLC with an output, and one without. All expire at 500.
  const busy = open.clone();
  addHtlc(busy.alice, 10_000_000n, 1);
  addHtlc(busy.alice, 1_000n, 2);
  addHtlc(busy.bob, 20_000_000n, 3);
  addHtlc(busy.bob, 2_000n, 4);
  busy.settle();
  const closedBy = (name) => {
    const { alice } = busy.clone();
    alice.send(spent(commitmentOf(busy[name])));
    return alice;
  };
  const [local, remote] = [closedBy('alice'), closedBy('bob')];
  const rowOf = ({ data }, direction) =>
    data.outputs.find(({ kind, htlc }) => kind === 'htlc' && htlc.direction === direction);
  function spendOf(party, direction, witness, script = ELSEWHERE) {
    const { txid, outputIndex } = rowOf(party, direction).outpoint;
    const transaction = new Transaction();
    transaction.addInput(txid, outputIndex);
    transaction.setWitness(0, witness);
    transaction.addOutput(script, 1_000n);
    return transaction;
  }
  const [SIGNATURE, EMPTY] = [new Uint8Array(71).fill(1), new Uint8Array()];
  const removal = (id, seed) => ({
    type: 'removeHtlc',
    id,
    removal: { kind: 'fulfilled', paymentPreimage: preimageOf(seed) },
  });
  /** Returns the outcomes of HTLCs that the events cause. */
  const notices = (party, ...events) =>
    effectsOf(party, () => events.forEach((event) => (event === 'restart' ? party.restart() : party.send(event))))
      .filter(({ type, htlc }) => htlc !== undefined && type !== 'htlcReceived')
      .map((effect) => [effect.type, effect.htlc.amountMsat, effect.removal?.kind].join(' ').trim())
      .sort();
  const claims = (party) => claimsOf(party.actor.getSnapshot().context, () => 540);
  const DUST = ['htlcEnded 2000 failed', 'htlcReturned 1000'];

  it('are failed at six confirmations if they have no output, and again after a restart', () => {
    const alice = remote.clone();
    expect(notices(alice, block(204), 'restart')).toEqual([]);
    expect(notices(alice, block(205))).toEqual(DUST);
    expect(notices(alice, 'restart')).toEqual(DUST);
  });

  it("are fulfilled by the peer's preimage at once, and are not returned later", () => {
    const alice = remote.clone();
    const success = spendOf(alice, 'offered', [EMPTY, SIGNATURE, SIGNATURE, preimageOf(1), EMPTY]);
    expect(notices(alice, block(201, success))).toEqual(['htlcFulfilled 10000000']);
    expect(notices(alice, block(206))).toEqual(DUST);
    expect(notices(alice, 'restart')).toEqual([DUST[0], 'htlcFulfilled 10000000', DUST[1]]);
  });

  it('take a preimage from the mempool once, and only the right one', () => {
    const alice = remote.clone();
    const seen = (seed) => notices(alice, { type: 'preimageSeen', paymentPreimage: preimageOf(seed) });
    expect([seen(3), seen(1), seen(1)]).toEqual([[], ['htlcFulfilled 10000000'], []]);
  });

  it.each([
    ['our claim', [SIGNATURE, preimageOf(3), EMPTY], 'fulfilled'],
    ["the peer's timeout", [EMPTY, SIGNATURE, SIGNATURE, EMPTY, EMPTY], 'failed'],
  ])('end by %s, whatever this node had decided', (_, witness, kind) => {
    const alice = remote.clone();
    notices(alice, block(205), removal(0n, 3), block(206, spendOf(alice, 'received', witness)));
    expect(notices(alice, block(211))).toEqual([`htlcEnded 20000000 ${kind}`]);
    expect(notices(alice, 'restart')).toContain(`htlcEnded 20000000 ${kind}`);
  });

  it.each([
    ["the peer's commitment", remote, ['htlc_timeout', 'htlc_success']],
    ['our commitment', local, ['htlc_transaction', 'htlc_transaction']],
  ])('are claimed on %s with the preimage, or from the expiry on', (_, closed, [timeout, success]) => {
    const alice = closed.clone();
    const ofHtlcs = () => claims(alice).filter(({ amountSat }) => amountSat <= 20_000n);
    notices(alice, block(499), removal(1n, 4));
    expect(ofHtlcs()).toEqual([]);
    notices(alice, removal(0n, 3), block(500));
    expect(ofHtlcs()).toMatchObject([
      { witness: { kind: timeout }, sequence: 1, lockTime: 500, isContested: true, deadline: 522 },
      {
        witness: { kind: success, paymentPreimage: preimageOf(3) },
        sequence: 1,
        lockTime: 0,
        isContested: false,
        deadline: 500,
      },
    ]);
  });

  it('are followed into our HTLC transaction, through a reorg and its replacement', () => {
    const alice = local.clone();
    alice.send(block(500));
    const { pairedOutput } = claims(alice).find((claim) => claim.pairedOutput);
    const [first, second] = [0, 1].map((locktime) =>
      Object.assign(spendOf(alice, 'offered', [EMPTY, SIGNATURE, SIGNATURE, EMPTY, EMPTY], pairedOutput.script), {
        locktime,
      }),
    );
    const stages = () => alice.data.outputs.filter(({ kind }) => kind === 'second_stage');
    for (const [height, transaction] of [
      [501, first],
      [502, first],
      [503, second],
    ]) {
      alice.send(block(height, transaction));
      expect(stages()).toMatchObject([
        { state: 'waiting', blockHeight: height, csvDelay: 144, outpoint: { txid: transaction.getHash() } },
      ]);
      alice.send({ type: 'blockDisconnected', height });
    }
  });

  it('go on from the new height if their commitment returns after a reorg', () => {
    const alice = remote.clone();
    const commitment = commitmentOf(busy.bob);
    notices(alice, removal(0n, 3), { type: 'blockDisconnected', height: 200 }, spent(commitment, 0), {
      ...spent(commitment),
      blockHeight: 210,
    });
    expect(notices(alice, block(214))).toEqual([]);
    expect(rowOf(alice, 'received')).toMatchObject({ blockHeight: 210, state: 'claimable' });
    expect(notices(alice, block(215))).toEqual(DUST);
  });

  it('set the deadline of a commitment and of a funding transaction that are unconfirmed', () => {
    const { alice } = busy.clone();
    const context = () => alice.actor.getSnapshot().context;
    const [own, theirs] = [busy.alice, busy.bob].map((party) => Transaction.fromBuffer(commitmentOf(party)));
    expect([unsecuredSat(context()), fundingStake(context(), () => undefined)]).toEqual([10_000n, undefined]);
    expect(bumpOf(context(), own, undefined, () => 540)).toMatchObject({
      deadline: 512,
      unearnedSat: 20_000n,
      valueAtStakeSat: 10_000n,
      numHtlcTransactions: 1,
      isInMempool: false,
    });
    alice.send(removal(0n, 3));
    expect([unsecuredSat(context()), fundingStake(context(), () => 540)]).toEqual([
      30_000n,
      { deadline: 487, valueAtStakeSat: 30_000n },
    ]);
    expect(bumpOf(context(), own, theirs, () => 540)).toMatchObject({
      commitment: theirs,
      deadline: 491,
      unearnedSat: 0n,
      largestAtStakeSat: 20_000n,
      numHtlcTransactions: 0,
      isInMempool: true,
    });
  });
});

it('closes a channel when its mutual close has 100 confirmations', () => {
  const pair = open.clone();
  const { alice } = pair;
  alice.send(close);
  pair.settle();
  const transaction = new Transaction();
  transaction.addInput(FUNDING_TXID, 1);
  transaction.addOutput(alice.data.localShutdownScript, 1_000n);
  const stateAfterEvent = (event) => (alice.send(event), alice.state('lifecycle'));
  expect([block(999), spent(transaction.toBuffer()), block(298), block(299)].map(stateAfterEvent)).toEqual([
    ...Array(3).fill('closing.mutual'),
    'closed',
  ]);
});

describe('the transitions that the data of a channel rule out', () => {
  /** Has one guarded transition, which leads to `taken`. */
  function isRuledOut(guard, data = {}, type = 'go') {
    const guards = { yes: () => true, no: () => false, byField: ({ event }) => event.field };
    const states = { waiting: { on: { [type]: { guard, target: 'taken' } } }, taken: {} };
    const machine = setup({ guards }).createMachine({ context: { data }, initial: 'waiting', states });
    return ruledOut(createActor(machine).getSnapshot()).length > 0;
  }

  it.each([
    ['a false guard', 'no', true],
    ["a guard that reads the event's fields", 'byField', false],
    ['its negation', not('byField'), false],
    ['the negation of a true guard', not('yes'), true],
    ['an alternative of false guards', or(['no', 'no']), true],
    ['an alternative with a true guard', or(['no', 'yes']), false],
    ['an alternative with an unknown guard', or(['no', 'byField']), false],
    ['a negated alternative with a true guard', not(or(['byField', 'yes'])), true],
    ['a nested conjunction with a false guard', or([and(['byField', 'no'])]), true],
  ])('follow from %s', (_, guard, isOut) => {
    expect(isRuledOut(guard)).toBe(isOut);
  });

  it.each([
    ['fundingChanged', {}, true],
    ['fundingChanged', { splices: [{}] }, false],
    ['fundingChanged', { unlockedSplice: {} }, false],
    ['fundingChanged', { openingAttempts: [] }, false],
    ['fundingChanged', { otherOpenings: [{}] }, false],
    ['open_channel', {}, false],
    ['open_channel', { isOpener: true }, true],
    ['open_channel', { openingAttempts: [] }, true],
    ['open_channel2', {}, true],
    ['open_channel2', { openingAttempts: [] }, false],
    ['open_channel2', { openingAttempts: [], isOpener: true }, true],
  ])('follow from what %s needs: %j', (type, data, isOut) => {
    expect(isRuledOut('yes', data, type)).toBe(isOut);
  });
});
