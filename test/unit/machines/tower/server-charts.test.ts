// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { describe, expect, it } from 'vitest';
import { stepClientBreach } from '../../../../machines/tower/client-breach.machine.ts';
import { NO_SESSION, stepServerSession } from '../../../../machines/tower/server-session.machine.ts';

describe("a client's session at the tower", () => {
  const create = {
    type: 'create_session',
    blobType: 6,
    maxUpdates: 4,
    rewardBase: 0,
    rewardRate: 0,
    feeratePerKw: 1_000,
    updatesLeft: 4,
  };
  const hint = Uint8Array.of(0, 0, 0, 0, 1, 2, ...new Uint8Array(10).fill(9));
  const update = {
    type: 'state_update',
    sequenceNumber: 3,
    lastApplied: 1,
    hint,
    blob: new Uint8Array(314),
    isFirst: true,
  };
  const used = { ...NO_SESSION, maxUpdates: 4, lastApplied: 2, lastHint: 0x0102, clientLastApplied: 1 };

  it.each([
    ['the whole quota at the minimum feerate', {}, 0],
    ['a blob type with a reward', { blobType: 3 }, 64],
    ['a base reward', { rewardBase: 1 }, 62],
    ['a proportional reward', { rewardRate: 1 }, 62],
    ['a feerate below the minimum', { feeratePerKw: 999 }, 63],
    ['no updates', { maxUpdates: 0 }, 61],
    ['more than the quota', { maxUpdates: 5 }, 40],
  ])('answers a request for %s', (_, change, code) => {
    const stepped = stepServerSession('unknown', NO_SESSION, { ...create, ...change });
    expect(stepped).toMatchObject({ state: code === 0 ? 'granted' : 'unknown', effects: [{ code }] });
  });

  it('charges an unused session that is created again only for its growth', () => {
    const codeFor = (maxUpdates) =>
      stepServerSession('granted', { ...NO_SESSION, maxUpdates: 4 }, { ...create, maxUpdates }).effects[0].code;
    expect([8, 9].map(codeFor)).toEqual([0, 40]);
  });

  it.each([
    ['a blob of another size', { blob: new Uint8Array(313) }, 40, 0],
    ['a number that the client itself calls applied', { lastApplied: 3 }, 50, 0],
    ['a client that has forgotten a reply', { lastApplied: 0 }, 70, 0],
    ['a number beyond the session', { sequenceNumber: 5 }, 71, 0],
    ['a gap', { sequenceNumber: 4 }, 72, 0],
    ['the last update again on a new connection', { sequenceNumber: 2 }, 0, 2],
    ['the last update again on the same connection', { sequenceNumber: 2, isFirst: false }, 72, 0],
    ['another state under the last number', { sequenceNumber: 2, hint: new Uint8Array(16) }, 72, 0],
  ])('stores nothing for %s', (_, change, code, lastApplied) => {
    const effects = [{ type: 'state_update_reply', code, lastApplied }];
    expect(stepServerSession('used', used, { ...update, ...change })).toEqual({ state: 'used', data: used, effects });
  });

  it.each([
    [4, 'used'],
    [3, 'full'],
  ])('stores update 3 of %i before it replies, and is %s', (maxUpdates, state) => {
    expect(stepServerSession('used', { ...used, maxUpdates }, update)).toMatchObject({
      state,
      effects: [
        { type: 'keepBlob', hint: 0x0102 },
        { code: 0, lastApplied: 3 },
      ],
    });
  });
});

describe("a breach that a client's blob fits", () => {
  const justice = (feeratePerKw, outputIndexes = [0]) => ({ feeratePerKw, outputIndexes });
  const match = {
    height: 100,
    outputIndex: 0,
    justices: [justice(1_000), justice(2_000), justice(3_000, [0, 1])],
    spends: [],
  };
  const spend = (isPenalty, outputIndex = 0) => ({ outputIndex, height: 110, isPenalty });

  it.each([
    ['found', 99, 0, [], 'dropped'],
    ['found', 100, 0, [], 'found'],
    ['offered', 4_131, 0, [], 'offered'],
    ['offered', 4_132, 0, [], 'dropped'],
    ['offered', 110, 0, [spend(true, 1)], 'offered'],
    ['offered', 110, 109, [spend(true)], 'confirmed'],
    ['offered', 110, 109, [spend(false)], 'missed'],
    ['confirmed', 208, 109, [spend(true)], 'confirmed'],
    ['confirmed', 209, 110, [spend(true)], 'done'],
    ['missed', 109, 0, [], 'found'],
  ])('%s, at height %i, final up to %i, with the spends %j, is %s', (from, height, irrevocableHeight, spends, to) => {
    expect(stepClientBreach(from, match, { type: 'chainChanged', height, irrevocableHeight, spends }).state).toBe(to);
  });

  it.each([
    ['the cheapest transaction that pays the feerate', {}, 2_000, [2_000]],
    ['the most expensive one if none does', {}, 9_000, [3_000]],
    ['none cheaper than the one before', { offered: justice(2_000) }, 253, [2_000]],
    ['none with a spent input', { spends: [spend(false, 1)] }, 9_000, [2_000]],
    ['nothing if all have a spent input', { justices: [justice(1_000, [0, 1])], spends: [spend(false, 1)] }, 253, []],
  ])('broadcasts %s', (_, change, feeratePerKw, feerates) => {
    const { state, effects } = stepClientBreach(
      'found',
      { ...match, ...change },
      { type: 'feerateKnown', feeratePerKw },
    );
    expect(effects.map((effect) => effect.justice.feeratePerKw)).toEqual(feerates);
    expect(state).toBe(feerates.length === 0 ? 'found' : 'offered');
  });

  it('keeps up to 16 different justice transactions, the cheapest first', () => {
    const adding = (added, justices = match.justices) =>
      stepClientBreach('found', { ...match, justices }, { type: 'blobOpened', justice: added }).data.justices.map(
        (each) => each.feeratePerKw,
      );
    expect(adding(justice(2_000))).toEqual([1_000, 2_000, 3_000]);
    expect(adding(justice(1_500))).toEqual([1_000, 1_500, 2_000, 3_000]);
    expect(adding(justice(2_000, [0, 1]))).toEqual([1_000, 2_000, 2_000, 3_000]);
    expect([15, 16].map((length) => adding(justice(5), Array(length).fill(justice(1))).length)).toEqual([16, 16]);
  });
});
