import { equals } from 'uint8arrays/equals';
import type { ChannelStateValue } from '../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import type { ChannelPolicy } from '../../../../machines/channel/policy.ts';
import { attemptName, attemptsOf, isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import { feeOf } from '../../../../machines/channel/splice/funding-views.ts';
import { requestFault, withdrawableSat } from '../../../../machines/channel/splice/rules.ts';
import type { Contribution, Splice } from '../../../../machines/channel/splice/splice-data.ts';
import type { Output } from '../../../../machines/interactive/construction.ts';
import { isWitnessProgram, LEGACY_DUST_SAT } from '../../../../machines/interactive/rules.ts';
import { SHARED_INPUT_WEIGHT } from '../../../../machines/interactive/weights.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { maxOf, type Sat } from '../../../../protocols/units.ts';
import type { Chain } from '../../../bitcoin/chain/chain.ts';
import type { Outpoint } from '../../../bitcoin/wallet/records.ts';
import { checkFeerate } from '../../../bitcoin/wallet/spender.ts';
import type { UtxoChoice, Wallet } from '../../../bitcoin/wallet/wallet.ts';
import { formatSat } from '../../../common/amounts.ts';
import { minPerVbyte, perVbyte } from '../../../common/feerates.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import type { Turn } from '../../../common/runtime/turn.ts';
import type { PeerManager } from '../../peers/peer-manager.ts';
import type { RiskAccount } from '../../risk/risk-account.ts';
import type { ChannelManager } from '../channel-manager.ts';
import type { LiveChannel } from '../live-channel.ts';
import {
  dustLimitOf,
  reservesUtxos,
  isSigningSplice,
  hasReleasedUtxos,
  refused,
  SpliceError,
  spliceReference,
  selectUtxos,
  withParents,
} from './own-utxos.ts';
import {
  FUNDING_WEIGHT,
  minFeerateAfter,
  openingWeight,
  replacementOf,
  replacementOfAll,
  spliceOut,
} from './splice-plans.ts';
import { whyNotReplaceable } from './splice-progress.ts';

/** The owner's request for a splice-in, a splice-out, or an RBF attempt for the pending splice. */
export type SpliceOrder = { readonly feeratePerKw: number } & (
  | { readonly kind: 'in'; readonly amountSat: Sat; readonly choice?: UtxoChoice | undefined }
  | { readonly kind: 'out'; readonly output: Output; readonly isAll?: boolean }
  | { readonly kind: 'replace' }
);

export interface SplicePlan {
  readonly contribution: Contribution;
  readonly feeSat: Sat;
}

/**
 * The result of a splice. `isBroadcast` is false if the peer disconnected during signing. In that case, signing resumes
 * when the peer reconnects.
 */
export interface SpliceOutcome {
  readonly splice: Splice;
  readonly isBroadcast: boolean;
}

export interface SplicerOptions {
  readonly channels: Pick<ChannelManager, 'all' | 'get' | 'isFrozen'>;
  readonly dispatcher: Pick<Dispatcher, 'inTurn' | 'submit'>;
  readonly risk: Pick<RiskAccount, 'spliceFault'>;
  readonly clock: Clock;
  readonly peers: Pick<PeerManager, 'features'>;
  readonly wallet: Wallet;
  readonly chain: Chain;
  readonly policy: ChannelPolicy;
}

interface Waiter {
  readonly feeratePerKw: number;
  readonly resolve: (outcome: SpliceOutcome) => void;
  readonly reject: (error: Error) => void;
}

/**
 * If the peer has not signed a splice after this many minutes, we release the UTXOs that we reserved for the splice.
 */
export const SIGNING_MINUTES = 30;

const UNDER_WAY = 'the funding transaction is being negotiated: try again in a minute';

/** Returns whether all our inputs to the latest splice attempt are still confirmed, unspent, unreserved and not frozen. */
export function areUtxosFree({ data }: LiveChannel, wallet: Pick<Wallet, 'listUnspent'>): boolean {
  const free = wallet
    .listUnspent()
    .filter(({ reserved, frozen, confirmations }) => !reserved && !frozen && confirmations > 0);
  return utxosOf(data).every(({ txid, outputIndex }) =>
    free.some((coin) => coin.txid === txid && coin.outputIndex === outputIndex),
  );
}

const utxosOf = ({ splices }: ChannelData): Outpoint[] =>
  (splices?.at(-1)?.contribution.inputs ?? []).map(({ txid, outputIndex }) => ({
    txid: displayTxid(txid),
    outputIndex,
  }));

/**
 * Starts splices and RBF attempts at the owner's request. The UTXOs that we contribute stay reserved until the wallet
 * has recorded the transaction.
 */
export class Splicer {
  readonly #options: SplicerOptions;
  /**
   * The `splice` calls in progress, by channel index. The value is undefined until the request has been dispatched to
   * the channel.
   */
  readonly #calls = new Map<number, Waiter | undefined>();
  /** Maps a channel index to the function that cancels the channel's `SIGNING_MINUTES` timer. */
  readonly #cancelTimers = new Map<number, () => void>();

  constructor(options: SplicerOptions) {
    this.#options = options;
  }

  /** Returns the plan for a splice as a dry run, without changing anything. Throws `SpliceError` or `WalletError`. */
  preview(channel: LiveChannel, order: SpliceOrder): SplicePlan {
    const contribution = this.#options.wallet.dryRun(() => this.#plan(channel, order));
    return { contribution, feeSat: feeOf(contribution) };
  }

  /** Returns the maximum amount that we can splice out to `script` now, after deducting the splice fee. */
  maxSpliceOutSat({ data, htlcs }: LiveChannel, script: Uint8Array, feeratePerKw: number): Sat {
    const freeSat = withdrawableSat({ data, htlcs, environment: this.#options });
    return maxOf(freeSat + spliceOut({ script, amountSat: 0n }, feeratePerKw).amountSat, 0n);
  }

  /**
   * Splices the channel. The negotiation must finish within the one-minute quiescence timeout. Rejects with
   * `SpliceError`, `WalletError` or a chain backend error.
   */
  async splice(channel: LiveChannel, order: SpliceOrder): Promise<SpliceOutcome> {
    const { wallet, chain, dispatcher, channels } = this.#options;
    const { index: channelIndex } = channel;
    const { feeratePerKw } = order;
    this.preview(channel, order);
    const contribution = this.#plan(channel, order);
    this.#calls.set(channelIndex, undefined);
    try {
      const part = await withParents(contribution, wallet, chain);
      const request = { ...part, feeratePerKw, locktime: wallet.tipHeight() ?? 0 };
      return await new Promise((resolve, reject) => {
        const asked = dispatcher.inTurn((turn) => {
          this.#check(channels.get(channelIndex) ?? channel, contribution, feeratePerKw);
          this.#calls.set(channelIndex, { feeratePerKw, resolve, reject });
          turn.dispatch({ to: 'channel', channelIndex, event: { type: 'splice', ...request } });
        });
        asked.catch(reject);
      });
    } finally {
      this.#calls.delete(channelIndex);
      this.#release(channels.get(channelIndex) ?? channel);
    }
  }

  /**
   * Tries to reserve our UTXOs again, if we had released them because the peer was slow to sign. Must be called just
   * before the channel receives `tx_signatures`.
   */
  signed(channel: LiveChannel, turn: Turn): void {
    const { wallet, channels } = this.#options;
    const { index: channelIndex } = channel;
    if (!hasReleasedUtxos(channel) || !areUtxosFree(channel, wallet)) return;
    // Do not sign the splice yet if we may need these UTXOs to pay the fees for enforcing pending HTLCs on chain. The
    // splice can still complete later, because the peer retransmits `tx_signatures` on every reconnect.
    if (!wallet.reserve.sparesHtlcs(utxosOf(channel.data), channelIndex)) return;
    wallet.reserveUtxos(utxosOf(channel.data), spliceReference(channelIndex));
    turn.dispatch({ to: 'channel', channelIndex, event: { type: 'spliceCoinsReserved' } });
    // The channel ignores `tx_signatures` if it arrives before `commitment_signed`. In that case, release the UTXOs
    // again.
    turn.afterCommit(() => {
      if (hasReleasedUtxos(channels.get(channelIndex) ?? channel)) wallet.release(spliceReference(channelIndex));
    });
  }

  /**
   * Rejects the pending `splice` call. Must be called when a splice or RBF attempt is aborted before we have signed it.
   */
  failed({ index, data }: LiveChannel, reason: string): void {
    const name = isDualFundingPending(data) ? 'RBF attempt' : 'splice';
    this.#calls.get(index)?.reject(new SpliceError('splice_failed', `the ${name} failed: ${reason}`));
  }

  /** Call this for each channel that a turn changed, once the turn is on disk. */
  changed(channel: LiveChannel, before: ChannelStateValue): void {
    const { index, value, data } = channel;
    const waiter = this.#calls.get(index);
    if (!this.#calls.has(index) && isSigningSplice({ value: before })) this.#release(channel);
    this.#limitSigning(channel);
    const splice = attemptsOf(data).at(-1);
    if (channel.isEnded) waiter?.reject(new SpliceError('splice_failed', 'the channel is closed'));
    // Use the feerate to check that `splice` is the attempt that the caller requested. If the caller's RBF attempt
    // failed, `splice` is an earlier attempt with a lower feerate.
    if (waiter === undefined || splice?.feeratePerKw !== waiter.feeratePerKw) return;
    if (!isSigningSplice(channel) || value.connection !== 'online')
      waiter.resolve({ splice, isBroadcast: splice.remoteSignatures !== undefined });
  }

  /** Rejects all `splice` calls in progress. */
  stop(): void {
    for (const cancel of this.#cancelTimers.values()) cancel();
    for (const waiter of this.#calls.values()) waiter?.reject(new RunnelError('node_stopping', 'the node is stopping'));
  }

  #limitSigning(channel: LiveChannel): void {
    const { clock, dispatcher } = this.#options;
    const { index: channelIndex, data } = channel;
    const cancel = this.#cancelTimers.get(channelIndex);
    // Only a splice's first attempt needs a timer that releases our UTXOs if the peer does not sign. During an RBF
    // attempt we cannot release the UTXOs, since the previous attempt already spends them.
    if (data.splices?.length !== 1 || utxosOf(data).length === 0 || !reservesUtxos(channel)) {
      cancel?.();
      this.#cancelTimers.delete(channelIndex);
    } else if (cancel === undefined) {
      const free = (): void => dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'spliceCoinsFreed' } });
      this.#cancelTimers.set(channelIndex, clock.setTimer(SIGNING_MINUTES * 60_000, free));
    }
  }

  #release(channel: LiveChannel): void {
    if (!reservesUtxos(channel)) this.#options.wallet.release(spliceReference(channel.index));
  }

  #plan(channel: LiveChannel, order: SpliceOrder): Contribution {
    const { feeratePerKw } = order;
    checkFeerate(feeratePerKw);
    if (this.#calls.has(channel.index))
      throw refused(
        isDualFundingPending(channel.data) ? UNDER_WAY : 'another splice of this channel is being negotiated',
      );
    requireReady(channel);
    const pending = attemptsOf(channel.data).at(-1);
    if (order.kind !== 'replace') requireOpen(channel);
    if (order.kind !== 'replace' && pending !== undefined)
      throw refused('a splice of this channel is pending, and has to be locked first');
    const contribution =
      order.kind === 'in'
        ? selectUtxos(this.#options.wallet, channel, { ...order, commonWeight: FUNDING_WEIGHT + SHARED_INPUT_WEIGHT })
        : order.kind === 'out'
          ? {
              ...outOfChannel(channel, order.output, feeratePerKw),
              ...(order.isAll === true && { isAll: true as const }),
            }
          : replacing(channel, pending, feeratePerKw, this.#options);
    this.#check(channel, contribution, feeratePerKw);
    return contribution;
  }

  #check(channel: LiveChannel, contribution: Contribution, feeratePerKw: number): void {
    const { data, htlcs, index } = channel;
    requireReady(channel);
    if (this.#options.channels.isFrozen(index)) throw refused('the channel is frozen');
    // Refuse an output if a pending splice of another channel has an identical output. A peer could merge the two
    // splices into one transaction, include only one of the two outputs, and steal the value of the other output.
    const others = [...this.#options.channels.all()].filter((other) => other.index !== index).flatMap(pendingOutputs);
    const isPending = ({ script, amountSat }: Output): boolean =>
      others.some((other) => other.amountSat === amountSat && equals(other.script, script));
    if (contribution.outputs.some(isPending))
      throw refused('a pending splice of another channel pays the same amount to that address: change one of the two');
    const exposure = isDualFundingPending(data) ? undefined : this.#options.risk.spliceFault(channel);
    if (exposure !== undefined) throw refused(exposure);
    const fault = requestFault({ data, htlcs, environment: this.#options }, { contribution, feeratePerKw });
    if (fault !== undefined) throw refused(fault);
  }
}

const pendingOutputs = ({ data: { spliceRequest, splices = [] } }: LiveChannel): Output[] =>
  [spliceRequest, ...splices].flatMap((each) => each?.contribution.outputs ?? []);

function requireOpen({ lifecycle }: LiveChannel): void {
  if (lifecycle !== 'normal') throw refused(`expected an open channel, but it is ${lifecycle}`);
}

function requireReady(channel: LiveChannel): void {
  const { value, data, isPaused } = channel;
  if (!isDualFundingPending(data)) requireOpen(channel);
  else if (value.funding !== 'pending') throw refused(UNDER_WAY);
  if (value.connection !== 'online') throw refused(`the channel is ${value.connection}`);
  if (isPaused || value.funding === 'aborting') throw refused('the channel is quiescent, for a minute at most');
}

function outOfChannel(channel: LiveChannel, output: Output, feeratePerKw: number): Contribution {
  const minSat = minOutputSat(channel, output);
  if (output.amountSat < minSat)
    throw refused(`expected at least ${formatSat(minSat)}, got ${formatSat(output.amountSat)}`);
  return spliceOut(output, feeratePerKw);
}

const minOutputSat = (channel: LiveChannel, { script }: Output): Sat =>
  maxOf(dustLimitOf(channel), isWitnessProgram(script) ? 0n : LEGACY_DUST_SAT);

function replacing(
  channel: LiveChannel,
  pending: Splice | undefined,
  feeratePerKw: number,
  { peers, policy }: SplicerOptions,
): Contribution {
  if (pending === undefined) throw refused('no splice of this channel is pending');
  const why = whyNotReplaceable(channel, pending, peers);
  if (why !== undefined) throw refused(`the ${attemptName(channel.data)} cannot be replaced, since ${why}`);
  const leastFeeratePerKw = minFeerateAfter(pending);
  if (feeratePerKw < leastFeeratePerKw) {
    const reason = `expected a feerate of at least ${minPerVbyte(leastFeeratePerKw)}, got ${perVbyte(feeratePerKw)}`;
    throw new SpliceError('splice_refused', reason, { leastFeeratePerKw });
  }
  const { contribution } = pending;
  if (isDualFundingPending(channel.data))
    return replacementOf(contribution, feeratePerKw, dustLimitOf(channel), openingWeight(true));
  if (contribution.isAll !== true) return replacementOf(contribution, feeratePerKw, dustLimitOf(channel));
  const maxSat = withdrawableSat({ data: channel.data, htlcs: channel.htlcs, environment: { policy } });
  const replacement = replacementOfAll(contribution, feeratePerKw, maxSat);
  if (replacement.outputs.every((output) => output.amountSat >= minOutputSat(channel, output))) return replacement;
  throw refused('the fee would consume the whole splice-out amount: choose a lower feerate');
}
