/** Compares the charts of the channel and the HTLC with what `test/harness/channel/taken.ts` has noted. */
import { readFileSync } from 'node:fs';
import type { AnyStateNode } from 'xstate';
import { channelMachine } from '../../machines/channel/channel.machine.ts';
import { htlcMachine } from '../../machines/htlc/htlc.machine.ts';
import { childrenOf, type Transition } from '../../machines/stepping/configuration.ts';
import { transitionId } from '../../machines/stepping/transition-ids.ts';

const transitionsOf = (node: AnyStateNode): Transition[] => [
  ...[...node.transitions.values()].flat(),
  ...(node.always ?? []),
  ...childrenOf(node).flatMap(transitionsOf),
];

/** Returns the ids of all transitions, and of those that the file does not have. */
export function untakenIn(file: string): { readonly all: string[]; readonly untaken: string[] } {
  const taken = new Set(readFileSync(file, 'utf8').split('\n'));
  const all = [channelMachine, htlcMachine].flatMap(({ root }) => transitionsOf(root)).map(transitionId);
  return { all, untaken: all.filter((id) => !taken.has(id)) };
}
