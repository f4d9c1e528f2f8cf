// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { describe, expect, it } from 'vitest';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { peerInputFault, termsFault, transactionFault } from '../../../../machines/channel/splice/confirmable.ts';
import { hasViableSplice, noteRivalDepth } from '../../../../machines/channel/splice/double-spends.ts';
import { beforeLastSplice, hasDeferredLock, onSplice } from '../../../../machines/channel/splice/funding-views.ts';
import { receiveLock } from '../../../../machines/channel/splice/locking.ts';
import { breaksPeerReserve, receivableMsat } from '../../../../machines/channel/splice/peer-reserve.ts';
import {
  fundingRecords,
  namesUnknownSplice,
  nextFundingViolation,
  reestablishingGuards,
} from '../../../../machines/channel/splice/reestablishing.ts';
import {
  proposalFault,
  requestFault,
  spliceRules,
  withdrawableSat,
} from '../../../../machines/channel/splice/rules.ts';
import { addHtlc, FUNDING_TXID, preimageOf } from '../../../harness/channel/pair.ts';
import {
  askToSplice,
  complaintsOf,
  hear,
  seeSplice,
  SPLICING,
  splicingPair,
  talk,
  talkAgain,
  tamper,
  typesIn,
} from '../../../harness/channel/splices.ts';
import { fulfil } from '../../../harness/channel/states.ts';

const idOf = (byte) => new Uint8Array(32).fill(byte);
const contextOf = (party) => party.actor.getSnapshot().context;
const withData = (context, change, policy = defaultPolicy) => ({
  ...context,
  data: { ...context.data, ...change },
  environment: { policy },
});
/** Alice has 700,000 sat and Bob 300,000. In `pending` she splices in 100,000 sat at 1,000 sat/kw. */
const open = splicingPair();
const pending = open.clone();
askToSplice(pending.alice, 100_000n);
talk(pending);
const [splice] = pending.bob.data.splices;
const withSplice = (fields, change = {}) =>
  withData(contextOf(pending.bob), { splices: [{ ...splice, ...fields }], ...change });

describe('the request for a splice', () => {
  const request = (context, amountSat, feeratePerKw = 2_000) =>
    requestFault(context, { contribution: { amountSat, outputs: [] }, feeratePerKw }) ?? 'fine';
  const bob = (change) => withData(contextOf(open.bob), change);
  const large = { features: [...SPLICING, 'option_support_large_channel'] };
  const generous = { ...defaultPolicy, maxFundingSatoshis: 2n ** 25n };

  it.each([
    ['without option_splice', bob({ features: ['option_quiesce'] }), 1n, 'does not offer'],
    ['without option_quiesce', bob({ features: ['option_splice'] }), 1n, 'does not offer'],
    ['on a zero-conf channel', bob({ isZeroConf: true }), 1n, 'fine'],
    ['before the funding confirms', bob({ confirmation: undefined }), 1n, 'not confirmed yet'],
    ['up to the largest ordinary channel', withData(contextOf(open.bob), {}, generous), 15_777_215n, 'fine'],
    ['beyond it', withData(contextOf(open.bob), {}, generous), 15_777_216n, 'at most 16777215'],
    [
      'beyond it with option_support_large_channel',
      withData(contextOf(open.bob), large, generous),
      15_777_216n,
      'fine',
    ],
    ['down to the agreed reserve', bob(), -290_000n, 'fine'],
    ['below it', bob(), -290_001n, 'expected this node to keep at least 10000000'],
    ['that adds to a balance below the reserve', bob({ toLocalMsat: 0n }), 0n, 'fine'],
    ['as RBF on a zero-conf channel', withSplice({}, { isZeroConf: true }), 1n, 'cannot be replaced'],
    ['as RBF after a confirmation', withSplice({ confirmation: {} }), 1n, 'pending splice is already confirmed'],
    ['as RBF after our lock', withSplice({ isLockedLocally: true }), 1n, 'pending splice is already confirmed'],
    ["as RBF after the peer's lock", withSplice({ isLockedRemotely: true }), 1n, 'pending splice is already confirmed'],
    ["as RBF without the peer's signatures", withSplice({ remoteSignatures: undefined }), 1n, 'reconnect first'],
    ['as the tenth RBF attempt', withSplice({}, { splices: Array(10).fill(splice) }), 1n, 'fine'],
    ['as the eleventh', withSplice({}, { splices: Array(11).fill(splice) }), 1n, 'at most 10 times'],
  ])('is judged %s', (_, context, amountSat, verdict) => {
    expect(request(context, amountSat)).toContain(verdict);
  });

  it('needs the minimum feerate', () => {
    expect([request(bob(), 1n, 253), request(bob(), 1n, 252)]).toEqual([
      'fine',
      expect.stringContaining('at least 253'),
    ]);
  });

  it('leaves the opener the fee at twice the feerate with one more HTLC, and the anchors', () => {
    expect(withdrawableSat(contextOf(open.alice))).toBe(700_000n - 10_000n - 2n * (1_124n + 172n) - 660n);
    expect([bob(), bob({ toLocalMsat: 0n })].map(withdrawableSat)).toEqual([290_000n, 0n]);
  });

  const init = { type: 'splice_init', fundingContributionSatoshis: 0n, fundingFeeratePerkw: 1_000, locktime: 0 };
  const rbf = { type: 'tx_init_rbf', feerate: 2_000, locktime: 0 };
  it.each([
    [bob(), { ...init, fundingContributionSatoshis: -700_000n }, undefined],
    [bob(), { ...init, fundingContributionSatoshis: -700_001n }, 'splice_unaffordable'],
    [bob({ isZeroConf: true }), init, undefined],
    [withSplice({}, { isZeroConf: true }), rbf, 'splice_zero_conf'],
    [withSplice({}, { splices: [splice, { ...splice, isLockedRemotely: true }] }), rbf, 'splice_locked'],
    [bob({ openingAttempts: [] }), init, 'splice_out_of_order'],
  ])("is held to BOLT 2 if it is the peer's (%#)", (context, message, code) => {
    expect(spliceRules[message.type](context, message)?.code).toBe(code);
  });

  it('is declined with a time as its locktime, or while ours waits', () => {
    expect(proposalFault(bob(), { ...init, locktime: 499_999_999 })).toBeUndefined();
    expect(proposalFault(bob(), { ...init, locktime: 500_000_000 })).toContain('block height');
    expect(proposalFault(bob({ spliceRequest: {} }), init)).toContain('at once');
  });

  it('is declined by tx_abort, and otherwise acknowledged', () => {
    const answerAt = (feeratePerKw) => {
      const pair = open.clone();
      askToSplice(pair.alice, 100_000n);
      talk(pair, 'alice splice_init');
      tamper(pair.alice, { fundingFeeratePerkw: feeratePerKw });
      pair.deliverOne(pair.alice);
      return typesIn(pair.bob);
    };
    expect([answerAt(252), answerAt(253)]).toEqual([['tx_abort'], ['splice_ack']]);
  });
});

describe("the peer's part of a splice", () => {
  const [P2WPKH, P2WSH, P2TR] = [
    [0, 20],
    [0, 32],
    [0x51, 32],
  ].map(([version, length]) => Uint8Array.of(version, length, ...new Uint8Array(length)));
  const input = (serialId, script = P2WPKH, sequence = 0) => ({ serialId, script, sequence });
  const theirs = (inputs, outputs = []) => ({ isInitiator: false, sharedInput: {}, inputs, outputs });
  const ours = (inputs, outputs) => ({ ...theirs(inputs, outputs), isInitiator: true });
  const many = (length, script) => Array(length).fill(input(0n, script));

  it.each([
    ['nothing in our splice', ours([input(0n)], [input(2n)]), 'fine'],
    ['an input in our splice', ours([input(1n)], []), 'no input and no output'],
    ['an input and an output in our splice', ours([input(1n)], [input(3n)]), 'no input and no output'],
    ['an input in our dual funding', { ...ours([input(1n)], []), sharedInput: undefined }, 'fine'],
    [
      '30,000 weight units',
      theirs([...many(1, P2WSH), ...many(106, P2TR)], [...many(5), input(0n, new Uint8Array(21))]),
      'fine',
    ],
    ['30,004 weight units', theirs([...many(1, P2WSH), ...many(106, P2TR)], many(6)), 'a splice of at most 7500 vB'],
    ['a relative lock of one block', theirs([input(0n, P2WPKH, 1)]), 'fine'],
    ['a relative lock of two blocks', theirs([input(0n, P2WPKH, 2)]), 'no relative lock'],
    ['a disabled relative lock', theirs([input(0n, P2WPKH, 0x8000_0002)]), 'fine'],
  ])('is judged with %s', (_, built, verdict) => {
    expect(transactionFault(built) ?? 'fine').toContain(verdict);
  });

  it.each([
    [106, 500, 2_003, 'fine'],
    [107, 500, 2_003, 'at most block 106'],
    [0, 499, 2_003, 'at least 500 sat/kw'],
    [0, 299, undefined, 'offer 2 sat/vB'],
  ])(
    'may lock for six blocks, and pay a quarter of the estimate (%#)',
    (locktime, feeratePerKw, estimatePerKw, verdict) => {
      expect(
        termsFault({ locktime, feeratePerKw }, { blockHeight: 100, floorFeeratePerKw: 300, estimatePerKw }) ?? 'fine',
      ).toContain(verdict);
    },
  );

  it('spends only confirmed UTXOs, and mature ones of a coinbase', () => {
    const outputs = [
      undefined,
      { confirmations: 0 },
      { confirmations: 1 },
      { confirmations: 99, isCoinbase: true },
      { confirmations: 100, isCoinbase: true },
    ];
    expect(
      outputs.map((output) => peerInputFault({ txid: new Uint8Array(32), outputIndex: 0 }, output) === undefined),
    ).toEqual([false, false, true, false, true]);
  });
});

describe("the peer's reserve after a splice", () => {
  // Bob demands 1,000 sat since the opening, and 1 % of the capacity is 10,000 sat. Alice has 12,000 sat.
  const pair = open.clone();
  for (const seed of [1, 2, 3]) addHtlc(pair.alice, 1_000_000n, seed);
  addHtlc(pair.bob, 1_000_000n, 4);
  pair.settle();
  const spliced = { ...pair.bob.data, toRemoteMsat: 12_000_000n, formerFundings: [{ localReserveSatoshis: 1_000n }] };
  const failed = { type: 'removeHtlc', id: 0n, removal: { kind: 'failed', reason: new Uint8Array(256) } };
  const breaking = (data, { bob } = pair) =>
    [0n, 1n, 2n].filter((id) => breaksPeerReserve(data, contextOf(bob).htlcs, { id }, defaultPolicy));

  it('fails only the HTLCs that come after it is reached', () => {
    expect(breaking(spliced)).toEqual([2n]);
    expect(breaking({ ...spliced, toRemoteMsat: 11_999_999n })).toEqual([1n, 2n]);
    expect(breaking({ ...spliced, toRemoteMsat: 13_000_000n })).toEqual([]);
    expect(breaking({ ...spliced, formerFundings: undefined })).toEqual([]);
  });

  it.each([
    ['failed', failed, []],
    ['fulfilled', fulfil(0n), [2n]],
  ])('counts an earlier HTLC that is %s', (_, removal, ids) => {
    const copy = pair.clone();
    copy.bob.send(removal);
    expect(breaking(spliced, copy)).toEqual(ids);
  });

  it('counts what the peer has earned by a preimage', () => {
    const copy = pair.clone();
    copy.alice.send({ ...fulfil(0n), removal: { kind: 'fulfilled', paymentPreimage: preimageOf(4) } });
    copy.deliverOne(copy.alice);
    expect(breaking(spliced, copy)).toEqual([]);
  });

  it('bounds what the channel can receive', () => {
    const { data, htlcs } = contextOf(open.alice);
    const receivable = (toRemoteMsat, localReserveSatoshis) =>
      receivableMsat({ ...data, toRemoteMsat, formerFundings: [{ localReserveSatoshis }] }, htlcs, defaultPolicy);
    expect([receivable(30_000_000n, 1_000n), receivable(30_000_000n, 25_000n), receivable(1n, 1_000n)]).toEqual([
      20_000_000n,
      5_000_000n,
      0n,
    ]);
  });
});

describe('the channel_reestablish of a spliced channel', () => {
  const unsigned = { remoteSignatures: undefined };
  const next = (retransmitFlags, nextFundingTxid = splice.funding.txid) => ({
    nextFunding: { nextFundingTxid, retransmitFlags },
  });

  it.each([
    ['a private channel', {}, {}, [undefined, 0]],
    ['a public channel that lacks the signatures', {}, { announce: true }, [undefined, 1]],
    ['a public channel that has them', {}, { announce: true, remoteAnnouncement: {} }, [undefined, 0]],
    [
      'a locked splice that lacks them',
      { isLockedLocally: true },
      { announce: true, remoteAnnouncement: {} },
      [undefined, 1],
    ],
    ['a splice without tx_signatures', unsigned, {}, [0, 0]],
    ['a splice without commitment_signed', { ...unsigned, localSignatures: undefined }, {}, [1, 0]],
    ['a confirmed splice without tx_signatures', { ...unsigned, confirmation: {} }, {}, [undefined, 0]],
    ['a channel that is not ready', {}, { localReady: false }, [undefined, undefined]],
    ['a peer without splicing', {}, { splices: undefined, features: [] }, [undefined, undefined]],
    ['a restored channel', unsigned, { isRecovered: true }, [undefined, undefined]],
  ])('asks for what is missing of %s', (_, fields, change, flags) => {
    const { nextFunding, myCurrentFundingLocked } = fundingRecords(withSplice(fields, change).data);
    expect([nextFunding?.retransmitFlags, myCurrentFundingLocked?.retransmitFlags]).toEqual(flags);
  });

  it('fails the channel only if both sides sign different transactions', () => {
    const cases = [
      [unsigned, next(0)],
      [unsigned, {}],
      [{}, next(0, idOf(9))],
      [unsigned, next(0, idOf(9))],
    ];
    expect(cases.map(([fields, message]) => nextFundingViolation(withSplice(fields).data, message)?.answer)).toEqual([
      undefined,
      undefined,
      undefined,
      'error',
    ]);
  });

  it.each([
    [{}, idOf(9), true],
    [{}, splice.funding.txid, false],
    [{}, FUNDING_TXID, false],
    [{ funding: undefined }, idOf(9), false],
    [{ splices: undefined, features: [] }, idOf(9), false],
    [{ splices: undefined, features: [], dualFunding: {} }, idOf(9), true],
  ])('is answered by tx_abort only for an unknown attempt (%#)', (change, txid, isUnknown) => {
    expect(namesUnknownSplice(withSplice({}, change).data, next(0, txid))).toBe(isUnknown);
  });

  it('gets announcement_signatures only if it asks for those of the present funding output', () => {
    const asks = (retransmitFlags, myCurrentFundingLockedTxid, change) =>
      reestablishingGuards.asksForAnnouncement({
        context: withSplice({}, change),
        event: { type: 'channel_reestablish', myCurrentFundingLocked: { retransmitFlags, myCurrentFundingLockedTxid } },
      });
    expect([
      asks(1, FUNDING_TXID),
      asks(0, FUNDING_TXID),
      asks(1, idOf(9)),
      asks(1, FUNDING_TXID, { splices: undefined, features: [] }),
    ]).toEqual([true, false, false, false]);
  });
});

describe('the lock of a splice', () => {
  const { txid } = splice.funding;
  const locksOf = ({ data }) =>
    data?.splices
      .map(({ isLockedRemotely, isLockDeferred }) =>
        isLockedRemotely ? 'locked' : isLockDeferred ? 'deferred' : 'none',
      )
      .join();
  const ownLock = (depth) => ({ isLockedLocally: true, confirmation: { depth } });

  it.each([
    [{}, 'locked'],
    [ownLock(3), 'locked'],
    [ownLock(2), 'deferred'],
    [{ isLockedRemotely: true }, undefined],
    [{ isLockDeferred: true }, undefined],
  ])('by the peer waits while ours has lost its depth: %j', (fields, locks) => {
    expect(locksOf(receiveLock(withSplice(fields), txid))).toBe(locks);
  });

  it('is for one attempt at a time', () => {
    const other = { ...splice, funding: { txid: idOf(9) }, isLockedRemotely: true };
    expect(locksOf(receiveLock(withSplice({}, { splices: [other, splice] }), txid))).toBe('none,locked');
    expect(locksOf(receiveLock(withSplice({}, { splices: [other, { ...splice, ...ownLock(0) }] }), txid))).toBe(
      'none,deferred',
    );
  });

  it('completes the splice once a deferred lock has its depth again', () => {
    const { bob } = pending.clone();
    seeSplice(bob, 3);
    seeSplice(bob, 0);
    hear(bob, { type: 'splice_locked', spliceTxid: txid });
    seeSplice(bob, 2);
    expect([bob.state('funding'), hasDeferredLock(bob.data)]).toEqual(['pending', true]);
    seeSplice(bob, 3);
    expect([bob.state('funding'), bob.data.fundingSatoshis, bob.data.saidAnnouncement]).toEqual([
      'single',
      1_100_000n,
      false,
    ]);
  });

  it.each([
    ['a shallow double spend', {}, 2, 200, { blockHeight: 200, isDeep: false }],
    ['a deep double spend', { rival: { blockHeight: 200 } }, 3, 200, { blockHeight: 200, isDeep: true }],
    ['a reorg of the double spend', { rival: { blockHeight: 200 } }, 0, 200, undefined],
  ])('stays possible or not after %s', (_, fields, depth, blockHeight, rival) => {
    const { data } = noteRivalDepth(withSplice(fields), { txid, depth, blockHeight });
    expect([data.splices[0].rival, hasViableSplice(data)]).toEqual([rival, depth < 3]);
  });

  it('goes by the first double spend, and by any attempt that has none', () => {
    expect(noteRivalDepth(withSplice({ rival: { blockHeight: 200 } }), { txid, depth: 9, blockHeight: 201 })).toEqual(
      {},
    );
    expect(noteRivalDepth(withSplice({}), { txid: idOf(9), depth: 9, blockHeight: 201 })).toEqual({});
    expect(hasViableSplice({ splices: [{ rival: { isDeep: true } }, {}] })).toBe(true);
  });

  it('is undone to the satoshi', () => {
    const { data } = contextOf(pending.alice);
    const both = { ...data.splices[0], remoteContributionSat: -7n };
    expect(onSplice(data, both)).toMatchObject({ fundingSatoshis: 1_099_993n, toRemoteMsat: 299_993_000n });
    expect(beforeLastSplice(onSplice(data, both))).toMatchObject({
      toLocalMsat: 700_000_000n,
      toRemoteMsat: 300_000_000n,
      formerFundings: undefined,
    });
  });
});

describe('an attempt that ends unsigned', () => {
  const disconnect = (pair) => pair.disconnect();
  const giveUp = ({ alice }) => alice.send({ type: 'abortSplice', reason: 'the owner gave up' });
  const peerAborts = ({ alice }) => hear(alice, { type: 'tx_abort', data: Uint8Array.of(0x78) });
  const forceClose = ({ alice }) => alice.send({ type: 'forceClose' });

  it.each([
    ['bob splice_ack', disconnect, 'the connection to the peer ended', []],
    ['bob splice_ack', forceClose, 'the channel is being closed', ['error']],
    ['bob splice_ack', peerAborts, 'the peer declined: “x”', ['tx_abort']],
    ['bob tx_complete', giveUp, 'the owner gave up', ['tx_abort']],
    ['bob commitment_signed', giveUp, 'the owner gave up', ['tx_abort']],
    ['bob commitment_signed', (pair) => (disconnect(pair), giveUp(pair)), 'the owner gave up', []],
    ['bob commitment_signed', peerAborts, 'the peer declined: “x”', ['tx_abort']],
    ['bob tx_signatures', forceClose, 'the channel is being closed', ['error']],
  ])('before %s tells the owner why, and ends the quiescence (%#)', (until, end, reason, said) => {
    const pair = open.clone();
    const { alice } = pair;
    askToSplice(alice, 100_000n);
    talk(pair, until);
    end(pair);
    expect([alice.told('spliceFailed').map((effect) => effect.reason), typesIn(alice)]).toEqual([[reason], said]);
    if (alice.state('funding') === 'aborting') peerAborts(pair);
    expect([alice.state('funding'), alice.state('quiescence'), alice.data.splices, alice.data.spliceRequest]).toEqual([
      'single',
      'active',
      undefined,
      undefined,
    ]);
  });

  it('echoes a stray tx_abort once on each connection', () => {
    const pair = open.clone();
    const echoes = () => (peerAborts(pair), peerAborts(pair), complaintsOf(pair.alice).length);
    expect(echoes()).toBe(1);
    talkAgain(pair);
    expect(echoes()).toBe(2);
  });
});

describe('a signed splice', () => {
  it.each([
    ['a restart', (bob) => bob.restart(), 1],
    ['a reorg', (bob) => (seeSplice(bob, 1), seeSplice(bob, 0)), 1],
    ['a restart when it is confirmed', (bob) => (seeSplice(bob, 1), bob.restart()), 0],
    ['a restart after a force close', (bob) => (bob.send({ type: 'forceClose' }), bob.restart()), 0],
  ])('is broadcast again or not after %s', (_, act, count) => {
    const { bob } = pending.clone();
    act(bob);
    expect(bob.told('broadcastSplice')).toHaveLength(1 + count);
  });
});
