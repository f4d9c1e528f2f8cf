/** Plays one seed of a scenario several times, to show what held HTLCs cost a node and what its settings change. */
import { InputError } from '../../../common/input/errors.ts';
import { MeshError } from '../mesh-error.ts';
import { planOf, type Plan } from '../scenarios/plan.ts';
import { play } from '../scenarios/play.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import { holdersOf, type Step } from '../scenarios/step.ts';
import { variantsOf, type JammingReport, type JammingRun, type ReportTerms, type Variant } from './report.ts';
import { watchToll, type Toll } from './toll.ts';

/** The pause of a jammer's step stays, so that honest payments come at the same moments in every run. */
const unjammed = (step: Step): Step =>
  step.kind === 'hold' || step.kind === 'flood' ? { ...step, kind: 'wait', fields: {} } : step;

/** Throws `InputError` if the scenario lacks the node or a holder, and `MeshError` if a run has a fault. */
export async function compareJamming(
  scenario: Scenario,
  seed: number,
  terms: ReportTerms,
  onRun: (name: string) => void = () => {},
): Promise<JammingReport> {
  const plan = planOf(scenario, seed);
  const names = plan.topology.nodes.map(({ name }) => name);
  if (!names.includes(terms.node))
    throw new InputError('invalid_file', `the scenario has no node ${terms.node}: it has ${names.join(', ')}`);
  if (holdersOf(plan.steps).length === 0)
    throw new InputError(
      'invalid_file',
      `no node holds HTLCs in seed ${seed}: add a step such as hold: { node: carol }`,
    );
  const runs: JammingRun[] = [];
  for (const variant of variantsOf(plan.topology, terms)) {
    onRun(variant.name);
    const toll = await tollOf(scenario, plan, variant, terms.node);
    runs.push({ name: variant.name, ...toll, incomeLostMsat: (runs[0] ?? toll).earnedMsat - toll.earnedMsat });
  }
  return { node: terms.node, seed, runs };
}

async function tollOf(scenario: Scenario, plan: Plan, { name, topology, isJammed }: Variant, node: string) {
  let read: (() => Toll) | undefined;
  let toll: Toll | undefined;
  // Failed payments and closed channels are what the report counts. Money must still add up.
  const lenient = { ...scenario, expect: { ...scenario.expect, calm: false, paidPercent: 0 }, checks: {} };
  const { faults } = await play(
    lenient,
    { ...plan, topology, steps: isJammed ? plan.steps : plan.steps.map(unjammed) },
    {
      prepare: ({ host }) => void (read = host && watchToll(host, node, holdersOf(plan.steps))),
      inspect: () => (toll = read?.()),
    },
  );
  if (toll !== undefined && faults.length === 0) return toll;
  throw new MeshError('seed_failed', `the run "${name}" of seed ${plan.seed} fails: ${faults.slice(0, 5).join('; ')}`);
}
