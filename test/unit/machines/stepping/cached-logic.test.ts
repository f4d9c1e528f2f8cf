// @module-tag long
import { describe, expect, it } from 'vitest';
import { assign, createActor, createMachine, raise, type AnyStateMachine, type AnyStateNode } from 'xstate';
import { peerStorageMachine } from '../../../../machines/backup/peer-storage.machine.ts';
import { channelMachine } from '../../../../machines/channel/channel.machine.ts';
import { forwardingMachine } from '../../../../machines/forwarding/forwarding.machine.ts';
import { htlcMachine } from '../../../../machines/htlc/htlc.machine.ts';
import { invoiceMachine } from '../../../../machines/invoice/invoice.machine.ts';
import { paymentMachine } from '../../../../machines/payment/payment.machine.ts';
import { peerMachine } from '../../../../machines/peer/peer.machine.ts';
import { cachedLogic } from '../../../../machines/stepping/cached-logic.ts';
import { childrenOf } from '../../../../machines/stepping/configuration.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';

/** A chart with many states gets one walk from each. */
const LEAST_WALKS = 100;
const EVENTS_A_WALK = 25;

const statesIn = (node: AnyStateNode): AnyStateNode[] => [node, ...childrenOf(node).flatMap(statesIn)];

/**
 * Walks through a chart whose guards toss a coin and whose actions only note that they ran. Returns every guard that
 * was asked, every action, and the states after each event.
 */
function walk(chart: AnyStateMachine, logicOf: (machine: AnyStateMachine) => AnyStateMachine) {
  const random = new Seeded(chart.id);
  const trace: string[] = [];
  const note = (name: string, { context, event }: { context: Record<string, number>; event: { type: string } }) =>
    void trace.push(`${name} at ${event.type} after ${context['steps']}`);
  const anyEvent = (nodes: readonly AnyStateNode[]) => ({
    type: random.pick(
      [...nodes.flatMap((node) => [...node.transitions.keys()]), 'unheardOf'].filter((type) => !/\*|\./.test(type)),
    ),
  });
  const actionLike = (name: string, kind: unknown) => {
    if (kind === 'xstate.raise')
      return raise(
        (args) => (note(name, args), random.chance(50) ? anyEvent(statesIn(chart.root)) : { type: 'unheardOf' }),
      );
    if (kind === 'xstate.assign') return assign((args) => (note(name, args), { steps: args.context['steps'] + 1 }));
    return (args: Parameters<typeof note>[1]) => note(name, args);
  };
  const { guards, actions } = chart.implementations;
  const logic = logicOf(
    createMachine({ ...chart.config, context: { steps: 0 } }, {
      guards: Object.fromEntries(
        Object.keys(guards).map((name) => [
          name,
          (args: Parameters<typeof note>[1]) => (note(name, args), random.chance(40)),
        ]),
      ),
      actions: Object.fromEntries(
        Object.entries(actions).map(([name, action]) => [name, actionLike(name, Object(action).type)]),
      ),
    } as never),
  );
  // Random events seldom lead far, so most walks begin in a state of the chart, as after a restart.
  const starts = statesIn(logic.root).map(({ path }) =>
    path.reduceRight<object | string>((inner, key, index) => (index === path.length - 1 ? key : { [key]: inner }), {}),
  );
  for (let count = 0; count < Math.max(LEAST_WALKS, starts.length); count++) {
    const value = starts[count % starts.length] as never;
    const snapshot = logic.resolveState({ value, context: { steps: 0 } });
    const actor = createActor(logic, count % starts.length === 0 ? {} : { snapshot }).start();
    for (let step = 0; step < EVENTS_A_WALK; step++) {
      const before = actor.getSnapshot();
      actor.send(anyEvent(before._nodes));
      const after = actor.getSnapshot();
      trace.push(
        JSON.stringify([after.value, [...after.tags], after.status, after.context, after.context === before.context]),
      );
    }
    actor.stop();
    trace.push(actor.getSnapshot().status);
  }
  return trace;
}

describe.each([
  channelMachine,
  htlcMachine,
  paymentMachine,
  invoiceMachine,
  forwardingMachine,
  peerMachine,
  peerStorageMachine,
])('the chart $id with cached steps', (chart) => {
  it('asks the same guards, runs the same actions and reaches the same states as with XState alone', () => {
    const plain = walk(chart, (machine) => machine);
    const trace = walk(chart, cachedLogic);
    const first = plain.findIndex((line, index) => line !== trace[index]);
    const around = (lines: string[]) => (first === -1 ? [] : lines.slice(Math.max(0, first - 5), first + 1));
    expect(around(trace)).toEqual(around(plain));
    expect(trace.length).toBe(plain.length);
  });
});

it('leaves the actor in error if an action throws', () => {
  const fault = new Error('fault');
  const fail = assign(() => {
    throw fault;
  });
  const actor = createActor(cachedLogic(createMachine({ on: { go: { actions: 'fail' } } }, { actions: { fail } })));
  const errors: unknown[] = [];
  actor.subscribe({ error: (error) => errors.push(error) });
  actor.start().send({ type: 'go' });
  expect(errors).toEqual([fault]);
});
