import { isStuck, leadingClose } from '../../../../machines/channel/simple-close/closes.ts';
import { ownersAnchor } from '../../../../machines/commitment/commitment-transaction.ts';
import type { Wallet } from '../../../bitcoin/wallet/wallet.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { ownCommitment } from './pending-api.ts';

/**
 * Whether our commitment may replace an unconfirmed mutual close. A commitment costs more and pays later, so
 * this is allowed only where the close cannot be fee-bumped by CPFP, and the commitment has an anchor of ours.
 */
export function canReplaceClose(
  { wallet, height }: { readonly wallet: Pick<Wallet, 'isPaidBy'>; readonly height: number },
  channel: LiveChannel,
): boolean {
  const { waitingClose, data } = channel;
  if (waitingClose === undefined) return false;
  const leading = leadingClose(data);
  if (wallet.isPaidBy(waitingClose.transaction) && !(leading && isStuck(data, leading, height))) return false;
  const own = ownCommitment(channel);
  return own !== undefined && ownersAnchor(own) !== undefined;
}
