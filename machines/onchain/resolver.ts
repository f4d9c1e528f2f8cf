import { createActor, type AnyStateMachine } from 'xstate';
import { cachedLogic } from '../stepping/cached-logic.ts';
import { outputCharts } from './output-charts.ts';
import type { Depths, OutputEffect, OutputEvent, OutputRow, OutputState } from './output.ts';

export interface ResolverStep {
  readonly row: OutputRow;
  readonly effects: readonly OutputEffect[];
}

/**
 * Applies one event to an output's row. Returns the new row, or the same object if nothing changed.
 *
 * The output's actor exists only during this call and needs no storage of its own. Output rows are part of the
 * channel's data, so they are journaled and recovered along with the channel.
 */
export function resolve(row: OutputRow, event: OutputEvent, depths: Depths): ResolverStep {
  const effects: OutputEffect[] = [];
  const machine: AnyStateMachine = outputCharts[row.kind];
  const context = { row, depths, emit: (effect: OutputEffect) => void effects.push(effect) };
  // Most blocks change nothing, and starting an actor costs far more than evaluating the guards.
  if (!cachedLogic(machine).resolveState({ value: row.state, context }).can(event)) return { row, effects };
  const actor = createActor(machine, { snapshot: machine.resolveState({ value: row.state, context }), input: context });
  actor.start();
  actor.send(event);
  const { value, context: after } = actor.getSnapshot();
  actor.stop();
  const state = value as OutputState;
  const next: OutputRow = after.row;
  return { row: state === row.state ? next : { ...next, state }, effects };
}
