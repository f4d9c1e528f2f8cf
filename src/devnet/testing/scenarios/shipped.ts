/** These scenarios come with the package, and run by their names. */
import { hostileScenarios } from '../hostile/scenario.ts';
import { jammingScenarios } from '../jamming/scenarios.ts';
import type { ScenarioInput } from './scenario.ts';

/** Channels open after one block, and forced closes end soon. */
const quick = (...names: string[]) => names.map((name) => ({ name, channel: { minDepth: 1, toSelfDelay: 12 } }));

const line = {
  nodes: quick('alice', 'bob', 'carol'),
  channels: [
    ['alice', 'bob'],
    ['bob', 'carol'],
  ],
} as const;

const pair = { nodes: quick('alice', 'bob') };
/** The first effects after a step belong to the work that the step has begun. */
const soon = { effect: { oneOf: [1, 2, 2, 3, 3, 4, 6, 10] } };

const plainScenarios: Readonly<Record<string, ScenarioInput>> = {
  crashes: {
    description: 'Payments while nodes are killed at any effect, commits fail, disks are slow and clocks are wrong',
    topology: line,
    workload: { pay: 30, burst: 15, keysend: 5, payHeld: 5, decide: 5, setFeerate: 3, mine: { weight: 3, atMost: 8 } },
    faults: { killAt: 15, failCommit: 10, restart: 8, shutDown: 2, start: 20, slowDisk: 8, skewClock: 2 },
    length: [15, 40],
    expect: { calm: true },
  },
  network: {
    description: 'Payments in a ring whose links are slow, cut and partitioned',
    topology: {
      nodes: quick('alice', 'bob', 'carol', 'dave'),
      channels: [...line.channels, ['carol', 'dave'], ['dave', 'alice']],
    },
    workload: { pay: 30, burst: 10, probe: 5, setPolicy: 3 },
    faults: { link: 8, cut: 10, mend: 12, partition: 3, heal: 6, restart: 5 },
    length: [15, 40],
    expect: { calm: true },
  },
  routing: {
    description: 'Rebalances, given routes and AMP over parallel channels, amid traffic, new fees, splices and kills',
    topology: {
      nodes: line.nodes,
      channels: [...line.channels, ['bob', 'alice'], ['alice', 'bob'], ['carol', 'alice']],
    },
    workload: {
      rebalance: 30,
      sendRoutes: 10,
      sendAmp: 10,
      payTerms: 10,
      pay: { weight: 15, amountMsat: ['1000 sat', '400000 sat'] },
      setPolicy: 6,
      splice: 3,
      mine: { weight: 4, atMost: 8 },
    },
    faults: { killAt: 8, failCommit: 3, restart: 2, start: 14, flap: 4 },
    length: [25, 45],
    maxDelayMs: [2, 20, 200],
    finalityBlocks: 6,
  },
  openings: {
    description: 'Channels are opened, used and closed amid cuts, kills and reorgs',
    topology: pair,
    steps: [{ open: { pauseMs: 2_000 } }],
    workload: {
      mine: { weight: 25, blocks: { oneOf: [1, 1, 2, 5] } },
      pay: 15,
      keysend: 5,
      open: { weight: 5, atMost: 2 },
      close: { weight: 8, atMost: 2 },
    },
    faults: {
      cut: 6,
      mend: 10,
      restart: 8,
      killAt: { weight: 10, ...soon },
      start: 10,
      reorg: 6,
      slowDisk: 3,
      lagChain: 6,
      chainAway: 5,
      chainBack: 5,
    },
    length: [10, 30],
    maxDelayMs: [2, 20, 200],
    finalityBlocks: 6,
  },
  races: {
    description: 'The first seconds of a channel, in which messages cross, links flap, disks are slow and turns fail',
    topology: pair,
    steps: [
      { link: { profile: { oneOf: ['lan', 'continents', 'tor'] }, pauseMs: 0 } },
      { open: { from: 'alice', to: 'bob', pauseMs: 8_000 } },
      { slowDisk: { pauseMs: 0 } },
      { mine: { blocks: { oneOf: [1, 6] } } },
    ],
    workload: { keysend: 10, burst: 5, setFeerate: 3, close: { weight: 6, atMost: 1 } },
    faults: { flap: 8, failTurn: 6, slowDisk: 2, lagChain: 1, restart: 3 },
    length: [4, 12],
    finalityBlocks: 3,
    expect: { calm: true },
  },
  sweeps: {
    description:
      'One force close whose fees are bumped, amid reorgs, with a peer that may stay offline until it is resolved',
    topology: { ...pair, channels: [['alice', 'bob']] },
    steps: [
      { payHeld: { amountMsat: { oneOf: ['5000 sat', '50000 sat'] }, pauseMs: 1_000 } },
      { fees: { pauseMs: 0 } },
      'forceClose',
    ],
    workload: { mine: { weight: 10, atMost: 6 }, bumpFee: 8 },
    faults: {
      reorg: { weight: 5, atMost: 2 },
      fees: 2,
      withhold: 1,
      kill: 2,
      killAt: { weight: 2, ...soon },
      start: 2,
    },
    length: [3, 12],
    finalityBlocks: 6,
    expect: { closesAlone: true },
  },
  closes: {
    description: 'Force closes with HTLCs in flight, amid fee spikes, picky miners, reorgs and a chain that lags',
    topology: line,
    steps: [{ payHeld: { from: 'alice', to: 'carol', amountMsat: '30000 sat', pauseMs: 1_000 } }],
    workload: {
      pay: { weight: 4, amountMsat: '20000 sat' },
      keysend: { weight: 4, amountMsat: '100 sat' },
      payHeld: { weight: 8, amountMsat: '50000 sat' },
      decide: 5,
      forceClose: 8,
      close: 1,
      faucet: 1,
      mine: { weight: 30, atMost: 12 },
    },
    faults: {
      reorg: { weight: 8, atMost: 3 },
      fees: 8,
      withhold: 4,
      killAt: 5,
      restart: 4,
      start: 8,
      cut: 2,
      mend: 3,
      lagChain: 2,
      chainAway: 1,
      chainBack: 4,
    },
    length: [15, 35],
    finalityBlocks: 6,
  },
  splices: {
    description: 'Splices and their RBF attempts under traffic, amid cuts, kills at any effect, reorgs and closes',
    topology: line,
    steps: ['splice'],
    workload: {
      splice: 14,
      bumpSplice: 8,
      burst: 8,
      pay: 8,
      payHeld: 2,
      decide: 2,
      setFeerate: 2,
      mine: { weight: 14, atMost: 10, blocks: { oneOf: [1, 1, 2] } },
      close: { weight: 1, atMost: 1 },
      forceClose: { weight: 1, atMost: 1 },
    },
    faults: {
      killAt: 10,
      restart: 3,
      start: 14,
      flap: 8,
      failCommit: 2,
      slowDisk: 2,
      lagChain: 2,
      // After more of them a locked splice could be missing for so long that the nodes rightly raise an alarm.
      reorg: { weight: 6, atMost: 2 },
    },
    length: [15, 35],
    maxDelayMs: [2, 20, 200],
    finalityBlocks: 6,
  },
};

/** Returns a scenario with validating signers, which are killed too. */
function withSigners(name: string, ...signers: string[]): Record<string, ScenarioInput> {
  const scenario = plainScenarios[name] as ScenarioInput;
  const description = `The scenario ${name}, in which ${signers.join(' and ')} have validating signers`;
  const faults = { ...scenario.faults, killSigner: 10, start: 20 };
  return { [`signer-${name}`]: { ...scenario, description, signers, faults } };
}

export const shippedScenarios: Readonly<Record<string, ScenarioInput>> = {
  ...plainScenarios,
  ...withSigners('crashes', 'alice', 'bob'),
  ...withSigners('openings', 'alice', 'bob'),
  ...withSigners('closes', 'bob', 'carol'),
  ...hostileScenarios,
  ...jammingScenarios,
};
