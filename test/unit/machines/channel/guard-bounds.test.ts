import { describe, expect, it } from 'vitest';
import { announcementGuards } from '../../../../machines/channel/announcement/rules.ts';
import { newChannelData } from '../../../../machines/channel/channel.ts';
import { cooperativeCloseGuards, remoteScriptViolation } from '../../../../machines/channel/closing/rules.ts';
import { isStatic, staticChannelOf } from '../../../../machines/channel/connection/recovering.ts';
import { connectionGuards, provesDataLoss, missesRevocation } from '../../../../machines/channel/connection/rules.ts';
import { dualFundingGuards, dualFundingRules } from '../../../../machines/channel/dual-funding/rules.ts';
import { channelIdOfFunding } from '../../../../machines/channel/opening/channel-id.ts';
import { variedType } from '../../../../machines/channel/opening/channel-type.ts';
import { confirmingGuards } from '../../../../machines/channel/opening/confirming.ts';
import { openingRules, ownOpeningViolation } from '../../../../machines/channel/opening/rules.ts';
import { abandon } from '../../../../machines/channel/opening/steps.ts';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { quiescenceGuards } from '../../../../machines/channel/quiescence/rules.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { ChannelPair, fundingDepth, reachConfirming } from '../../../harness/channel/pair.ts';
import { genuine } from '../../../harness/channel/rule-cases.ts';
import { fake, filled, htlcRow, type Fake } from '../../../harness/fakes.ts';

const contextOf = (data: object, policy: object = {}, htlcs: object = { size: 0 }): Fake =>
  fake({ data, htlcs, environment: { policy: { ...defaultPolicy, ...policy } } });
const ask = (guard: (args: Fake) => boolean, context: Fake, event: object = {}): boolean => guard({ context, event });

const opening = new ChannelPair();
opening.alice.send({ type: 'open', pushMsat: 0n });
const openChannel = genuine(opening.alice, 'open_channel');
opening.deliverOne(opening.alice);
const acceptChannel = genuine(opening.bob, 'accept_channel');
const funded = new ChannelPair();
reachConfirming(funded);

describe('the terms of a new channel', () => {
  const small = { minFundingSatoshis: 0n };
  const reserve = { channelReserveSatoshis: 1_000n };

  // At 1,000 sat/kw the opener pays 1,784 sat for the first commitment and its anchors.
  it.each<[string, bigint, object, string | undefined, object?, object?]>([
    ['the minimum funding', 20_000n, reserve, undefined],
    ['the maximum funding', 16_777_215n, {}, undefined],
    ['a just-in-time channel below the minimum', 19_999n, reserve, undefined, {}, { isJit: true }],
    ['a push of everything without a fee', 1_000_000n, { pushMsat: 1_000_000_000n }, 'open_fee_unaffordable'],
    ['an opener 1 sat above the reserve', 2_785n, reserve, undefined, small],
    ['an opener at the reserve', 2_784n, reserve, 'open_below_reserve', small],
    ['an accepter at the reserve', 3_000n, { ...reserve, pushMsat: 1_000_000n }, 'open_below_reserve', small],
    ['an accepter 1 sat above the reserve', 3_000n, { ...reserve, pushMsat: 1_001_000n }, undefined, small],
    [
      'a reserve above the highest dust limit in a tiny channel',
      3_000n,
      { channelReserveSatoshis: 1_001n },
      'channel_reserve',
      small,
    ],
    ['room for just the smallest HTLC', 1_000_000n, { htlcMinimumMsat: 9n, maxHtlcValueInFlightMsat: 9n }, undefined],
    [
      'no room in flight',
      1_000_000n,
      { htlcMinimumMsat: 0n, maxHtlcValueInFlightMsat: 0n },
      'max_htlc_value_in_flight',
    ],
    ['the highest feerate', 1_000_000n, { feeratePerKw: 250_000 }, undefined, {}, { feeEstimatePerKw: 250_000 }],
    [
      'an upfront script of taproot',
      1_000_000n,
      { upfrontShutdownScript: Uint8Array.of(0x51, 32, ...filled(1)) },
      undefined,
    ],
  ])('are judged by the accepter: %s', (_, fundingSatoshis, terms, code, policy = {}, data = {}) => {
    const context = contextOf({ ...opening.bob.initialData(), fundingSatoshis, ...data }, policy);
    expect(openingRules.open_channel(context, { ...openChannel, fundingSatoshis, ...terms })?.code).toBe(code);
  });

  it.each([
    [19_999n, 'min_funding_sat'],
    [16_777_216n, 'max_funding_sat'],
  ])('name the setting that refuses a funding of %i sat', (fundingSatoshis, setting) => {
    expect(ownOpeningViolation({ ...opening.alice.data, fundingSatoshis }, defaultPolicy, 0n)?.message).toContain(
      setting,
    );
  });

  it.each<[string, object, string | undefined, object?]>([
    ['a depth of 144', { minimumDepth: 144 }, undefined],
    ['a reserve at our dust limit', { channelReserveSatoshis: 354n }, undefined],
    [
      'a reserve below its own dust limit',
      { channelReserveSatoshis: 354n, dustLimitSatoshis: 355n },
      'dust_above_reserve',
    ],
    [
      'a dust limit at our reserve',
      { dustLimitSatoshis: 1_000n },
      undefined,
      { local: { ...opening.alice.data.local, ...reserve } },
    ],
  ])('are judged by the opener: %s', (_, terms, code, data = {}) => {
    const context = contextOf({ ...opening.alice.data, ...data });
    expect(openingRules.accept_channel(context, { ...acceptChannel, ...terms })?.code).toBe(code);
  });

  it('have no minimum depth in a zero-conf channel', () => {
    const type = variedType(['option_zeroconf']);
    const answer = (minimumDepth: number) =>
      openingRules.accept_channel(contextOf({ ...opening.alice.data, ...type }), {
        ...acceptChannel,
        ...type,
        minimumDepth,
      });
    expect([answer(0), answer(1)?.message]).toEqual([undefined, expect.stringContaining('zero-conf')]);
  });

  it.each([
    ['option_support_large_channel', { fundingSatoshis: 16_777_216n }],
    [
      'option_upfront_shutdown_script',
      { local: { ...opening.alice.data.local, upfrontShutdownScript: filled(0, 22) } },
    ],
    ['option_zeroconf', variedType(['option_zeroconf'])],
  ])('are not proposed to a peer without %s if they need it', (feature, terms) => {
    const verdict = (features: string[]) =>
      ownOpeningViolation(
        fake({ ...opening.alice.data, ...terms, features }),
        { ...defaultPolicy, maxFundingSatoshis: 2n ** 30n },
        0n,
      );
    expect([verdict([])?.message, verdict([feature])]).toEqual([expect.stringContaining(feature), undefined]);
  });

  it.each([
    ['a fixed capacity', {}, 1_000_000n, 1_000_000_000n],
    ['splicing', { features: ['option_splice'] }, 1_000_000n, 2_100_000_000_000_000_000n],
    ['a dual funding', { isDualFunded: true }, 1_000_000n, 2_100_000_000_000_000_000n],
    ['a limit in the policy', { isDualFunded: true }, 999_999n, 999_999_000n],
  ])('limit the amount in flight for %s', (_, terms, maxHtlcValueInFlightPpm, limitMsat) => {
    const policy = { ...defaultPolicy, maxHtlcValueInFlightPpm };
    const { local } = newChannelData(fake({ fundingSatoshis: 1_000_000n, policy, ...terms }));
    expect(local.maxHtlcValueInFlightMsat).toBe(limitMsat);
  });

  it('give it an id with both bytes of the output index', () => {
    expect([...channelIdOfFunding(filled(0xf0), 0x0102).subarray(29)]).toEqual([0xf0, 0xf1, 0xf2]);
  });
});

describe('a channel that waits for confirmations', () => {
  it('waits for a coinbase to mature from the third edition on', () => {
    const event = { ...fundingDepth(funded, 3), transactionIndex: 0 };
    const isDeep = (edition: number) =>
      ask(confirmingGuards.isDeepEnough, contextOf(funded.bob.data, { edition }), event);
    expect([2, 3].map(isDeep)).toEqual([true, false]);
  });

  it.each([
    [2n, 5, true],
    [1n, 5, false],
    [undefined, 5, false],
    [2n, 1, false],
  ])('replaces the alias 1 by %s in edition %i: %s', (shortChannelIdAlias, edition, isNew) => {
    const event = { type: 'channel_ready', shortChannelIdAlias };
    expect(ask(confirmingGuards.bringsNewAlias, contextOf({ remoteAlias: 1n }, { edition }), event)).toBe(isNew);
  });

  it('ends its HTLCs when it is abandoned, except one whose preimage was passed on', () => {
    const rows = [
      htlcRow('received', 0, 1n),
      htlcRow('offered', 1, 1n),
      htlcRow('offered', 2, 1n, { removal: { kind: 'fulfilled' } }),
    ];
    expect(abandon(contextOf({}, {}, { rows: () => rows }), fake({})).effects).toMatchObject([
      { type: 'htlcEnded', htlc: { id: 0n }, removal: { kind: 'failed' } },
      { type: 'htlcReturned', htlc: { id: 1n }, code: 'permanent_channel_failure' },
      { type: 'releaseFunding' },
      { type: 'channelAbandoned' },
    ]);
  });

  it('is in a backup once it has a funding outpoint, and seeks no other', () => {
    expect([isStatic(opening.bob.data), staticChannelOf(opening.bob.data)]).toEqual([false, undefined]);
    expect(staticChannelOf(funded.bob.data)).not.toHaveProperty('seeksFunding');
    expect(staticChannelOf({ ...funded.bob.data, seeksFunding: true })).toMatchObject({ seeksFunding: true });
  });

  it.each([
    [{ confirmation: { depth: 2 } }, 'ready_after_reorg'],
    [{ confirmation: { depth: 3 } }, undefined],
    [{ minimumDepth: 0 }, 'ready_after_reorg'],
    [{ localReady: false }, undefined],
    [{ openingAttempts: undefined }, undefined],
  ])('takes channel_ready after a reorg of a dual funding only once that is deep again: %j', (data, code) => {
    const context = contextOf({ dualFunding: {}, openingAttempts: [{}], localReady: true, minimumDepth: 3, ...data });
    expect(dualFundingRules.channel_ready(context)?.code).toBe(code);
  });

  it.each([
    [undefined, false, false],
    [[], false, true],
    [[{}], true, false],
  ])('tells no dual funding from one without attempts: %j', (openingAttempts, ...expected) => {
    const { hasAttempt, hasNoAttemptLeft } = dualFundingGuards;
    expect([hasAttempt, hasNoAttemptLeft].map((guard) => ask(guard, contextOf({ openingAttempts })))).toEqual(expected);
  });

  it.each([
    [5, 1n, false],
    [6, 1n, true],
    [6, undefined, false],
  ])('may be announced from six confirmations on: %i, with the id %s', (depth, shortChannelId, may) => {
    expect(ask(announcementGuards.mayAnnounce, contextOf({ confirmation: { depth }, shortChannelId }))).toBe(may);
  });
});

describe("the peer's error", () => {
  const signed = { localSignatures: {}, features: ['option_simple_close'] };
  const disable = 'unable to disable channel: edge not found';

  it.each<[string, object, number, string]>([
    ['internal error', signed, 5, 'reconnect'],
    ['internal error', {}, 5, 'fail'],
    ['internal error', signed, 1, 'fail'],
    ['internal error!', signed, 5, 'fail'],
    ['link failed to shutdown', signed, 5, 'wait'],
    ['cannot co-op close channel w/ active htlcs', signed, 5, 'wait'],
    [disable, signed, 5, 'wait'],
    [disable, { ...signed, features: [] }, 5, 'fail'],
    [disable, { ...signed, localSignatures: undefined }, 5, 'fail'],
  ])('"%s" fails the channel unless lnd keeps it (%#)', (text, data, edition, answer) => {
    const says = (guard: Fake) =>
      ask(guard, contextOf(data, { edition }), { type: 'error', data: new TextEncoder().encode(text) });
    const { saysInternalError, cannotShutDownYet } = connectionGuards;
    expect([says(saysInternalError), says(cannotShutDownYet)]).toEqual([answer === 'reconnect', answer === 'wait']);
  });
});

describe('channel_reestablish', () => {
  it.each([
    ['channel_ready', 5, true],
    ['channel_ready', 1, false],
    ['warning', 1, true],
    ['update_fee', 5, false],
  ])('may come after %s in edition %i: %s', (type, edition, may) => {
    const event = { type: 'message', message: { type } };
    expect(ask(connectionGuards.mayPrecedeReestablish, contextOf({}, { edition }), event)).toBe(may);
  });

  it.each([
    ['the secret of our current commitment', 5, filled(5), true],
    ['the secret that we have revealed', 4, filled(4), false],
    ['another secret', 5, filled(4), false],
    ['zeros', 5, filled(0), false],
  ])(
    'proves data loss only by an unrevealed secret: %s',
    (_, nextRevocationNumber, yourLastPerCommitmentSecret, proves) => {
      const message = fake({ nextRevocationNumber, yourLastPerCommitmentSecret });
      expect(
        provesDataLoss(fake({ localCommitmentNumber: 4 }), message, (n) => secp256k1.publicKey(filled(n + 1))),
      ).toBe(proves);
    },
  );

  it('asks for our last revocation only by the number before ours', () => {
    const misses = (nextRevocationNumber: number) =>
      missesRevocation(fake({ localCommitmentNumber: 2 }), fake({ nextRevocationNumber }));
    expect([0, 1, 2].map(misses)).toEqual([false, true, false]);
  });
});

describe('our stfu', () => {
  const pending = (state: string) => ({ inState: (asked: string) => (asked === state ? [{}] : []) });

  it.each([
    ["the peer's pending HTLC", {}, 'RCVD_ADD_HTLC', true],
    ["the peer's pending feerate", { feeUpdates: [{}] }, '', true],
    ['nothing pending', {}, '', false],
    ['29 held removals', { heldRemovals: { length: 29 } }, 'RCVD_ADD_HTLC', true],
    ['30 held removals', { heldRemovals: { length: 30 } }, 'RCVD_ADD_HTLC', false],
    ['no splice', { spliceRequest: undefined }, 'RCVD_ADD_HTLC', false],
  ])("waits for a gap in the peer's updates before a splice: %s", (_, data, state, waits) => {
    const context = contextOf({ isOpener: false, feeUpdates: [], spliceRequest: {}, ...data }, {}, pending(state));
    expect(ask(quiescenceGuards.awaitsGap, context)).toBe(waits);
  });
});

describe('a cooperative close', () => {
  const scriptOf = (byte: number) => Uint8Array.of(0, 20, ...filled(byte, 20));
  const simple = { features: ['option_simple_close'] };
  const left = (count: number) => ({
    simpleClose: { formerScripts: Array.from({ length: count }, (_, n) => scriptOf(10 + n)) },
  });
  const opReturn = Uint8Array.of(0x6a, 6, ...filled(0, 6));

  it.each<[string, object, Uint8Array, string | undefined]>([
    ['the same script', {}, scriptOf(1), undefined],
    ['another script', {}, scriptOf(2), 'shutdown_script_changed'],
    ['another script with option_simple_close', simple, scriptOf(2), undefined],
    [
      'another script after a legacy agreement',
      { ...simple, agreedClosing: {} },
      scriptOf(2),
      'shutdown_script_changed',
    ],
    ['a twentieth change', left(19), scriptOf(2), undefined],
    ['a twenty-first change', left(20), scriptOf(2), 'shutdown_script_changed'],
    [
      'another than the upfront script',
      { ...simple, remote: { upfrontShutdownScript: scriptOf(1) } },
      scriptOf(2),
      'shutdown_script_changed',
    ],
    ['a taproot script', simple, Uint8Array.of(0x51, 32, ...filled(1)), undefined],
    ['an OP_RETURN with option_simple_close', simple, opReturn, undefined],
    ['an OP_RETURN without it', { remoteShutdownScript: undefined }, opReturn, 'shutdown_script'],
    ['a script of no standard form', simple, filled(0x76, 25), 'shutdown_script'],
  ])("judges the peer's shutdown with %s", (_, data, script, code) => {
    expect(
      remoteScriptViolation(fake({ ...funded.alice.data, remoteShutdownScript: scriptOf(1), ...data }), script)?.code,
    ).toBe(code);
  });

  it.each([
    ['a new estimate', {}, 2_000, true],
    ['the same estimate', {}, 1_000, false],
    ['the same estimate after a refusal', { refusedFeeratePerKw: 1_000 }, 1_000, true],
    ["a new estimate against the owner's choice", { isChosen: true }, 2_000, false],
    ['a lower estimate after an offer', { localFeeSatoshis: 1n }, 999, false],
  ])('decides whether to follow %s', (_, closing, feeratePerKw, follows) => {
    const context = contextOf({ isOpener: true, closing: { feeratePerKw: 1_000, ...closing } });
    expect(ask(cooperativeCloseGuards.followsEstimate, context, { type: 'closingFeerate', feeratePerKw })).toBe(
      follows,
    );
  });

  it.each([
    ["the opener's offer", {}, {}, true],
    ['our closing_complete', { isOpener: false, simpleClose: { pays: true } }, {}, true],
    ["the accepter's answer", { isOpener: false }, {}, false],
    ['no offer', {}, { localFeeSatoshis: undefined }, false],
    ['an offer that was refused before', {}, { refusedFeeratePerKw: 1_000 }, false],
    ['an offer in another channel', { channelId: filled(2) }, {}, false],
  ])('decides whether a warning refuses our fee, after %s', (_, data, closing, refuses) => {
    const offer = { feeratePerKw: 1_000, localFeeSatoshis: 1n, ...closing };
    const context = contextOf({ isOpener: true, channelId: filled(1), closing: offer, ...data });
    expect(ask(cooperativeCloseGuards.refusesFee, context, { type: 'warning', channelId: filled(1) })).toBe(refuses);
  });
});
