// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { answersTo, inboundIdOf, ownIdOf, uniqueIdsOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { isBetween, isIn, overlapOf } from '../../../../machines/channel/closing/fee-range.ts';
import { closingRules } from '../../../../machines/channel/closing/fees.ts';
import { mayChangeClosingFeerate } from '../../../../machines/channel/closing/rules.ts';
import { awaitedAnswers } from '../../../../machines/channel/connection/awaited-answers.ts';
import { amountsFault, conflictFault } from '../../../../machines/channel/dual-funding/faults.ts';
import {
  isLargeEnough,
  isLostAttempt,
  mayFindFunding,
  switchToFoundFunding,
} from '../../../../machines/channel/dual-funding/lost-attempts.ts';
import { switchToOtherOpening } from '../../../../machines/channel/dual-funding/other-openings.ts';
import { failureOf, isForgotten } from '../../../../machines/channel/failures.ts';
import { brokenInvariant } from '../../../../machines/channel/invariants.ts';
import { awaitsCommitment, dependsOnPeer, hasLostRace, isOwnRevoked } from '../../../../machines/channel/lifecycle.ts';
import { variedType } from '../../../../machines/channel/opening/channel-type.ts';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { deadlineFailure, deadlineHeight } from '../../../../machines/channel/resolution/deadlines.ts';
import {
  forgetFoundSplice,
  noteFoundSplice,
  onSpentFunding,
  peerKeyIn,
  candidateFundingOutputs,
  ruleOutOutput,
  rulesOutSplice,
} from '../../../../machines/channel/resolution/found-splices.ts';
import { lossOf } from '../../../../machines/channel/resolution/lost-htlcs.ts';
import { outputsToFollow } from '../../../../machines/channel/resolution/spending.ts';
import { termsAt } from '../../../../machines/channel/simple-close/closes.ts';
import { lacksClosingSig } from '../../../../machines/channel/simple-close/rules.ts';
import {
  exposureViolation,
  feeShareViolation,
  highestFeerate,
  highestProposal,
  nextEstimate,
  withEstimate,
} from '../../../../machines/channel/updates/fee-exposure.ts';
import { fundingScript } from '../../../../machines/commitment/scripts.ts';
import { forwardViolation } from '../../../../machines/forwarding/invariants.ts';
import { printable, type PeerText } from '../../../../protocols/wire/peer-text.ts';
/** The functions here read only a few fields of a channel, so each row has no others. */
import { ChannelPair, preimageOf } from '../../../harness/channel/pair.ts';
import { ELSEWHERE, splicingPair } from '../../../harness/channel/splices.ts';

const idOf = (byte) => new Uint8Array(32).fill(byte);
const tableOf = (...rows) => ({
  size: rows.length,
  rows: () => rows,
  get: (direction, id) => rows.find(({ details }) => details.direction === direction && details.id === id),
});
const fulfilled = { kind: 'fulfilled', paymentPreimage: preimageOf(1) };
const htlcOf = (direction, state, more = {}, details = {}) => ({
  state,
  details: { direction, id: 0n, amountMsat: 354_000n, cltvExpiry: 500, ...details },
  ...more,
});

describe("a channel's invariants", () => {
  const data = {
    fundingSatoshis: 10n,
    toLocalMsat: 4_000n,
    toRemoteMsat: 6_000n,
    funding: {},
    localSignatures: {},
    localCommitmentNumber: 5,
    remoteCommitmentNumber: 5,
    remoteRevocations: 5,
  };
  const paid = { toLocalMsat: 4_001n, toRemoteMsat: 5_999n };
  const next = { localCommitmentNumber: 6, localSignatures: {} };
  const unsigned = { localSignatures: undefined };
  const htlcs = { ...tableOf(htlcOf('offered')), settledMsat: 7n };

  it.each([
    ['money from nowhere', {}, { toRemoteMsat: 6_001n }, 7n, 'not the capacity'],
    [
      'first balances below the capacity',
      { ...unsigned, toRemoteMsat: 0n },
      { toRemoteMsat: 0n },
      7n,
      'not the capacity',
    ],
    ['first balances', { ...unsigned, toLocalMsat: 0n }, {}, 7n, 'kept'],
    ['any balance before the first signature', {}, { ...unsigned, toLocalMsat: 0n }, 7n, 'kept'],
    ['any balance after data loss', {}, { isRecovered: true, toLocalMsat: 0n }, 7n, 'kept'],
    ['a stored state that was wrong before', { toLocalMsat: 0n }, { toLocalMsat: 0n }, 7n, 'kept'],
    ['a payment by a settled HTLC', {}, paid, 6n, 'kept'],
    ['a payment without one', {}, paid, 7n, 'our balance changed by 1'],
    ['new balances on a new funding output', {}, { ...paid, funding: {} }, 7n, 'kept'],
    ['a falling number', {}, { remoteRevocations: 4 }, 7n, 'fell from 5 to 4'],
    ['the next commitment', {}, next, 7n, 'kept'],
    ['a skipped commitment', {}, { ...next, localCommitmentNumber: 7 }, 7n, "without the peer's signatures"],
    ['a revocation without new signatures', {}, { localCommitmentNumber: 6 }, 7n, "without the peer's signatures"],
    ['a revocation after a force close', { failure: { code: 'force_close' } }, next, 7n, 'after its broadcast'],
  ])('judge %s', (_, before, after, settledMsat, verdict) => {
    expect(
      brokenInvariant({ data: { ...data, ...before }, settledMsat }, { data: { ...data, ...after }, htlcs }, []) ??
        'kept',
    ).toContain(verdict);
  });

  it.each([
    ['htlcFailed', undefined, 0n, true],
    ['htlcFailed', undefined, 1n, false],
    ['htlcReturned', 'temporary_channel_failure', 0n, true],
    ['htlcReturned', 'permanent_channel_failure', 0n, false],
    ['htlcFulfilled', 'temporary_channel_failure', 0n, false],
  ])('let %s (%s) report only an HTLC that has left the channel (%#)', (type, code, id, isBroken) => {
    expect(
      brokenInvariant({ data, settledMsat: 7n }, { data, htlcs }, [{ effect: { type, code, htlc: { id } } }]) !==
        undefined,
    ).toBe(isBroken);
  });
});

describe("a forward's incoming HTLC", () => {
  const output = (state, more) => ({ data: { outputs: [{ state, htlc: { direction: 'offered', id: 0n, ...more } }] } });

  it.each([
    ['the outgoing one is pending', {}, {}, 499, false],
    ['its channel is closing, four blocks before the expiry', {}, { lifecycle: 'failed' }, 496, false],
    ['its channel is closing, three blocks before the expiry', {}, { lifecycle: 'failed' }, 497, true],
    ['the preimage is known', { paymentPreimage: preimageOf(1) }, undefined, 400, false],
    ['nothing was offered', { outgoing: {} }, {}, 400, true],
    ['the outgoing one is gone', { outgoing: { id: 1n } }, {}, 400, true],
    ['its channel is gone', {}, undefined, 400, true],
    ['its channel is abandoned', {}, { lifecycle: 'abandoned' }, 400, true],
    ['its timeout is buried', {}, output('claimBuried'), 400, true],
    ['its timeout is shallow', {}, output('claimed'), 400, false],
    ['another HTLC is resolved', {}, output('resolved', { id: 1n }), 400, false],
    ['a received HTLC of that id is resolved', {}, output('resolved', { direction: 'received' }), 400, false],
  ])('is failed or not while %s', (_, circuit, change, height, mayFail) => {
    const channel = change && {
      lifecycle: 'normal',
      data: { outputs: [] },
      htlcs: tableOf(htlcOf('offered')),
      ...change,
    };
    expect(
      forwardViolation({ incoming: { cltvExpiry: 500 }, outgoing: { id: 0n }, ...circuit }, channel, height) ===
        undefined,
    ).toBe(mayFail);
  });
});

describe('the force close for an HTLC that expires at 500', () => {
  const held = (id, kind) => ({
    heldRemovals: [
      { id: 9n, removal: { kind: 'failed' } },
      { id, removal: { kind } },
    ],
  });
  const [offered, received] = [
    htlcOf('offered', 'SENT_ADD_ACK_REVOCATION'),
    htlcOf('received', 'RCVD_ADD_ACK_REVOCATION'),
  ];
  const claimed = (amountMsat) => htlcOf('received', 'SENT_REMOVE_HTLC', { removal: fulfilled }, { amountMsat });

  it.each([
    ['two blocks later if we offered it', offered, {}, 502],
    ['never if we have not signed it', { ...offered, state: 'SENT_ADD_HTLC' }, {}, undefined],
    ['never if the peer gave the preimage', { ...offered, removal: fulfilled }, {}, undefined],
    ['18 blocks earlier if we fulfilled it', claimed(354_000n), {}, 482],
    ['never if that has no output', claimed(353_999n), {}, undefined],
    [
      'never if our commitment no longer has it',
      { ...claimed(354_000n), state: 'RCVD_REMOVE_ACK_REVOCATION' },
      {},
      undefined,
    ],
    ['never if we failed it', { ...claimed(354_000n), removal: { kind: 'failed' } }, {}, undefined],
    ['18 blocks earlier if quiescence holds its preimage', received, held(0n, 'fulfilled'), 482],
    ["never for another HTLC's preimage", received, held(1n, 'fulfilled'), undefined],
    ['never for a held failure', received, held(0n, 'failed'), undefined],
  ])('comes %s', (_, htlc, data, height) => {
    const channel = { data: { local: { dustLimitSatoshis: 354n }, ...data }, htlcs: tableOf(htlc) };
    expect(deadlineHeight(channel)).toBe(height);
    expect(deadlineFailure(channel, (height ?? 1_000) - 1)).toBeUndefined();
  });

  it('comes with the earliest of several', () => {
    const htlcs = tableOf(...[600, 500, 700].map((cltvExpiry) => htlcOf('offered', offered.state, {}, { cltvExpiry })));
    expect(deadlineHeight({ data: {}, htlcs })).toBe(502);
  });
});

describe('a received HTLC of a failed channel', () => {
  const onChain = (kind, ending = {}, htlc = {}) => ({
    ending,
    fundingSpend: {},
    outputs: [{ kind, htlc: { direction: 'received', id: 0n, ...htlc } }],
  });

  it.each([
    [{ failure: undefined }, 1n, undefined],
    [{}, 545_999n, 'unconfirmed'],
    [{}, 546_000n, undefined],
    [{ failure: { code: 'fallen_behind' } }, 546_000n, 'unconfirmed'],
    [onChain('no_output'), 1n, 'confirmed'],
    [{ ...onChain('no_output'), fundingSpend: undefined }, 1n, 'unconfirmed'],
    [onChain('htlc'), 1n, undefined],
    [onChain('no_output', { perCommitmentSecret: idOf(1) }), 1n, undefined],
    [onChain('no_output', {}, { id: 1n }), 1n, undefined],
    [onChain('no_output', {}, { direction: 'offered' }), 1n, undefined],
  ])('is lost if it has no output, unless the commitment is revoked (%#)', (change, amountMsat, loss) => {
    const data = { failure: {}, local: { dustLimitSatoshis: 354n }, remote: { dustLimitSatoshis: 546n }, ...change };
    expect(lossOf({ data, htlcs: tableOf(htlcOf('received', '', {}, { amountMsat })) }, 0n)).toBe(loss);
  });
});

describe('the short channel ids', () => {
  const data = { shortChannelId: 1n, localAlias: 2n, confirmation: {}, formerFundings: [{ shortChannelId: 3n }] };

  it.each([
    ['a confirmed channel', {}, [1n, 2n, 3n]],
    ['an ordinary channel after a reorg', { confirmation: undefined }, [1n, 2n, 3n]],
    ['a confirmed zero-conf channel', { isZeroConf: true }, [1n, 2n, 3n]],
    ['a zero-conf channel after a reorg', { isZeroConf: true, confirmation: undefined }, [2n]],
    ['a channel with option_scid_alias', variedType(['option_scid_alias']), [2n]],
  ])('name %s', (_, change, ids) => {
    const channel = { ...data, ...change };
    expect([1n, 2n, 3n, 4n].filter((id) => answersTo(channel, id))).toEqual(ids);
    expect(ownIdOf(channel)).toBe(ids[0]);
  });

  it("give payers the peer's alias until the channel is announced", () => {
    const idAt = (announcement) => inboundIdOf({ data: { ...data, remoteAlias: 4n }, value: { announcement } });
    expect([idAt('shallow'), idAt('announced'), uniqueIdsOf({ localAlias: 2n, remoteAlias: 4n })]).toEqual([
      4n,
      1n,
      [2n],
    ]);
  });
});

describe('the close of a channel', () => {
  const zeroFee = variedType([], 'zero_fee');

  it.each([
    ['failed', {}, true],
    ['normal', {}, false],
    [{ closing: 'mutual' }, {}, false],
    [{ closing: { simple: 'ready' } }, {}, false],
    [{ closing: 'local' }, {}, true],
    [{ closing: { remote: 'next' } }, {}, true],
    [{ closing: 'revoked' }, {}, false],
    [{ closing: 'revoked' }, zeroFee, true],
    [{ closing: 'ahead' }, zeroFee, false],
    ['failed', { confirmation: undefined }, false],
    ['failed', { fundingSpend: {} }, false],
    ['failed', { foundSplices: [] }, false],
    ['failed', { localSignatures: undefined }, false],
  ])('waits for our commitment or not in %j (%#)', (lifecycle, change, awaits) => {
    expect(
      awaitsCommitment({ value: { lifecycle }, data: { confirmation: {}, localSignatures: {}, ...change } }, false),
    ).toBe(awaits);
  });

  const raced = {
    failure: { code: 'force_close', by: 'local' },
    localSignatures: {},
    fundingSpend: {},
    ending: { owner: 'remote' },
  };
  const revoked = { ending: { perCommitmentSecret: idOf(1) }, outputs: [{ kind: 'anchor' }, { kind: 'no_output' }] };
  it.each([
    [
      "has lost the race to the peer's valid commitment",
      hasLostRace,
      raced,
      [
        { failure: undefined },
        { failure: { code: 'funding_spent', by: 'local' } },
        { failure: { by: 'remote' } },
        { localSignatures: undefined },
        { fundingSpend: undefined },
        { ending: { owner: 'local' } },
        { ending: { owner: 'remote', ...revoked.ending } },
      ],
    ],
    [
      'is our own revoked commitment',
      isOwnRevoked,
      revoked,
      [{ ending: {} }, { outputs: [{ kind: 'anchor' }, { kind: 'to_remote' }] }],
    ],
    [
      'depends on the peer',
      dependsOnPeer,
      { otherOpenings: [] },
      [{ otherOpenings: undefined }, { localSignatures: {} }, { fundingSpend: {} }],
    ],
    [
      "lacks the peer's closing_sig",
      lacksClosingSig,
      { simpleClose: { pays: true } },
      [{ simpleClose: {} }, { simpleClose: { pays: true, signed: [] } }, { agreedClosing: {} }, { failure: {} }],
    ],
    [
      "leaves nothing of the peer's dual funding",
      isForgotten,
      { openingAttempts: [] },
      [
        { openingAttempts: undefined },
        { isOpener: true },
        { dualFunding: { localContributionSat: 1n } },
        { shortChannelId: 1n },
      ],
    ],
  ])('%s only under all conditions', (_, holds, data, changes) => {
    expect(holds(data)).toBe(true);
    expect(changes.filter((change) => holds({ ...data, ...change }))).toEqual([]);
  });

  it.each([
    ['outdated', 'fallen_behind', 'local'],
    ['tx_abort', 'peer_error', 'remote'],
    ['fundingUnavailable', 'funding_unavailable', 'local'],
    ['answerOverdue', 'answer_overdue', 'remote'],
    ['openingTimedOut', 'opening_timed_out', 'local'],
    ['fundingDepth', 'wrong_funding', 'local'],
    ['fundingSpent', 'wrong_funding', 'local'],
    ['placeNeeded', 'place_needed', 'local'],
    ['fundingTimedOut', 'funding_timed_out', 'local'],
    ['fundingDoubleSpent', 'funding_double_spent', 'local'],
    ['disconnected', 'connection_lost', 'remote'],
  ])('after %s has the code %s', (type, code, by) => {
    expect(failureOf({ type, data: new Uint8Array() })).toMatchObject({ code, by });
  });

  it('explains itself to the peer in at most 1,000 bytes of ASCII', () => {
    expect(Buffer.from(printable('é'.repeat(1_001) as PeerText)).toString()).toBe('?'.repeat(1_000));
  });
});

describe('the answers that a channel waits for', () => {
  const idle = { connection: 'online', lifecycle: 'normal', remoteCommitment: 'current', localCommitment: 'current' };
  const data = { isOpener: true, remoteRevocations: 3, localCommitmentNumber: 4 };
  const ready = { lifecycle: { signingClose: 'ready' } };

  it.each([
    [{}, {}, {}],
    [{ connection: 'reestablishing' }, {}, { channel_reestablish: 0 }],
    [{ connection: 'offline', funding: 'aborting' }, {}, {}],
    [{ funding: 'aborting' }, {}, { tx_abort: 0 }],
    [{ remoteCommitment: {} }, {}, { revoke_and_ack: 3 }],
    [{ remoteCommitment: {}, lifecycle: 'failed' }, {}, {}],
    [{ localCommitment: 'awaited' }, {}, { commitment_signed: 4 }],
    [{ lifecycle: { shuttingDown: 'sent' } }, {}, { shutdown: 0 }],
    [{ lifecycle: { shuttingDown: 'sent' } }, { hasHtlcs: true }, {}],
    [{ lifecycle: { shuttingDown: 'draining' } }, {}, {}],
    [{ lifecycle: { signingClose: 'resuming' } }, {}, { shutdown: 0 }],
    [ready, {}, { closing_complete: 0 }],
    [ready, { isOpener: false }, {}],
    [ready, { simpleClose: { pays: true } }, {}],
    [{ lifecycle: { signingClose: 'proposed' } }, {}, { closing_sig: 0 }],
    [{ lifecycle: { closing: { simple: 'proposed' } } }, {}, { closing_sig: 0 }],
  ])('follow from its state %j and its data %j', (value, { hasHtlcs = false, ...change }, awaited) => {
    expect(awaitedAnswers({ ...idle, ...value }, { ...data, ...change }, hasHtlcs)).toEqual(awaited);
  });
});

describe('a dual funding', () => {
  const { data: signed } = (() => {
    const pair = new ChannelPair({ contributionSat: 500_000n });
    pair.alice.send({ type: 'open', pushMsat: 0n });
    pair.settle();
    return pair.bob;
  })();
  const [attempt] = signed.openingAttempts;
  const spending = ({ txid, outputIndex }, witness = []) => {
    const transaction = new Transaction();
    transaction.addInput(txid, outputIndex);
    transaction.setWitness(0, witness);
    return transaction;
  };
  const [ownCoin] = attempt.contribution.inputs;
  const otherCoin = { txid: idOf(9), outputIndex: 0 };

  it.each([
    [{}, 1n, 900_000n, 'fine'],
    [{}, 1n, 899_999n, 'as before'],
    [{}, 0n, 18_000n, 'fine'],
    [{}, 0n, 17_999n, 'about 20000 sat or more'],
    [{}, -1n, 900_000n, 'negative'],
    [{ isOpener: true }, 900_000n, -1n, 'negative'],
    // The commitment costs 1,124 sat and its anchors 660, and the reserve is the dust limit or 1 %.
    [{ isOpener: true }, 2_139n, 0n, 'fine'],
    [{ isOpener: true }, 2_138n, 0n, 'more than 2138 sat'],
    [{ isOpener: true }, 2_784n, 97_216n, 'more than 2784 sat'],
  ])('judges the contributions (%#)', (change, local, remote, verdict) => {
    expect(amountsFault({ ...signed, ...change }, { local, remote }, defaultPolicy) ?? 'fine').toContain(verdict);
  });

  it('is replaced only by a conflict with each attempt, and not after a double spend', () => {
    const other = { transaction: spending(otherCoin).toBuffer() };
    const verdict = (openingAttempts, ...inputs) => conflictFault({ openingAttempts }, { inputs }) ?? 'fine';
    expect(verdict([attempt, other], ownCoin, otherCoin)).toBe('fine');
    expect(verdict([attempt, other], ownCoin)).toContain('of each earlier');
    expect(verdict([attempt, { ...other, rival: {} }], ownCoin, otherCoin)).toContain('a block has spent');
  });

  it.each([
    [{}, true],
    [{ confirmation: {} }, false],
    [{ confirmation: {}, seeksFunding: true }, true],
    [{ openingAttempts: undefined }, false],
    [{ funding: undefined }, false],
    [{ fundingSpend: {} }, false],
  ])('may turn out to have an unknown funding transaction with %j: %s', (change, mayFind) => {
    expect(mayFindFunding({ ...signed, ...change })).toBe(mayFind);
  });

  it.each([
    [{}, 250_000n],
    [{ dualFunding: { localContributionSat: 0n } }, 750_000n],
    [{ confirmation: {} }, 1_500_001n],
  ])('takes an unknown funding output only from a minimum amount on (%#)', (change, minSat) => {
    expect([minSat - 1n, minSat].map((sat) => isLargeEnough({ ...signed, ...change }, sat))).toEqual([false, true]);
  });

  const withoutCoins = { openingAttempts: [{ ...attempt, contribution: { inputs: [] } }] };
  const ownFunding = [fundingScript(signed.local.fundingPubkey, signed.remote.fundingPubkey)];
  it.each([
    ['a spend of our UTXO', {}, spending(ownCoin), true],
    ['a spend of other UTXOs', {}, spending(otherCoin), false],
    ['the attempt that we signed', {}, Transaction.fromBuffer(attempt.transaction), false],
    ['anything after data loss', { seeksFunding: true }, spending(otherCoin), true],
    ['a splice after data loss', { seeksFunding: true }, spending(otherCoin, ownFunding), false],
    ["a replacement of the peer's attempt", withoutCoins, spending(ownCoin), true],
    ["no replacement of the peer's attempt", withoutCoins, spending(otherCoin), false],
    [
      'an aborted attempt',
      { ...withoutCoins, abortedSplices: [{ txid: spending(ownCoin).getHash() }] },
      spending(ownCoin),
      false,
    ],
  ])('tells a forgotten attempt from others: %s', (_, change, transaction, isLost) => {
    expect(isLostAttempt({ ...signed, ...change }, transaction)).toBe(isLost);
  });

  it.each([
    [{}, ['channelFailed', 'disconnect']],
    [{ failure: {} }, ['disconnect']],
    [{ isRecovered: true }, []],
  ])('reports a forgotten attempt as data loss once: %j', (change, told) => {
    const { data, effects = [] } = switchToFoundFunding(
      { data: { ...signed, ...change } },
      { funding: otherCoin, amountSat: 7n },
    );
    expect(effects.map(({ type }) => type)).toEqual(told);
    expect(data).toMatchObject({
      funding: otherCoin,
      fundingSatoshis: 7n,
      ...(told.length > 0 && { isRecovered: true, seeksFunding: true }),
    });
  });

  it('keeps its payments when a reorg confirms another attempt, and that commitment only if it is unrevoked', () => {
    const other = {
      funding: otherCoin,
      localContributionSat: 400_000n,
      remoteContributionSat: 900_000n,
      localCommitmentNumber: 0,
      localSignatures: 'first',
    };
    const data = {
      ...signed,
      openingAttempts: undefined,
      otherOpenings: [other],
      toLocalMsat: 500_000_001n,
      toRemoteMsat: 999_999_999n,
    };
    const after = (change) => switchToOtherOpening({ data: { ...data, ...change } }, otherCoin).data;
    expect(after()).toMatchObject({
      fundingSatoshis: 1_300_000n,
      toLocalMsat: 400_000_001n,
      toRemoteMsat: 899_999_999n,
      localSignatures: 'first',
      otherOpenings: [{ funding: signed.funding }],
    });
    expect([after({ localCommitmentNumber: 1 }).localSignatures, after({ confirmation: {} })]).toEqual([
      undefined,
      undefined,
    ]);
  });
});

describe('a splice that the node has forgotten', () => {
  const { data: open } = splicingPair().alice;
  const P2WSH = Uint8Array.of(0, 32, ...idOf(3));
  function spendOfFunding(sequence, ...scripts) {
    const transaction = new Transaction();
    transaction.addInput(open.funding.txid, 1, sequence);
    for (const script of scripts) transaction.addOutput(script, 1_000n);
    return transaction;
  }
  const splice = spendOfFunding(0xfffffffd, ELSEWHERE, P2WSH, P2WSH);
  const found = { transaction: splice.toBuffer(), blockHeight: 200, outputIndexes: [1, 2] };

  it.each([
    ['its P2WSH outputs', {}, splice, [1, 2]],
    ['nothing without RBF', {}, spendOfFunding(0xfffffffe, P2WSH), []],
    ['nothing of an unconfirmed funding', { shortChannelId: undefined }, splice, []],
    ['them after a restore', { shortChannelId: undefined, isRecovered: true }, splice, [1, 2]],
    ['nothing of a mutual close', { remoteShutdownScript: P2WSH }, spendOfFunding(0, P2WSH), []],
    ['nothing that pays us', { localShutdownScript: P2WSH }, splice, []],
    ['nothing after the close', { fundingSpend: {} }, splice, []],
  ])('is followed by %s', (_, change, transaction, indexes) => {
    expect(outputsToFollow({ ...open, ...change }, transaction)).toEqual(indexes);
  });

  it.each([
    [{}, ['channelFailed', 'disconnect']],
    [{ failure: { code: 'force_close' } }, ['disconnect']],
    [{ failure: { code: 'fallen_behind' } }, []],
    [{ isRecovered: true }, []],
  ])('is noted once, and reported as data loss once: %j', (change, told) => {
    const { data, effects = [] } = noteFoundSplice({ data: { foundSplices: [found], ...change } }, found);
    expect([data.foundSplices, effects.map(({ type }) => type)]).toEqual([[found], told]);
  });

  it('was no splice once each of its outputs is ruled out', () => {
    const [first, second] = [1, 2].map((outputIndex) => ({ txid: splice.getHash(), outputIndex }));
    expect(rulesOutSplice({ foundSplices: [found] }, first)).toBe(false);
    const { data } = ruleOutOutput({ data: { foundSplices: [found] } }, first);
    expect(candidateFundingOutputs(data)).toMatchObject([second]);
    expect([second, { ...second, txid: idOf(1) }].map((output) => rulesOutSplice(data, output))).toEqual([true, false]);
    expect(
      [1, 2].map(
        (length) => forgetFoundSplice({ data: { foundSplices: [found, found].slice(0, length) } }).data.foundSplices,
      ),
    ).toEqual([undefined, [found]]);
  });

  it('shows its funding output by a witness with our key, in either place', () => {
    const keys = [open.local.fundingPubkey, open.remote.fundingPubkey];
    const witness = [fundingScript(...keys)];
    expect([...keys, open.local.htlcBasepoint].map((key) => peerKeyIn(witness, key))).toEqual([
      keys[1],
      keys[0],
      undefined,
    ]);
    const close = new Transaction();
    close.addInput(splice.getHash(), 2);
    close.setWitness(0, witness);
    const data = { ...open, foundSplices: [found], fundingSpend: { transaction: close.toBuffer() } };
    expect(onSpentFunding(data)).toMatchObject({
      funding: { outputIndex: 2 },
      fundingSatoshis: 1_000n,
      localSignatures: undefined,
    });
  });
});

describe('the fee of a mutual close', () => {
  const { data: open } = splicingPair().alice;
  const at = (feeratePerKw, more = {}, closing = {}) => ({
    ...open,
    remoteShutdownScript: ELSEWHERE,
    closing: { feeratePerKw, ...closing },
    ...more,
  });
  const range = (minFeeSatoshis, maxFeeSatoshis) => ({ minFeeSatoshis, maxFeeSatoshis });

  it('is in a range with its ends, and between two fees without them', () => {
    expect([1n, 2n, 4n, 5n].map((fee) => isIn(fee, range(2n, 4n)))).toEqual([false, true, true, false]);
    expect([2n, 3n, 4n].map((fee) => isBetween(fee, 4n, 2n))).toEqual([false, true, false]);
    expect([4n, 5n].map((min) => overlapOf(range(2n, 4n), range(min, 9n)))).toEqual([range(4n, 4n), undefined]);
  });

  describe.each([
    [1, 354n],
    [5, 355n],
  ])('by edition %i of the rules', (edition, keptSat) => {
    const { idealFee, acceptableFees } = closingRules({ edition });

    it("may be twice the opener's preference, and at most 1,000 sat more", () => {
      expect(acceptableFees(at(1_000)).maxFeeSatoshis).toBe(2n * idealFee(at(1_000)));
      expect(acceptableFees(at(9_000)).maxFeeSatoshis).toBe(idealFee(at(9_000)) + 1_000n);
    });

    it.each([
      [354_000n, 5_000n],
      [353_999n, 5_000n - keptSat],
    ])('leaves the opener an output if an accepter with %i msat has none', (toLocalMsat, maxSat) => {
      expect(acceptableFees(at(1_000, { isOpener: false, toLocalMsat, toRemoteMsat: 5_000_000n })).maxFeeSatoshis).toBe(
        maxSat,
      );
    });
  });

  // The opener accepts 170 to about 1,350 sat, and the accepter anything from 170 sat on.
  const accepter = { isOpener: false };
  it.each([
    [{}, [600n], 600n, undefined, { kind: 'agree', reply: false }],
    [{}, [600n], 700n, range(700n, 700n), { kind: 'agree', reply: true }],
    [accepter, [], 700n, undefined, { kind: 'agree', reply: true }],
    [accepter, [], 700n, range(700n, 700n), { kind: 'agree', reply: true }],
    [accepter, [], 700n, range(800n, 900n), { kind: 'propose', feeSatoshis: 800n }],
    [accepter, [], 700n, range(500n, 600n), { kind: 'propose', feeSatoshis: 600n }],
    [accepter, [], 1n, range(1n, 2n), { violation: { code: 'closing_no_overlap' } }],
    [accepter, [600n], 1n, range(1n, 900n), { violation: { code: 'closing_fee_outside_range' } }],
    [{}, [400n], 2_000n, undefined, { kind: 'propose', feeSatoshis: 1_200n }],
    [{}, [400n, 2_002n], 2_000n, undefined, { kind: 'propose', feeSatoshis: 1_200n }],
    [{}, [400n, 2_000n], 2_000n, undefined, { violation: { code: 'closing_fee_not_between' } }],
    [{ toLocalMsat: 400_000n }, [400n], 2_000n, undefined, { violation: { code: 'closing_fee_stuck' } }],
  ])(
    'is answered in a replay of the first edition as it was then (%#)',
    (change, [localFeeSatoshis, remoteFeeSatoshis], feeSatoshis, feeRange, answer) => {
      expect(
        closingRules({}).answer(at(1_000, change, { localFeeSatoshis, remoteFeeSatoshis }), { feeSatoshis, feeRange }),
      ).toMatchObject(answer);
    },
  );

  const offered = { localFeeSatoshis: 600n };
  it.each([
    [at(1_000), 999, true],
    [at(1_000, accepter), 2_000, false],
    [at(1_000, { ...accepter, features: ['option_simple_close'] }), 2_000, true],
    [at(1_000, {}, offered), 1_000, false],
    [at(1_000, {}, offered), 1_001, true],
    [at(1_000, {}, { ...offered, refusedFeeratePerKw: 1_000 }), 999, true],
  ])('is changed by its payer, and only raised while an offer stands (%#)', (data, feeratePerKw, mayChange) => {
    expect(mayChangeClosingFeerate({ data }, feeratePerKw)).toBe(mayChange);
  });

  it.each([
    ['the richer side keeps its output', true, 500_000n, 400_000n, 206n],
    ['a side with the same balance keeps its output', true, 500_000n, 500_000n, 206n],
    ['the poorer opener gives all that it has', true, 500_000n, 500_001n, 500n],
    ['an opener without a balance cannot pay', true, 999n, 500_000n, undefined],
    ['an accepter that lacks the fee does not pay', false, 500_000n, 900_000n, undefined],
  ])('with option_simple_close: %s', (_, isOpener, toLocalMsat, toRemoteMsat, feeSatoshis) => {
    expect(termsAt(at(0, { isOpener, toLocalMsat, toRemoteMsat }), 'local', 1_000)?.feeSatoshis).toBe(feeSatoshis);
  });
});

describe('the fee exposure', () => {
  const { data, htlcs } = splicingPair().alice.actor.getSnapshot().context;

  it.each([
    [253, 10_000, 12_500],
    [2_000, 16_000, 20_000],
    [30_000, 240_000, 250_000],
  ])('at an estimate of %i lets us propose %i sat/kw and take %i', (estimate, proposed, taken) => {
    expect([highestProposal(withEstimate(estimate)), highestFeerate(withEstimate(estimate), defaultPolicy)]).toEqual([
      proposed,
      taken,
    ]);
  });

  it("follows a falling estimate no lower than the channel's feerate", () => {
    const channel = { feeEstimatePerKw: 9_000, feeratePerKw: 3_000, feeUpdates: [{ feeratePerKw: 4_000 }] };
    expect([253, 5_000].map((estimate) => nextEstimate(channel, estimate))).toEqual([4_000, 5_000]);
    expect(withEstimate(1_250)).toEqual({});
  });

  // A full commitment at 2,500 sat/kw costs 418,190 sat, and dust may add 50,000.
  it.each([
    ['remote', 416_539],
    ['local', 208_269],
  ])('is bounded for a feerate by the %s side', (by, feeratePerKw) => {
    const verdicts = [0, 3].map(
      (more) => exposureViolation(data, defaultPolicy, htlcs, by, { feeratePerKw: feeratePerKw + more })?.code,
    );
    expect(verdicts).toEqual([undefined, 'fee_exposure']);
  });

  it.each([
    [2_500, 9n, undefined],
    [2_501, 5n, undefined],
    [2_501, 6n, 'fee_share'],
  ])("takes half of the opener's balance at most, above 10 sat/vB (%#)", (feerate, feeMsat, code) => {
    expect(feeShareViolation(defaultPolicy, feerate, feeMsat, 10n)?.code).toBe(code);
  });
});
