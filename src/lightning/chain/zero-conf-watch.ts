import { equals } from 'uint8arrays';
import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData, Funding } from '../../../machines/channel/data.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { isResolvingOnChain } from '../../../machines/channel/lifecycle.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { isUnconfirmed } from '../channels/channel-tests.ts';
import { failureWords } from '../channels/entry-words.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { nameOf } from './onchain-resolver.ts';
import { PATIENCE_BLOCKS } from './unconfirmed.ts';

/** The grace period, in blocks, for a funding transaction to reach our mempool. The opener may broadcast it late. */
const RELAY_BLOCKS = 3;
/**
 * The number of blocks for which a light node trusts that the peer's funding transaction exists. A light node cannot
 * look for that transaction in the mempool. If the transaction is still unconfirmed after this many blocks, we treat it
 * as missing.
 */
const LIGHT_TRUST_BLOCKS = 12;

export interface ZeroConfWatchOptions {
  readonly channels: Pick<ChannelManager, 'where'>;
  readonly chain: Pick<Chain, 'unspentOutput' | 'light'>;
  readonly wallet: Pick<Wallet, 'conflictHeight'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  /** The number of confirmations at which we consider a block safe from reorgs. */
  readonly irrevocableDepth: number;
  readonly submit: (channelIndex: number, event: ExternalChannelEvent) => void;
}

/**
 * Watches the unconfirmed funding transactions of zero-conf channels. Tells each channel whether its funding
 * transaction can still confirm, and raises alarms.
 *
 * If we opened the channel, our wallet detects a double spend of the funding inputs. If the peer opened the channel, we
 * do not know the inputs. In that case we can only detect that the funding transaction is missing from the mempool.
 */
export class ZeroConfWatch {
  readonly #options: ZeroConfWatchOptions;
  readonly #absent = new WeakSet<LiveChannel>();

  constructor(options: ZeroConfWatchOptions) {
    this.#options = options;
  }

  /** Must be called when all blocks up to `height` are processed. Rejects if the chain backend is unreachable. */
  async watch(height: number): Promise<void> {
    const waiting = this.#options.channels.where(isUnconfirmed).flatMap((channel) => {
      const { isZeroConf, funding } = channel.data;
      const isWaiting = isZeroConf === true && channel.lifecycle !== 'opening';
      return isWaiting && funding !== undefined ? [this.#poll(channel, funding, height)] : [];
    });
    await Promise.all(waiting);
  }

  /**
   * Returns true if the funding transaction was missing from the mempool at our latest check, which runs after each
   * block. The result ignores the grace period (`RELAY_BLOCKS`) that we give a new funding transaction to reach our
   * mempool.
   */
  isAbsent(channel: LiveChannel): boolean {
    return !channel.isConfirmed && this.#absent.has(channel);
  }

  /** Must be called after each turn that changes the channel, once the change is on disk. */
  changed(channel: LiveChannel): void {
    const { index, data, lifecycle, value } = channel;
    if (data.isZeroConf !== true) return;
    const { alarms, chain } = this.#options;
    const key = keyOf(channel);
    const isMissing = value.announcement === 'missing' && !channel.isEnded;
    if (!isMissing) alarms.clear('funding_missing', key);
    if (channel.isConfirmed || channel.isEnded) alarms.clear('unconfirmed', key);
    if (isMissing) {
      const mempool =
        chain.light === undefined ? ' and not in the mempool' : ', and a light node cannot see the mempool';
      const message = `channel ${nameOf(channel)}: its funding transaction is unconfirmed${mempool}, so the channel cannot carry payments`;
      alarms.raise('funding_missing', key, { message, channelIndex: index });
    }
    if (lifecycle === 'abandoned' && losesBalance(data)) {
      const message = `channel ${nameOf(channel)}: ${data.failure && failureWords(data.failure)}; our balance of ${formatMsat(data.toLocalMsat)} is lost`;
      alarms.raise('funding_lost', key, { message });
    }
  }

  async #poll(channel: LiveChannel, { txid }: Funding, height: number): Promise<void> {
    const { chain, wallet, alarms, irrevocableDepth, submit } = this.#options;
    const { index, data } = channel;
    const waited = height - data.openedAtHeight;
    this.changed(channel);
    const conflictHeight = data.isOpener ? wallet.conflictHeight(displayTxid(txid)) : undefined;
    if (conflictHeight !== undefined) {
      const isFinal = height - conflictHeight + 1 >= irrevocableDepth;
      submit(index, { type: isFinal ? 'fundingDoubleSpent' : 'fundingMissing' });
      return;
    }
    // Raise the alarm only if the peer funded the channel. For our own funding transactions, `UnconfirmedWatch` raises
    // the same alarm.
    if (!data.isOpener && waited >= PATIENCE_BLOCKS) {
      const message = `channel ${nameOf(channel)}: the peer's funding transaction has been unconfirmed for ${waited} blocks`;
      const advice = 'ask the peer to raise the fee of its funding transaction, or wait until feerates fall';
      alarms.raise('unconfirmed', keyOf(channel), { message, advice, channelIndex: index });
    }
    if (chain.light !== undefined) {
      const isTrusted = data.isOpener || waited < LIGHT_TRUST_BLOCKS;
      submit(index, { type: isTrusted ? 'fundingSeen' : 'fundingMissing' });
      return;
    }
    const isThere = await hasFunding(chain, channel);
    if (isThere) this.#absent.delete(channel);
    else this.#absent.add(channel);
    // Do not report a missing funding transaction while the channel is closing. A closing transaction in the mempool
    // may have spent the funding output, in which case `hasFunding` returns false even though the funding transaction
    // exists.
    const mayBeSpent = isResolvingOnChain(channel.lifecycle);
    if (isThere) submit(index, { type: 'fundingSeen' });
    else if (waited >= RELAY_BLOCKS && !mayBeSpent) submit(index, { type: 'fundingMissing' });
  }
}

/**
 * Returns true if we would lose funds by abandoning the channel. This can happen only in a zero-conf channel that the
 * peer opened.
 */
export const losesBalance = (data: ChannelData): data is ChannelData & { readonly funding: Funding } =>
  data.isZeroConf === true && data.localReady && !data.isOpener && data.funding !== undefined && data.toLocalMsat > 0n;

/** Returns true if the funding output exists, confirmed or in the mempool, with the expected amount and script. */
export async function hasFunding(chain: Pick<Chain, 'unspentOutput'>, { data }: LiveChannel): Promise<boolean> {
  if (data.funding === undefined) return false;
  const output = await chain.unspentOutput(displayTxid(data.funding.txid), data.funding.outputIndex);
  const { scriptPubkey } = fundingOutput(data.local.fundingPubkey, negotiated(data).remote.fundingPubkey);
  return output?.amountSat === data.fundingSatoshis && equals(output.script, scriptPubkey);
}

const keyOf = ({ index }: LiveChannel): string => `zero-conf-${index}`;
