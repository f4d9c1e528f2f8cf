import { equals } from 'uint8arrays/equals';
import { matchesState } from 'xstate';
import { takesUpdates } from '../../../machines/channel/lifecycle.ts';
import { hasViableSplice } from '../../../machines/channel/splice/double-spends.ts';
import { hasDeferredLock } from '../../../machines/channel/splice/funding-views.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { Txid } from '../../../protocols/units.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { hasSplices } from '../channels/channel-tests.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { isSigningSplice, hasReleasedUtxos } from '../channels/splicing/own-utxos.ts';
import { leadingSplice, whyNotReplaceable } from '../channels/splicing/splice-progress.ts';
import { areUtxosFree, SIGNING_MINUTES } from '../channels/splicing/splicer.ts';
import type { PeerManager } from '../peers/peer-manager.ts';
import { nameOf } from './onchain-resolver.ts';
import { PATIENCE_BLOCKS } from './unconfirmed.ts';

/**
 * How long the signing of a splice may take before we raise an alarm. Signing is normally almost instant, but we allow
 * time for quiescence to end and for the peer to reconnect several times.
 */
export const SIGNING_TIMEOUT_MS = 5 * 60_000;

export interface SpliceAlarmsOptions {
  readonly channels: Pick<ChannelManager, 'where' | 'get'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly peers: Pick<PeerManager, 'features'>;
  readonly wallet: Pick<Wallet, 'listUnspent'>;
  readonly clock: Clock;
  readonly blockHeight: () => number;
}

/**
 * Raises alarms for splices that stay unsigned or unconfirmed. This includes splices that the mempool has rejected,
 * since even a rejected splice blocks a cooperative close.
 */
export class SpliceAlarms {
  readonly #options: SpliceAlarmsOptions;
  /**
   * The timers that detect a stalled splice, keyed by channel index. An entry remains for as long as a splice blocks
   * the channel's payments, even after the timer has fired.
   */
  readonly #timers = new Map<number, () => void>();
  /** The unconfirmed splice attempts, keyed by channel index. */
  readonly #waiting = new Map<number, { readonly txid: Txid; readonly sinceHeight: number }>();

  constructor(options: SpliceAlarmsOptions) {
    this.#options = options;
  }

  /** Must be called after each turn that changes the channel, once the change is on disk. */
  changed(channel: LiveChannel): void {
    this.#followStall(channel);
    this.#followWaiting(channel);
  }

  /** Must be called when all blocks up to `height` are processed. */
  watch(height: number): void {
    for (const channel of this.#options.channels.where(hasSplices)) {
      this.changed(channel);
      const splice = waitingSplice(channel);
      const waited = height - (this.#waiting.get(channel.index)?.sinceHeight ?? height);
      if (splice === undefined || waited < PATIENCE_BLOCKS) continue;
      this.#options.alarms.raise('unconfirmed', keyOf(channel), {
        message: `channel ${nameOf(channel)}: the splice ${displayTxid(splice.funding.txid)} has been unconfirmed for ${waited} blocks`,
        advice: waitingAdvice(channel, splice, this.#options.peers),
        channelIndex: channel.index,
      });
    }
  }

  #followStall(channel: LiveChannel): void {
    const { alarms, clock } = this.#options;
    const { index, data } = channel;
    const cancel = this.#timers.get(index);
    const isDeferred = hasDeferredLock(data) && takesUpdates(channel.lifecycle);
    if (!isDeferred && (data.splices === undefined || !isSigningSplice(channel))) {
      cancel?.();
      if (this.#timers.delete(index)) alarms.clear('splice_stalled', keyOf(channel));
      return;
    }
    if (cancel === undefined)
      this.#timers.set(
        index,
        clock.setTimer(SIGNING_TIMEOUT_MS, () => this.#stalled(index)),
      );
    if (isDeferred || hasReleasedUtxos(channel)) this.#stalled(index);
  }

  #stalled(channelIndex: number): void {
    const { channels, alarms, wallet } = this.#options;
    const channel = channels.get(channelIndex);
    if (channel === undefined) return;
    const message = `channel ${nameOf(channel)} cannot carry payments: ${whyStalled(channel, wallet)}`;
    alarms.raise('splice_stalled', keyOf(channel), { message, channelIndex });
  }

  #followWaiting(channel: LiveChannel): void {
    const { index } = channel;
    const txid = waitingSplice(channel)?.funding.txid;
    const known = this.#waiting.get(index);
    if (known !== undefined && txid !== undefined && equals(known.txid, txid)) return;
    if (this.#waiting.delete(index)) this.#options.alarms.clear('unconfirmed', keyOf(channel));
    if (txid !== undefined) this.#waiting.set(index, { txid, sinceHeight: this.#options.blockHeight() });
  }
}

const keyOf = ({ index }: LiveChannel): string => `splice-${index}`;

function whyStalled(channel: LiveChannel, wallet: SpliceAlarmsOptions['wallet']): string {
  if (hasDeferredLock(channel.data))
    return 'a reorg has removed a splice that both sides have locked, and it must confirm again';
  if (matchesState({ signing: 'signedFirst' }, channel.value.funding ?? 'single'))
    return "this node has signed a splice, and the peer's signatures have not arrived; the peer can broadcast it at any time, so it cannot be aborted";
  const unsigned = 'the peer has not finished signing a splice';
  if (!hasReleasedUtxos(channel)) return unsigned;
  return areUtxosFree(channel, wallet)
    ? `${unsigned}; its UTXOs were released after ${SIGNING_MINUTES} minutes, but the splice can complete only while they stay unspent`
    : `${unsigned}, and the wallet has since spent its UTXOs; if the peer has signed, only a force close resolves this`;
}

/**
 * Returns the channel's unconfirmed splice. Returns undefined for a failed channel, which instead gets a separate alarm
 * about its unconfirmed commitment.
 */
function waitingSplice(channel: LiveChannel): Splice | undefined {
  const splice = leadingSplice(channel.data);
  if (splice === undefined || splice.confirmation !== undefined || isSigningSplice(channel)) return undefined;
  return takesUpdates(channel.lifecycle) ? splice : undefined;
}

function waitingAdvice(channel: LiveChannel, splice: Splice, peers: SpliceAlarmsOptions['peers']): string {
  if (!hasViableSplice(channel.data))
    return `the splice can never confirm, since one of its inputs was double-spent. Payments are not affected, but unless the peer replaces it, only \`runnel close ${nameOf(channel)} --force\` can close the channel`;
  const why = whyNotReplaceable(channel, splice, peers);
  if (why === undefined)
    return `replace it with \`runnel bumpfee ${displayTxid(splice.funding.txid)}\` while the peer is online, or wait until feerates fall: payments continue meanwhile`;
  const meanwhile = channel.lifecycle === 'normal' ? 'Payments continue, but a' : 'The';
  return `wait, since this node cannot replace it: ${why}. ${meanwhile} cooperative close waits for the splice; if it never confirms, only \`runnel close ${nameOf(channel)} --force\` can close the channel`;
}
