/**
 * These shipped scenarios jam Bob, who forwards Alice's honest payments to Carol and Dave. Mallory pays Trudy, who
 * holds.
 */
import type { NodeInput } from '../../topology/topology.ts';
import type { ScenarioInput } from '../scenarios/scenario.ts';

const accepting = (name: string, maxAcceptedHtlcs: number): NodeInput => ({ name, channel: { maxAcceptedHtlcs } });

/** Trudy is behind Carol, whose own limits are off so that only Bob's count. */
const behindCarol = (maxAcceptedHtlcs: number): ScenarioInput['topology'] => ({
  nodes: [
    'alice',
    'bob',
    { name: 'carol', channel: { maxAcceptedHtlcs }, jamming: { slotsPercent: 100, liquidityPercent: 100 } },
    'dave',
    'mallory',
    'trudy',
  ],
  channels: [
    ['alice', 'bob'],
    ['bob', 'carol', 2_000_000],
    ['bob', 'dave'],
    ['mallory', 'bob', 4_000_000],
    ['carol', 'trudy', 4_000_000],
  ],
});

const honest = (to: string, weight: number) => ({ weight, from: 'alice', to, amountMsat: '2000 sat', pauseMs: 5_000 });
const workload = { pay: honest('carol', 3), keysend: honest('dave', 1) };
const flood = { from: 'mallory', to: 'trudy', pauseMs: 5_000 };
const hold = { node: 'trudy', pauseMs: 1_000 };

export const jammingScenarios: Readonly<Record<string, ScenarioInput>> = {
  'jam-slots': {
    description: 'Slow jamming: 483 tiny HTLCs stay in a channel, beside honest payments',
    topology: behindCarol(483),
    steps: [{ hold }, { flood: { ...flood, count: 483 } }],
    workload,
    length: 40,
  },
  'jam-liquidity': {
    description: "Slow jamming: more and more HTLCs are held, until they lock all of a channel's outbound liquidity",
    topology: behindCarol(483),
    steps: [{ hold }],
    workload: { pay: { ...honest('carol', 1), amountMsat: '5000 sat' } },
    faults: { flood: { ...flood, weight: 1, count: 1, amountMsat: '40000 sat' } },
    length: 70,
  },
  'jam-fast': {
    description: 'Fast jamming: HTLCs stay for 20 seconds in a channel with 30 slots, and new ones follow',
    topology: behindCarol(30),
    steps: [{ hold: { ...hold, seconds: 20 } }],
    workload,
    faults: { flood: { ...flood, weight: 2, count: 25 } },
    length: 50,
  },
  'jam-sink': {
    description: 'A sink holds the honest payments that it gets, until the channel of their payer is full',
    topology: {
      nodes: ['alice', accepting('bob', 30), 'carol', accepting('trudy', 30)],
      channels: [
        ['alice', 'bob'],
        ['bob', 'carol'],
        ['bob', 'trudy'],
      ],
    },
    steps: [{ hold }],
    workload: { pay: honest('carol', 1), keysend: honest('trudy', 1) },
    length: 110,
  },
  'jam-expiry': {
    description: 'One small HTLC stays beyond its expiry, so that its channel is force closed',
    topology: {
      nodes: ['alice', 'bob', 'carol', 'mallory', 'trudy'],
      channels: [
        ['alice', 'bob'],
        ['bob', 'carol'],
        ['mallory', 'bob'],
        ['bob', 'trudy'],
      ],
    },
    steps: [
      { hold: { ...hold, pastExpiry: true } },
      { flood: { ...flood, count: 1, amountMsat: '1000 sat' } },
      // With more blocks at once, Bob would miss the deadline of his commitment.
      ...Array.from({ length: 6 }, () => ({ mine: { blocks: 10, pauseMs: 1_000 } })),
    ],
    workload: { pay: honest('carol', 1) },
    length: 4,
    finalityBlocks: 6,
  },
};
