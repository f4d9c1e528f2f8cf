import { leadingClose, simpleClosing } from '../../../../machines/channel/simple-closes.ts';
import { isRelayed } from '../../../../machines/commitment/simple-closing-transaction.ts';
import type { LiveChannel } from '../../../channels/live-channel.ts';
import type { Wallet } from '../../../wallet/wallet.ts';
import { ownCommitment } from './pending-api.ts';

/**
 * Whether our commitment may replace a mutual close that no block holds. A commitment costs more and pays later, so
 * this is allowed only where no child can get the close into a block, and the commitment has an anchor of ours.
 */
export function canReplaceClose(
  { wallet, height }: { readonly wallet: Pick<Wallet, 'isPaidBy'>; readonly height: number },
  channel: LiveChannel,
): boolean {
  const { waitingClose } = channel;
  if (waitingClose === undefined) return false;
  if (wallet.isPaidBy(waitingClose.transaction) && !isStuck(channel, height)) return false;
  return ownCommitment(channel)?.outputs.some(({ kind }) => kind === 'local_anchor') === true;
}

/** This node must sign any simple close that its peer pays for, also one that no mempool takes or that is locked. */
function isStuck({ data }: LiveChannel, height: number): boolean {
  const close = leadingClose(data);
  return close !== undefined && (close.terms.locktime > height || !isRelayed(simpleClosing(data, close)));
}
