/** Finds the arrows and states of a picture that a sentence of the channel's story describes. */
import type { Topic } from '../../../../features/audit/story/types.ts';
import type { LaidOutLink, View } from '../../../statechart/laid-out.ts';
import { boxIn, stepsIn } from './lit.ts';
import type { Hop } from './told.ts';

/** Connects a chart to the story beside it. Sentences are identified by their index. */
export interface StoryLinks {
  readonly sentences: readonly { readonly topics: readonly Topic[] }[];
  readonly chosen: number | undefined;
  /** Chooses a sentence, or clears the choice if that sentence is already chosen. */
  readonly onToggle: (sentence: number) => void;
}

export const isAboutPayments = (topics: readonly Topic[]): boolean =>
  topics.includes('offered') || topics.includes('received');

/** The outputs of a close are claimed within `closing`, so their sentence shares the step into that state. */
function topicsOf({ to }: Hop): Topic[] {
  const [, region, state = ''] = to.split('.');
  if (region === 'funding') return ['splices'];
  if (['opening', 'confirming', 'normal'].includes(state)) return ['opening'];
  if (state === 'closed') return ['balances'];
  return state === 'closing' ? ['close', 'outputs'] : ['close'];
}

export const describes = (topics: readonly Topic[], hop: Hop): boolean =>
  topicsOf(hop).some((topic) => topics.includes(topic));

/** Every completed HTLC takes each commitment through these states. */
const COMMITMENT_CYCLES: Readonly<Record<string, readonly string[]>> = {
  'channel.remoteCommitment': ['signed', 'readyToSign', 'awaitingRevocation', 'signed'],
  'channel.localCommitment': ['current', 'outdated', 'current'],
};

const hasEvent = ({ reasons }: LaidOutLink, event: string): boolean =>
  reasons.some(({ transitions }) => transitions.some((id) => id.includes(`:${event}:`)));

/** Follows an HTLC from its first event until its slot is free again. */
function htlcCycle({ links }: View, event: string): LaidOutLink[] {
  const cycle = links.filter((link) => hasEvent(link, event));
  const onward = links.filter((link) => !hasEvent(link, 'disconnected') && !hasEvent(link, 'signatureRefused'));
  for (const { to } of cycle) if (to !== 'htlc.free') cycle.push(...onward.filter(({ from }) => from === to));
  return cycle;
}

export function arrowsAbout(topics: readonly Topic[], view: View, path: readonly Hop[]): LaidOutLink[] {
  if (view.region === 'htlc')
    return [
      ...(topics.includes('offered') ? htlcCycle(view, 'offer') : []),
      ...(topics.includes('received') ? htlcCycle(view, 'receive') : []),
    ];
  const cycle = COMMITMENT_CYCLES[view.region]?.map((name) => `${view.region}.${name}`);
  if (cycle && isAboutPayments(topics))
    return view.links.filter(({ from, to }) => cycle.some((id, at) => id === from && cycle[at + 1] === to));
  return stepsIn(view, path).flatMap(({ hop, link }) => (describes(topics, hop) ? link : []));
}

/** Returns the targets of the sentence's arrows. The balances belong to the last state that the lifecycle reached. */
export function statesAbout(topics: readonly Topic[], view: View, path: readonly Hop[]): string[] {
  if (!topics.includes('balances') || view.region !== 'channel.lifecycle')
    return arrowsAbout(topics, view, path).map(({ to }) => to);
  return path.flatMap(({ to }) => boxIn(view.shapes, to) ?? []).slice(-1);
}
