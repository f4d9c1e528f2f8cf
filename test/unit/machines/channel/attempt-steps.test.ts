import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { resolutionGuards } from '../../../../machines/channel/resolution/rules.ts';
import { resolutionActions } from '../../../../machines/channel/resolution/steps.ts';
import { areSameTerms, closeIn } from '../../../../machines/channel/simple-close/rules.ts';
import { abortingActions } from '../../../../machines/channel/splice/aborting.ts';
import { hasSigned, isOpeningDecided } from '../../../../machines/channel/splice/attempts.ts';
import { isDue } from '../../../../machines/channel/splice/confirmable.ts';
import { lockingActions, lockingGuards, lockingRules } from '../../../../machines/channel/splice/locking.ts';
import { reestablishingActions, reestablishingGuards } from '../../../../machines/channel/splice/reestablishing.ts';
import { signingGuards, signingRules } from '../../../../machines/channel/splice/signing.ts';
import { dropUnsigned, spliceActions } from '../../../../machines/channel/splice/steps.ts';
import { refusesFeerate, withoutRefusedFeerate } from '../../../../machines/channel/updates/refused-feerate.ts';
import { FUNDING_TXID } from '../../../harness/channel/pair.ts';
import { genuine } from '../../../harness/channel/rule-cases.ts';
import { askToSplice, splicingPair, talk } from '../../../harness/channel/splices.ts';
import { fake, filled, type Fake } from '../../../harness/fakes.ts';

/** Alice splices in 100,000 sat. All tests look at Bob. */
const pair = splicingPair();
askToSplice(pair.alice, 100_000n);
talk(pair, 'alice tx_signatures');
const txSignatures = genuine(pair.alice, 'tx_signatures');
talk(pair);
const { context: bob } = pair.bob.actor.getSnapshot();
const splice = bob.data.splices![0]!;
const { txid } = splice.funding;
const other = { ...splice, funding: { txid: filled(9), outputIndex: 0 } };

const contextOf = (data: object, emit?: (effect: object) => void, edition = 5): Fake => ({
  ...bob,
  data: { ...bob.data, ...data },
  environment: { ...bob.environment, emit, policy: { ...defaultPolicy, edition } },
});
const spliced = (fields: object) => ({ splices: [{ ...splice, ...fields }] });
const dual = (fields: object = {}) => ({
  splices: undefined,
  openingAttempts: [{ ...splice, ...fields }],
  confirmation: undefined,
  localReady: false,
  remoteNextPoint: undefined,
});
const ask = (guard: (args: Fake) => boolean, data: object, event: object = {}): boolean =>
  guard({ context: contextOf(data), event });

/** Runs one action of the chart. `said` names each message that it sends, and each other effect. */
function run(action: Fake, data: object, event: object = {}, edition?: number): Fake {
  const effects: Fake[] = [];
  const context = contextOf(data, (effect) => void effects.push(effect), edition);
  const after = { ...context, ...action.assignment({ context, event }) };
  return { data: after.data, effects, said: effects.map(({ type, message }) => message?.type ?? message ?? type) };
}

describe("the peer's tx_signatures", () => {
  it.each<[string, object, string | undefined, string?]>([
    ['as they are', {}, undefined],
    ['for another transaction', { txid: filled(9) }, 'another transaction', 'warning'],
    ['with a witness too few', { witnesses: txSignatures.witnesses.slice(1) }, 'witnesses, got', 'warning'],
    [
      'with an empty witness',
      { witnesses: txSignatures.witnesses.with(0, Uint8Array.of(0)) },
      'empty or malformed',
      'warning',
    ],
    ['without a signature for the shared input', { sharedInputSignature: undefined }, 'shared input', 'error'],
    ['with a wrong one', { sharedInputSignature: filled(1, 64) }, 'shared input', 'error'],
  ])('are judged %s', (_, change, text, answer) => {
    const message = { ...txSignatures, ...change };
    const verdict = signingRules.tx_signatures(contextOf({}), message);
    expect([verdict?.message, verdict?.answer]).toEqual([text && expect.stringContaining(text), answer]);
    expect(ask(signingGuards.hasFaultyWitnesses, {}, message)).toBe(answer === 'warning');
  });

  it.each([
    ['a pending splice', {}, true],
    ['nothing known', { splices: undefined }, false],
    ['a channel that was spliced', { splices: undefined, formerFundings: [] }, true],
    ['a channel that was dual-funded', { splices: undefined, dualFunding: {} }, true],
  ])('count as repeated or not for %s', (_, data, repeats) => {
    expect(ask(signingGuards.repeatsSignatures, data, txSignatures)).toBe(repeats);
  });

  it('are lacking only for an attempt without them', () => {
    const cases = [{}, { splices: undefined }, spliced({ remoteSignatures: undefined })];
    expect(cases.map((data) => ask(signingGuards.lacksSignatures, data))).toEqual([false, false, true]);
  });
});

describe('an attempt', () => {
  it.each([
    [{ remoteSignatures: {}, signsFirst: false }, true],
    [{ localSignatures: {}, signsFirst: true }, true],
    [{ localSignatures: {}, signsFirst: false }, false],
    [{ signsFirst: true }, false],
  ])(
    "has our tx_signatures after the peer's, or after its commitment_signed if we sign first: %j",
    (attempt, isSigned) => {
      expect(hasSigned(fake(attempt))).toBe(isSigned);
    },
  );

  it('of a dual funding cannot be replaced after a confirmation or either channel_ready', () => {
    const changes = [
      {},
      { confirmation: {} },
      { localReady: true },
      { remoteNextPoint: {} },
      { localReady: true, openingAttempts: undefined },
    ];
    expect(changes.map((change) => isOpeningDecided(fake({ ...dual(), ...change })))).toEqual([
      false,
      true,
      true,
      true,
      false,
    ]);
  });

  it('takes only the approval of its own terms and UTXO', () => {
    const terms = { feeratePerKw: 1_000, locktime: 100 };
    const coin = { txid, outputIndex: 1 };
    const approves = (due: object | undefined, change: object) =>
      isDue(fake({ spliceConstruction: { data: terms, coin: due } }), { ...terms, ...change });
    expect([approves(undefined, {}), approves(coin, { coin })]).toEqual([true, true]);
    for (const change of [{ feeratePerKw: 1_001 }, { locktime: 101 }, { coin }])
      expect(approves(undefined, change)).toBe(false);
    expect([approves(coin, {}), isDue(fake({}), terms)]).toEqual([false, false]);
  });

  it('is remembered once when it is dropped unsigned, beside earlier ones', () => {
    const abortedSplices = [{ txid }, { txid: filled(9) }];
    const { data } = dropUnsigned(contextOf({ abortedSplices }).data, 'why');
    expect(data?.abortedSplices?.map((each) => each.txid)).toEqual([filled(9), txid]);
  });

  it('ends a dual-funded channel if it was the only one', () => {
    expect(dropUnsigned(contextOf(dual()).data, 'why')).toEqual({
      data: expect.objectContaining({ openingAttempts: [], failure: expect.objectContaining({ reason: 'why' }) }),
    });
  });

  it.each([
    [spliced({}), 5, [false, true]],
    [spliced({}), 3, [false, false]],
    [dual(), 5, [true, false]],
  ])(
    'demands confirmed inputs when we replace a dual funding, or accept a splice (%#)',
    (attempts, edition, demands) => {
      const data = { ...attempts, spliceRequest: { contribution: { amountSat: 0n } }, spliceConstruction: {} };
      const messages = [spliceActions.proposeSplice, spliceActions.answerChecked].map(
        (action) => run(action, data, {}, edition).effects[0].message,
      );
      expect(messages.map(({ type }) => type)).toEqual(['tx_init_rbf', 'tx_ack_rbf']);
      expect(messages.map((message) => 'requireConfirmedInputs' in message)).toEqual(demands);
    },
  );
});

describe('the end of an attempt', () => {
  it.each([
    ['the peer reconnected', { type: 'message', message: { type: 'channel_reestablish' } }, {}],
    ['the connection to the peer ended', { type: 'message', message: { type: 'warning' } }, {}],
    ['at the same time', { type: 'stfu' }, {}],
    ['being closed', { type: 'close' }, {}],
    ['being closed', { type: 'shutdown' }, {}],
    ['can no longer be replaced', { type: 'fundingDepth' }, { ...dual(), localReady: true }],
  ])('tells the owner: %s (%#)', (reason, event, data) => {
    expect(run(abortingActions.dropNegotiation, data, event).effects).toEqual([
      { type: 'spliceFailed', reason: expect.stringContaining(reason) },
    ]);
  });

  it('tells the peer which rule its tx_signatures broke', () => {
    const { effects } = run(abortingActions.abortUnsigned, {}, { ...txSignatures, txid: filled(9) });
    expect(new TextDecoder().decode(effects[0].message.data)).toContain('another transaction');
  });

  it.each([
    ["an opener's unanswered RBF attempt", {}, ['tx_ack_rbf', 'tx_abort']],
    ["an accepter's", { isOpener: true }, ['tx_abort']],
    ['one after channel_ready', { localReady: true }, ['tx_abort']],
    ['our own', { spliceRequest: {} }, ['tx_abort']],
    ['none under way', { spliceConstruction: undefined }, ['tx_abort']],
    ['one after an unsigned attempt', dual({ remoteSignatures: undefined }), ['tx_abort']],
  ])('acknowledges first only what Core Lightning would fail the channel for: %s', (_, data, said) => {
    const event = { type: 'abortSplice', reason: 'no' };
    expect(run(abortingActions.sendAbort, { ...dual(), spliceConstruction: {}, ...data }, event).said).toEqual(said);
  });
});

describe('channel_reestablish during an attempt', () => {
  const unsigned = { remoteSignatures: undefined, signsFirst: false };
  const naming = (retransmitFlags: number, nextFundingTxid = txid) => ({
    type: 'channel_reestablish',
    nextFunding: { nextFundingTxid, retransmitFlags },
  });

  it.each([
    ['nothing if it names none', {}, { type: 'channel_reestablish' }, []],
    ['nothing if it names the present funding', {}, naming(1, FUNDING_TXID), []],
    ['tx_abort if it names an unknown one', {}, naming(1, filled(9)), ['tx_abort']],
    ['our commitment_signed if it asks for that', spliced(unsigned), naming(1), ['commitment_signed']],
    ['nothing if it has that and signs first', spliced(unsigned), naming(0), []],
    [
      'our tx_signatures if we sign first',
      spliced({ ...unsigned, signsFirst: true }),
      naming(0),
      ['sendSpliceSignatures'],
    ],
    ['only these once both have signed', {}, naming(1), ['sendSpliceSignatures']],
    ['these also after a confirmation', { ...dual(), confirmation: {} }, naming(1), ['sendSpliceSignatures']],
    [
      'these for a late attempt whose commitment it has',
      { ...dual({ ...unsigned, signsFirst: true }), confirmation: {} },
      naming(0),
      ['sendSpliceSignatures'],
    ],
    [
      'nothing for a late attempt whose commitment it lacks',
      { ...dual({ ...unsigned, signsFirst: true }), confirmation: {} },
      naming(1),
      [],
    ],
  ])('gets %s', (_, data, message, said) => {
    expect(run(reestablishingActions.resumeSplice, data, message).said).toEqual(said);
  });

  it('shows that the peer cannot have signed only if it asks for our commitment on the last attempt', () => {
    const messages = [
      naming(1),
      naming(0),
      naming(1, filled(9)),
      { type: 'channel_reestablish' },
      { ...naming(1), type: 'warning' },
    ];
    const lacks = messages.map((message) =>
      ask(reestablishingGuards.lacksOurCommitment, { splices: [other, splice] }, { type: 'message', message }),
    );
    expect(lacks).toEqual([true, false, false, false, false]);
  });
});

it('takes signatures after our tx_abort for the funding, a pending splice or a batch', () => {
  const signed = [FUNDING_TXID, txid, filled(9), undefined].map((fundingTxid) => ({
    type: 'commitment_signed',
    fundingTxid,
  }));
  const events = [...signed, { type: 'start_batch' }, { type: 'update_fee' }];
  expect(events.map((event) => ask(reestablishingGuards.signsKnownFunding, {}, event))).toEqual([
    true,
    true,
    false,
    false,
    true,
    false,
  ]);
});

describe('a splice on chain', () => {
  it.each([
    ['a signed splice', {}, txid, undefined],
    ['the present funding', {}, FUNDING_TXID, undefined],
    ['a splice without its commitment_signed', spliced({ localSignatures: undefined }), txid, 'splice_unknown'],
    ['another transaction', {}, filled(9), 'splice_unknown'],
  ])("judges the peer's splice_locked for %s", (_, data, spliceTxid, code) => {
    expect(lockingRules.splice_locked(contextOf(data), fake({ spliceTxid }))?.code).toBe(code);
  });

  it('moves our lock to the attempt that is deep after a reorg, and sends it only online', () => {
    const data = {
      splices: [
        { ...other, isLockedLocally: true },
        { ...splice, confirmation: { depth: 3 } },
      ],
    };
    const [online, offline] = [run(lockingActions.sendLock, data), run(lockingActions.noteLock, data)];
    expect([online.said, offline.said]).toEqual([['splice_locked'], []]);
    expect(offline.data.splices.map(({ isLockedLocally }: Fake) => isLockedLocally)).toEqual([undefined, true]);
    expect([ask(lockingGuards.hasLockedSplice, data), ask(lockingGuards.isSpliceDeep, offline.data)]).toEqual([
      true,
      false,
    ]);
  });

  const transaction = new Transaction();
  transaction.addInput(txid, splice.funding.outputIndex);
  const spend = { type: 'fundingSpent', transaction: transaction.toBuffer(), depth: 1 };

  it('is spent only by a confirmed transaction with its output', () => {
    const confirmed = spliced({ confirmation: { depth: 1 } });
    const spends = (data: object, depth = 1) => ask(lockingGuards.spendsSplice, data, { ...spend, depth });
    expect([spends(confirmed), spends(confirmed, 0), spends({})]).toEqual([true, false, false]);
    expect(spends(spliced({ ...other, confirmation: { depth: 1 } }))).toBe(false);
  });

  it.each(['fundingSpent', 'spliceFound'])(
    'is replaced by a spend of a former funding output only while unconfirmed: %s',
    (type) => {
      const reorged = { confirmation: undefined, formerFundings: [other, splice] };
      const cases = [
        reorged,
        { ...reorged, confirmation: {} },
        { ...reorged, formerFundings: [other] },
        { confirmation: undefined },
      ];
      expect(cases.map((data) => ask(lockingGuards.spendsFormerFunding, data, { ...spend, type }))).toEqual([
        true,
        false,
        false,
        false,
      ]);
    },
  );

  it('is undone by a reorg only if it was taken up without a lock', () => {
    const isRemoved = (data: object, depth: number) =>
      ask(lockingGuards.isUnlockedSpliceRemoved, data, { type: 'fundingDepth', depth });
    expect([isRemoved({ unlockedSplice: {} }, 0), isRemoved({ unlockedSplice: {} }, 1), isRemoved({}, 0)]).toEqual([
      true,
      false,
      false,
    ]);
  });

  it.each([
    ["the peer's commitment", { owner: 'remote', commitmentNumber: 9 }, undefined, true],
    ['our latest commitment', {}, undefined, true],
    ['a later commitment of ours', { commitmentNumber: 9 }, undefined, false],
    ['an unknown commitment', { perCommitmentPoint: undefined }, undefined, false],
    ['data loss', {}, { code: 'fallen_behind' }, false],
  ])('allows a force close on another funding output or not, after %s', (_, change, failure, may) => {
    const ending = { owner: 'local', commitmentNumber: 4, perCommitmentPoint: filled(2, 33), ...change };
    expect(ask(lockingGuards.hasLatestCommitment, { ending, failure, localCommitmentNumber: 4 })).toBe(may);
  });

  it.each([
    [1n, {}, false],
    [2n, {}, true],
    [2n, { splices: undefined }, false],
    [2n, { splices: undefined, formerFundings: [{ shortChannelId: 2n }, { shortChannelId: 3n }] }, true],
    [2n, { splices: undefined, formerFundings: [{ shortChannelId: 3n }] }, false],
  ])(
    'excuses announcement_signatures for another id only if that may be a funding of the channel (%#)',
    (shortChannelId, data, isOther) => {
      const event = { type: 'announcement_signatures', shortChannelId };
      expect(ask(lockingGuards.announcesOtherFunding, { shortChannelId: 1n, ...data }, event)).toBe(isOther);
    },
  );
});

describe('a force close', () => {
  it.each([
    ['force_close', {}, true],
    ['peer_error', {}, false],
    ['force_close', { fundingSpend: {} }, false],
    ['force_close', { localSignatures: undefined }, false],
  ])("replaces only an unconfirmed cooperative close, at the owner's wish: %s (%#)", (code, data, replaces) => {
    expect(ask(resolutionGuards.replacesMutualClose, data, { type: 'fail', failure: { code } })).toBe(replaces);
  });

  it('waits for a confirmed splice to be taken up, and for a dual funding to confirm', () => {
    const cases = [
      {},
      { confirmation: undefined },
      { ...dual(), confirmation: {} },
      dual(),
      spliced({ confirmation: {} }),
      { localSignatures: undefined },
    ];
    expect(cases.map((data) => run(resolutionActions.broadcastCommitment, data).effects.length)).toEqual([
      1, 1, 1, 0, 0, 0,
    ]);
  });
});

describe('closing_complete', () => {
  it('has other terms if any of them differs', () => {
    const terms = {
      closer: 'local',
      feeSatoshis: 1n,
      locktime: 1,
      closerScriptpubkey: filled(1),
      closeeScriptpubkey: filled(2),
    } as const;
    const changes = [
      {},
      { closer: 'remote' },
      { feeSatoshis: 2n },
      { locktime: 2 },
      { closerScriptpubkey: filled(3) },
      { closeeScriptpubkey: filled(3) },
    ];
    expect(changes.filter((change) => areSameTerms(terms, fake({ ...terms, ...change })))).toEqual([{}]);
  });

  it('keeps our output unless it is dust', () => {
    const message = fake({
      type: 'closing_complete',
      closerOutputOnly: filled(1, 64),
      closerAndCloseeOutputs: filled(2, 64),
    });
    const variants = [293_999n, 294_000n].map((toLocalMsat) => closeIn({ ...bob.data, toLocalMsat }, message)?.variant);
    expect(variants).toEqual(['closerOutputOnly', 'closerAndCloseeOutputs']);
  });
});

describe('our update_fee', () => {
  const update = { state: 'SENT_ADD_COMMIT', feeratePerKw: 2_000 };

  it.each([
    [{}, true],
    [{ state: 'SENT_ADD_HTLC' }, true],
    [{ state: 'RCVD_ADD_REVOCATION' }, false],
    [{ feeratePerKw: 1_000 }, false],
  ])('is refused by a warning only while it is new and unacknowledged: %j', (change, refuses) => {
    const context = contextOf({
      feeUpdates: [
        { ...update, state: 'RCVD_ADD_ACK_COMMIT' },
        { ...update, ...change },
      ],
    });
    const answers = [bob.data.channelId, filled(9)].map((channelId) => refusesFeerate(context, fake({ channelId })));
    expect(answers).toEqual([refuses, false]);
  });

  it('leaves the unrevoked commitments with a refused feerate in memory', () => {
    const replacedCommitments = [3, 4].map((commitmentNumber) => ({ commitmentNumber, feeratePerKw: 3_000 }));
    const { data } = contextOf({
      isOpener: true,
      feeUpdates: [{ ...update, isRefused: true }],
      replacedCommitments,
      remoteRevocations: 4,
      remoteCommitmentNumber: 5,
    });
    expect(withoutRefusedFeerate(data)).toMatchObject({
      feeUpdates: [{ feeratePerKw: 1_000 }],
      replacedCommitments: [replacedCommitments[1], { commitmentNumber: 5, feeratePerKw: 2_000 }],
    });
  });
});
