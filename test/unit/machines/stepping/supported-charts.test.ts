// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { expect, it } from 'vitest';
import { assign, createMachine, log, raise, createActor } from 'xstate';
import { cachedLogic } from '../../../../machines/stepping/cached-logic.ts';

it('takes raised, eventless, wildcard and done transitions in the order of XState', () => {
  const region = (name) => ({
    initial: 'busy',
    states: { busy: { on: { [name]: 'done' } }, done: { type: 'final', entry: 'note' } },
  });
  const config = {
    context: { count: 0 },
    initial: 'both',
    entry: 'note',
    on: { '*': { actions: 'note' } },
    states: {
      both: {
        type: 'parallel',
        on: { go: { actions: ['count', 'raiseLeft', 'note'] } },
        always: { guard: 'isFirst', actions: ['note', 'count'] },
        onDone: { target: 'after', actions: 'note' },
        states: {
          left: { ...region('left'), onDone: { actions: 'note' } },
          right: { ...region('right'), onDone: { actions: 'note' } },
        },
      },
      after: {},
    },
  };
  function traceOf(logicOf) {
    const trace = [];
    const actions = {
      note: ({ context, event }) => trace.push(`${event.type} ${context.count}`),
      count: assign(({ context }) => ({ count: context.count + 1 })),
      raiseLeft: raise({ type: 'left' }),
    };
    const actor = createActor(
      logicOf(createMachine(config, { actions, guards: { isFirst: ({ context }) => context.count === 1 } })),
    ).start();
    for (const type of ['other', 'go', 'go', 'right', 'other']) {
      actor.send({ type });
      trace.push(actor.getSnapshot().value);
    }
    return [...trace, actor.stop().getSnapshot().status];
  }
  const trace = traceOf(cachedLogic);
  expect(trace).toEqual(traceOf((machine) => machine));
  expect(trace.slice(-2)).toEqual(['after', 'stopped']);
});

it.each([
  ['an unknown name', undefined],
  ['an assign of an object', assign({ count: 1 })],
  ['a delayed raise', raise({ type: 'go' }, { delay: 5 })],
  ['another built-in', log('go')],
])('refuses an action that is %s', (_, act) => {
  const machine = createMachine(
    { initial: 'a', states: { a: { entry: ['fine', 'act'] } } },
    { actions: { fine() {}, act } },
  );
  expect(() => cachedLogic(machine)).toThrow('has an action that');
});

it.each([
  ['is a history state', { initial: 'a', states: { a: {}, b: { type: 'history' } } }],
  ['ends the actor', { initial: 'a', states: { a: { type: 'final' } } }],
  ['invokes an actor', { invoke: { src: 'other' } }],
  ['takes events by a prefix', { on: { 'a.*': {} } }],
  ['has an action that', { on: { go: { actions: () => {} } } }],
  ['has an action that', { after: { 5: {} } }],
] as const)('refuses a chart with a state that %s', (fault, config) => {
  expect(() => cachedLogic(createMachine(config))).toThrow(fault);
});
