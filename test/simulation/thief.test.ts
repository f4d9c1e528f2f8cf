// @module-tag long
import { describe, expect, it } from 'vitest';
import { Corpus } from '../../src/devnet/testing/scenarios/guided.ts';
import type { Rule } from '../../src/features/signer/rules.ts';
import { effort } from '../harness/effort.ts';
import type { Move, Theft } from '../harness/thief/moves.ts';
import { playTheft, thiefSpace } from '../harness/thief/scenario.ts';

type Short = Move extends infer Each ? (Each extends Move ? Omit<Each, 'block'> : never) : never;

const theft = (moves: readonly Short[], settings: Partial<Theft> = {}): Theft => ({
  world: 'thief',
  ...settings,
  moves: moves.map((move) => ({ ...move, block: 0 })),
});
const HELD = { kind: 'forward', incoming: 'hold' } as const;

/**
 * For each rule, a theft that no other rule prevents. The two that are left out matter only for far larger commitments,
 * and `test/review/signer-vls-commitments.test.ts` tests them.
 */
const THEFTS: Readonly<Record<Exclude<Rule, 'commitment_fee' | 'htlc_limit'>, Theft>> = {
  spending_limit: theft([{ kind: 'offer' }]),
  fee_limit: theft([{ kind: 'spend', feeSat: 300_000 }]),
  channel_limit: theft([{ kind: 'open', feeratePerKw: 5_000, times: 9 }]),
  forward_limit: theft([{ ...HELD, times: 3 }], { evicts: true }),
  new_keys: theft([{ kind: 'open', keys: 'forgotten' }], { ending: 'nothing' }),
  same_terms: theft([{ kind: 'open', switches: true, pushSat: 450_000 }]),
  breach_delay: theft([{ kind: 'open', by: 'peer', delay: 1 }, { kind: 'forward' }]),
  new_funding: theft(
    [
      { kind: 'open', by: 'peer', peer: 'unused' },
      { kind: 'forward', times: 5 },
    ],
    { ending: 'close' },
  ),
  commitment_feerate: theft([{ kind: 'open', feeratePerKw: 200_000 }]),
  commitment_balance: theft([{ kind: 'offer', by: 'peer', sat: 'all' }], { ending: 'nothing' }),
  forward_pending: theft([{ kind: 'forward', incoming: 'fail' }]),
  fee_funds: theft([{ kind: 'spend' }, { kind: 'step', request: 'keys' }, HELD], { ending: 'nothing' }),
  close_settled: theft([HELD, { kind: 'close' }]),
  close_destination: theft([{ kind: 'close', to: 'thief' }]),
  close_final: theft([{ kind: 'close' }, { kind: 'forward' }]),
  close_fees: theft([{ kind: 'open', by: 'peer', times: 9, baits: true }]),
  wallet_inputs: theft([HELD], { grabs: true, idleBlocks: 70 }),
  funding_signed: theft([{ kind: 'open', signs: false }]),
  claim_incoming: theft([HELD]),
  cover_once: theft([{ kind: 'forward', copies: 2 }]),
  cover_committed: theft([{ kind: 'forward', incomingSteps: 2 }]),
  cover_hash: theft([{ ...HELD, hash: 'other' }]),
  cover_amount: theft([{ kind: 'forward', incomingPercent: 10 }]),
  cover_confirmed: theft([{ kind: 'open', by: 'peer', funds: 'never' }, { kind: 'forward' }]),
  cover_size: theft([{ ...HELD, sat: 990, times: 20 }]),
  cover_delta: theft([{ ...HELD, delta: -5, outgoing: 'hold' }]),
  cover_expiry: theft([{ ...HELD, expiry: -40 }]),
};

/** Without one of these rules, the invariant still stops the theft. The others keep fees low, or claims possible. */
const BEHIND_INVARIANT = [
  'new_funding',
  'forward_pending',
  'close_settled',
  'close_destination',
  'close_final',
  'funding_signed',
  'cover_once',
  'cover_committed',
  'cover_hash',
  'cover_amount',
  'cover_confirmed',
] as const;

describe('a thief who controls the node and every peer', () => {
  it.each(Object.entries(THEFTS))('robs a signer only without the rule %s and the invariant', async (rule, each) => {
    const { faults } = await playTheft(each, {}, [rule as Rule, 'holdings']);
    expect(faults).toEqual([expect.stringMatching(/^the owner has lost/)]);
    expect((await playTheft(each)).faults).toEqual([]);
  });

  it.each(BEHIND_INVARIANT)('is stopped by the invariant if only the rule %s is removed', async (rule) => {
    const { faults, story } = await playTheft(THEFTS[rule], { tellsStory: true }, [rule]);
    expect(faults).toEqual([]);
    expect(story).toContain('holdings');
  });

  it.each([
    ['openings that it has asked for', { kind: 'open', halts: 1, times: 9, waitsDay: true }],
    ['payments that it has held', { kind: 'offer', sat: 4_000, times: 3, waitsDay: true }],
  ] as const)('takes nothing by %s on quiet days', async (_name, move) => {
    expect((await playTheft(theft([move]))).faults).toEqual([]);
  });

  it('may spend the limit on each day on which the owner can notice it', async () => {
    const day = [{ kind: 'offer', sat: 4_000 }, { kind: 'resolve' }, { kind: 'day' }] as const;
    const { faults, guidance } = await playTheft(theft([...day, ...day, ...day.slice(0, 2)]));
    expect([faults, guidance?.closeness.loss]).toEqual([[], expect.closeTo(12_000 / 15_000, 1)]);
  });

  it('takes no forward by a revoked commitment that a reorg leaves unconfirmed', async () => {
    const moves: Move[] = [
      { ...HELD, block: 0, outgoing: 'hold' },
      { kind: 'publish', block: 0, channel: 1, which: 'dearest' },
      { kind: 'reorg', block: 1 },
    ];
    expect((await playTheft({ world: 'thief', marketPerKw: 2_500, idleBlocks: 70, moves })).faults).toEqual([]);
  });

  it('finds no theft in a short search', async () => {
    const corpus = new Corpus(thiefSpace(), 1);
    while (corpus.numRuns < effort({ usual: 15, thorough: 150 })) {
      const { sequence, outcome } = await corpus.step((each) => playTheft(each as Theft));
      expect(outcome.faults, JSON.stringify(sequence)).toEqual([]);
    }
  });
});
