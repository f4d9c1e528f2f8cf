import { stateTitle } from '../../../statechart/titles.ts';
import { ChannelState } from '../../ui/badge.tsx';
import type { Shown } from './shown.ts';

/** Names a channel's state as the chart on the same page does, or else the reason why an open channel cannot be used. */
export function StateBadge({ shown: { state, connection, stateValue } }: { readonly shown: Shown }) {
  const isQuiescing = typeof stateValue === 'object' && typeof stateValue['quiescence'] === 'object';
  const reason = stateTitle(isQuiescing ? 'channel.quiescence.paused' : `channel.connection.${connection}`);
  return <ChannelState state={state} connection={reason.toLowerCase()} />;
}
