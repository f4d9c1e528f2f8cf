import { stateTitle } from '../../../statechart/titles.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import type { Shown } from './shown.ts';

const TONES: Partial<Record<Shown['state'], Tone>> = {
  opening: 'busy',
  confirming: 'busy',
  normal: 'good',
  failed: 'bad',
  fallenBehind: 'bad',
  closed: 'idle',
  abandoned: 'idle',
};

/** Names a channel's state as the chart on the same page does, with the reason why an open channel cannot be used. */
export function StateBadge({ shown: { state, connection, stateValue } }: { readonly shown: Shown }) {
  const isQuiescing = typeof stateValue === 'object' && typeof stateValue['quiescence'] === 'object';
  const isBlocked = state === 'normal' && (isQuiescing || connection !== 'online');
  const reason = stateTitle(isQuiescing ? 'channel.quiescence.paused' : `channel.connection.${connection}`);
  return (
    <Badge tone={isBlocked ? 'warn' : (TONES[state] ?? 'warn')}>
      {stateTitle(`channel.lifecycle.${state}`)}
      {isBlocked && `, but ${reason.toLowerCase()}`}
    </Badge>
  );
}
