import type { ChannelSnapshot } from '../../../../../machines/channel/channel.ts';
import { listed } from '../../../../common/listed.ts';
import type { Moment } from '../../../../lightning/channels/moment.ts';
import type { PendingOutput } from '../../closing/pending-view.ts';

/** The story of one entry of a journal is told from these facts. */
export interface Scene extends Pick<Moment, 'entry' | 'effects' | 'sent' | 'channel'> {
  readonly before: ChannelSnapshot;
  readonly after: ChannelSnapshot;
  /** The outputs on chain after the entry, in the order of the channel's rows. */
  readonly outputs: readonly PendingOutput[];
  /** The sentence calls the peer by this name. */
  readonly peer: string;
}

/** Names one or two things, and counts more, since a channel may have hundreds of HTLCs. */
export const named = (names: readonly string[], plural: string): string =>
  names.length > 2 ? `${names.length} ${plural}` : listed(names);

export const confirmations = (depth: number): string => `${depth} ${depth === 1 ? 'confirmation' : 'confirmations'}`;
