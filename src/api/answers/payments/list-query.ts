import type { Page } from '../../../lightning/payments/records.ts';
import type { Input } from '../../contract.ts';
import { requireRight } from '../../rights.ts';
import type { Token } from '../../tokens/token.ts';
import type { NodeNames, OwnChannels } from '../reads.ts';
import { findChannel } from '../refs/find-channel.ts';
import { defined } from './payment-views.ts';

type Asked = Omit<Input<'payments'>, 'status'>;

/**
 * Returns what `caller` asks of a list. Throws `ApiError` if the channel is unknown, or if the caller may not read: the
 * search for a channel tells who the node's peers are.
 */
export function pageOf(
  node: OwnChannels & NodeNames,
  { since, until, paidSince, paidUntil, channel, limit, offset, cursor }: Asked,
  caller: Token | undefined,
): Page {
  if (channel !== undefined) requireRight(caller, ['read'], 'filtering by channel');
  const channelIndex = channel === undefined ? undefined : findChannel(node, channel).snapshot.data.channelIndex;
  return defined({
    sinceMs: since,
    untilMs: until,
    paidSinceMs: paidSince,
    paidUntilMs: paidUntil,
    channelIndex,
    limit,
    offset,
    cursor,
  });
}
