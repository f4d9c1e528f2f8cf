/** Tests for `ChannelTable.where` that several components share. On a hub, few channels pass any of them. */
import { isResolvingOnChain } from '../../../machines/channel/lifecycle.ts';
import { isDualFundingPending } from '../../../machines/channel/splice/attempts.ts';
import type { ChannelTest } from './channel-table.ts';

export const isUnconfirmed: ChannelTest = ({ isConfirmed }) => !isConfirmed;
export const isOnChain: ChannelTest = ({ lifecycle }) => isResolvingOnChain(lifecycle);
export const hasPendingDualFunding: ChannelTest = ({ data }) => isDualFundingPending(data);
export const hasSplices: ChannelTest = ({ data }) => data.splices !== undefined;
export const awaitsClosingTransaction: ChannelTest = ({ lifecycle, data }) =>
  isResolvingOnChain(lifecycle) && data.fundingSpend === undefined;
