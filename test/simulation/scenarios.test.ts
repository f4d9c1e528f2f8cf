// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runCommandLine } from '../../src/cli/main.ts';
import { loadScenario, scenarioOf } from '../../src/devnet/testing/scenarios/load.ts';
import { planOf } from '../../src/devnet/testing/scenarios/plan.ts';
import { play } from '../../src/devnet/testing/scenarios/play.ts';
import { shrink } from '../../src/devnet/testing/scenarios/search.ts';
import { shippedScenarios } from '../../src/devnet/testing/scenarios/shipped.ts';
import type { Stage } from '../../src/devnet/testing/scenarios/step.ts';
import { minerAddress } from '../../src/devnet/testing/simulated/chain.ts';
import { faultsOf } from '../../src/devnet/testing/simulated/invariants.ts';
import { effort } from '../harness/effort.ts';
import { hostedMesh, LINE } from '../harness/mesh/test-meshes.ts';

const SEEDS = effort({ usual: 1, thorough: 5 });
const PAIR = 'topology:\n  channels: [[alice, bob]]\n';

const folder = mkdtempSync(join(tmpdir(), 'runnel-scenarios-'));
afterAll(() => rmSync(folder, { recursive: true }));

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

const lookForBob = ({ mesh }: Stage): unknown => mesh.node('bob');

async function simulate(...args: string[]) {
  const printed = { out: '', err: '' };
  const status = await runCommandLine(['simulate', ...args], {
    environment: {},
    out: (text) => void (printed.out += String(text)),
    err: (text) => void (printed.err += text),
  });
  return { status, ...printed };
}

/** In about half of the seeds, a peer returns a rebalance over the wrong channel. */
const MORE: Record<string, number> = { routing: 4 };
/** The scenarios of jamming take seconds each, and their seeds differ little. */
const seedsOf = (name: string): number => (name.startsWith('jam-') ? Number(SEEDS > 1) : SEEDS * (MORE[name] ?? 1));

describe.each(Object.keys(shippedScenarios).filter(seedsOf))('the shipped scenario %s', (name) => {
  it('runs without a fault', async () => {
    const scenario = await loadScenario(name);
    for (let seed = 1; seed <= seedsOf(name); seed++)
      expect((await play(scenario, planOf(scenario, seed))).faults).toEqual([]);
  });
});

it.each(['races', 'sweeps'])('gives the same journals for one seed of %s', async (name) => {
  const scenario = await loadScenario(name);
  const run = (seed: number) => play(scenario, planOf(scenario, seed), { tellsStory: true });
  const [first, other, again] = [await run(2), await run(3), await run(2)];
  expect(first.journals).toHaveLength(2);
  expect(again).toEqual(first);
  expect(other.journals).not.toEqual(first.journals);
});

describe('a scenario file', () => {
  const amountsOf = async (range: string): Promise<bigint[]> => {
    const text = `${PAIR}workload:\n  pay: { weight: 1, amountMsat: ${range} }\nlength: 30`;
    return planOf(await loadScenario(file('range.yaml', text)), 1).steps.map(
      ({ fields }) => fields['amountMsat'] as bigint,
    );
  };

  it('may name its topology by file, and have numbers in quotes', async () => {
    file('pair.yaml', 'channels: [[alice, bob, 300k]]');
    const text = 'x-often: &often "3"\ntopology: pair.yaml\nworkload: { pay: *often }\nlength: ["2", "4"]';
    expect(await loadScenario(file('named.yaml', text))).toMatchObject({
      topology: { channels: [{ capacitySat: 300_000n }] },
      workload: { pay: { weight: 3 } },
      length: [2, 4],
    });
  });

  it.each(['[2000, 5000]', '[2 sat, 5 sat]', '2-5 sat', '2k..5k'])('draws amounts from the range %s', async (range) => {
    const amounts = await amountsOf(range);
    expect(amounts.filter((each) => each < 2_000n || each > 5_000n)).toEqual([]);
    expect(new Set(amounts).size).toBeGreaterThan(20);
  });

  it.each([
    ['[5000, 2000]', 'the smaller amount first'],
    ['[1,000, 5,000]', 'without commas'],
    ['[0, 5000000]', 'expected 1 to'],
  ])('refuses the range %s', (range, cause) => expect(amountsOf(range)).rejects.toThrow(cause));
});

describe('a plan', () => {
  const scenario = scenarioOf({
    topology: { channels: [['alice', 'bob']], nodes: ['alice', 'bob', 'carol'] },
    steps: ['heal', { kill: { node: 'bob', pauseMs: 7 } }],
    workload: { pay: { weight: 1, from: 'carol' } },
    faults: { cut: { weight: 100, atMost: 2 } },
    length: 20,
  });

  it('depends on the seed alone', () => {
    expect(planOf(scenario, 1)).toEqual(planOf(scenario, 1));
    expect(planOf(scenario, 2).steps).not.toEqual(planOf(scenario, 1).steps);
  });

  it('picks among the values that the scenario offers', () => {
    const workload = { mine: { weight: 1, blocks: { oneOf: [2, 6] } } };
    const { steps } = planOf(scenarioOf({ topology: { nodes: ['alice'] }, workload }), 1);
    expect(new Set(steps.map(({ fields }) => fields['blocks']))).toEqual(new Set([2, 6]));
  });

  it('keeps what the scenario gives, and draws the rest', () => {
    const { steps } = planOf(scenario, 1);
    expect(steps).toHaveLength(22);
    expect(steps[1]).toEqual({ kind: 'kill', fields: { node: 'bob' }, pauseMs: 7 });
    expect(steps.filter(({ kind }) => kind === 'cut')).toHaveLength(2);
    const ends = steps.filter(({ kind }) => kind === 'pay').map(({ fields }) => `${fields['from']} ${fields['to']}`);
    expect(new Set(ends)).toEqual(new Set(['carol alice', 'carol bob']));
  });
});

it('shrinks a list to the items that a failure needs', async () => {
  const all = Array.from({ length: 60 }, (_, index) => index);
  expect(await shrink(all, async (rest) => [3, 30, 59].every((item) => rest.includes(item)))).toEqual([3, 30, 59]);
  expect(await shrink(all, async () => true)).toEqual([]);
});

it('accounts for a faucet payment and a forced close, and misses no satoshi', async () => {
  const scenario = scenarioOf({
    topology: { channels: [['alice', 'bob']] },
    steps: [
      { faucet: { to: 'bob' } },
      { payHeld: { from: 'alice', amountMsat: 50_000_000, pauseMs: 1_000 } },
      { forceClose: { a: 'alice' } },
    ],
    length: 0,
    finalityBlocks: 3,
  });
  let withOneLess: string[] = [];
  const { faults } = await play(scenario, planOf(scenario, 1), {
    inspect({ simulated, host }) {
      const { wallet } = simulated('bob').node;
      const balance = wallet.balance();
      wallet.balance = () => ({ ...balance, confirmedSat: balance.confirmedSat - 1n });
      withOneLess = faultsOf(host!.simulation);
    },
  });
  expect(faults).toEqual([]);
  expect(withOneLess).toEqual([expect.stringContaining("bob's wallet counts")]);
});

it('finds no fault with a second payer of an invoice, who comes too late', async () => {
  const { mesh } = await hostedMesh('late', { channels: LINE });
  const { invoice } = await mesh.node('bob').invoice({ amountMsat: 5_000n });
  expect((await mesh.node('alice').pay({ invoice })).status).toBe('succeeded');
  expect((await mesh.node('carol').pay({ invoice })).status).toBe('failed');
  expect(await mesh.faults()).toEqual([]);
});

it('finds money that leaves a mesh whose owners only pay and close', async () => {
  const { mesh, host } = await hostedMesh('stray', { channels: LINE });
  const [alice, bob] = [mesh.node('alice'), mesh.node('bob')];
  await alice.withdraw({ address: minerAddress, amountSat: 50_000n });
  await alice.close({ channel: bob.nodeId, address: minerAddress });
  await mesh.removeChannel('bob', 'carol');
  await mesh.settle();
  expect(await mesh.faults()).toEqual([]);
  host.simulation.allowsHardship = false;
  expect(new Set((await mesh.faults()).map((fault) => fault.replace(/^\w+ (\w+) \d+/, '$1')))).toEqual(
    new Set(['spends sat of alice, and funds no channel', 'pays sat of a channel to no wallet']),
  );
  // Some tests expect a problem, and still rely on the other checks.
  host.simulation.world.problem('alice sends error');
  expect(await mesh.faults()).toContainEqual(expect.stringContaining('funds no channel'));
});

it.each([
  ['a step names no node', { steps: ['own'], stepKinds: { own: { run: lookForBob } } }, 'the mesh has no node bob'],
  ['a check returns false', { checks: { rich: () => false } }, 'rich: false'],
  ['a check returns a line', { checks: { rich: () => 'she is poor' } }, 'rich: she is poor'],
])('fails a seed if %s', async (_, fields, fault) => {
  const scenario = scenarioOf({ topology: { nodes: ['alice'] }, ...fields });
  expect((await play(scenario, planOf(scenario, 1))).faults).toEqual([expect.stringContaining(fault)]);
});

describe('runnel simulate', () => {
  it('shrinks a seed that fails, and prints the command that replays it', async () => {
    const steps = 'steps:\n  - heal\n  - pay: { from: alice, amountMsat: 1 btc }\n  - mine\n';
    const path = file('too-much.yaml', `${PAIR}${steps}expect: { paidPercent: 100 }\n`);
    const found = await simulate(path, '--json');
    const { failure } = JSON.parse(found.out) as { failure: { replay: string } };
    expect(found.status).toBe(1);
    expect(failure.replay).toBe(`runnel simulate ${path} --seed 1 --steps 2`);
    const again = await simulate(...failure.replay.split(' ').slice(2));
    expect(again.status).toBe(1);
    expect(again.out).toContain('0 of 1 payments succeeded, expected 100%');
  });

  it("runs a module's own steps and checks", async () => {
    const module = `export default {
      topology: { nodes: ['alice'] },
      steps: ['bill'],
      stepKinds: { bill: { run: ({ mesh }) => mesh.node('alice').invoice({ amountMsat: 5n }) } },
      checks: { unpaid: async (mesh) => (await mesh.node('alice').invoices()).invoices.map((each) => each.status) },
    };`;
    const { out } = await simulate(file('own.mjs', module), '--seed', '1', '--steps', '1');
    expect(out).toContain('unpaid: open');
  });

  it.each([
    ['faults: { explode: 1 }', 'line 3: faults.explode: no such step'],
    ['steps:\n  - kill: { node: carl }', 'line 4: steps[0].kill: the topology has no node carl'],
    ['workload: { pay: { weight: 1, amount: 5 } }', 'a payment has no field amount'],
    ['faults: { kill: { weight: 1, node: { oneOf: [alice, bob, carl] } } }', 'the topology has no node carl'],
    ['length: [9, 3]', 'the smaller number first'],
  ])('names the mistake in %j', async (text, message) => {
    const { status, err } = await simulate(file('wrong.yaml', `${PAIR}${text}\n`));
    expect(err).toContain(message);
    expect(status).toBe(2);
  });
});
