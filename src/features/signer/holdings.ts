/**
 * The invariant behind the rules: what the owner can enforce falls only by what was charged to a limit.
 *
 * Each rule judges one request about one channel, so a thief wins where two of them meet. This check knows no trick. It
 * adds up the wallet and the funding outputs, each outpoint once, before and after a batch. The fees of force closes are
 * not deducted here, since `max-loss.ts` bounds them.
 *
 * A batch can change only the outputs of the transactions that its requests name. So the sums leave all others out, and
 * their cost does not grow with the number of channels.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { balancesExcludingHtlcs } from '../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { fundingScriptOf } from '../../../machines/channel/dual-funding/funding-views.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { Request } from '../../../protocols/signer/messages.ts';
import { maxOf, minOf, sumOf, toMsat, type DisplayTxid, type Msat } from '../../../protocols/units.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { htlcKey } from '../../lightning/payments/switch/htlc-key.ts';
import type { SignerContext } from './context.ts';
import { fundingTxidOf, transactionOf } from './spending.ts';
import type { Offer } from './store.ts';

export class Holdings {
  readonly #context: () => SignerContext;

  constructor(context: () => SignerContext) {
    this.#context = context;
  }

  /**
   * Call this before a batch, and the returned function after it, with the wallet transactions that it has signed. That
   * function returns how much the owner has lost without a charge.
   */
  watch(requests: readonly Request[]): (signed: readonly Transaction[]) => Msat {
    const { ledger } = this.#context();
    const txids = new Set(requests.flatMap((request) => this.#txidsOf(request)));
    const beforeMsat = this.#channelsMsat(txids, []) + ledger.chargedMsat;
    return (signed) => {
      const walletMsat = sumOf(signed.map((transaction) => this.#walletChangeMsat(transaction)));
      return maxOf(beforeMsat - (this.#channelsMsat(txids, signed) + walletMsat + ledger.chargedMsat), 0n);
    };
  }

  #txidsOf(request: Request): DisplayTxid[] {
    if (request.type === 'spend') return [transactionOf(request).getId()];
    if (!('channelIndex' in request)) return [];
    const covers = request.type === 'sign' ? request.updates.adds.flatMap(({ incoming }) => incoming ?? []) : [];
    const named = [request, ...covers].flatMap(({ channelIndex }) => this.#context().channels.get(channelIndex) ?? []);
    const opened = request.type === 'open' ? [displayTxid(request.terms.funding.txid)] : [];
    return [...named.flatMap(fundingTxidOf), ...opened];
  }

  #walletChangeMsat(transaction: Transaction): Msat {
    const { wallet } = this.#context();
    const own = transaction.outs.filter(({ script }) => wallet.owns(script) || wallet.cold.owns(script));
    const spent = wallet.utxosSpentBy(transaction).map((utxo) => utxo?.amountSat ?? 0n);
    return toMsat(sumOf(own.map(({ value }) => value))) - toMsat(sumOf(spent));
  }

  #channelsMsat(txids: ReadonlySet<DisplayTxid>, signed: readonly Transaction[]): Msat {
    const { channels, store, wallet } = this.#context();
    let unconfirmed: Map<DisplayTxid, Transaction> | undefined;
    /** Anybody can name an outpoint. A channel counts only if the output exists, and has the channel's keys. */
    const exists = ({ data, isConfirmed, isEnded }: LiveChannel): boolean => {
      if (isEnded || data.funding === undefined) return false;
      if (isConfirmed) return true;
      unconfirmed ??= new Map([...wallet.unconfirmedTransactions(), ...signed].map((each) => [each.getId(), each]));
      const output = unconfirmed.get(displayTxid(data.funding.txid))?.outs[data.funding.outputIndex];
      return output?.value === data.fundingSatoshis && equals(output.script, fundingScriptOf(negotiated(data)));
    };
    const named = [...txids].flatMap((txid) => channels.withKey(fundingTxidOf, txid));
    const byOutpoint = new Map<string, Msat>();
    for (const channel of named.filter(exists)) {
      const { data, htlcs, index } = channel;
      const { payoutSat = data.fundingSatoshis } = store.channel(index) ?? {};
      // The peer may get every HTLC that we offer, and may broadcast any closing transaction that we have signed.
      const ownMsat = minOf(balancesExcludingHtlcs(data, htlcs).localMsat, toMsat(payoutSat));
      const key = data.funding === undefined ? '' : outpointKey(data.funding);
      byOutpoint.set(key, minOf(ownMsat, byOutpoint.get(key) ?? ownMsat));
    }
    const indexes = new Set(named.map(({ index }) => index));
    const offers = [...store.offers()].filter(
      ({ channelIndex, incoming }) => indexes.has(channelIndex) || indexes.has(incoming?.channelIndex ?? -1),
    );
    return sumOf([...byOutpoint.values()]) + this.#offersMsat(offers, exists);
  }

  /** Sums the offers that cannot be lost without a charge: a limit or an incoming HTLC answers for each of them. */
  #offersMsat(offers: readonly Offer[], exists: (channel: LiveChannel) => boolean): Msat {
    const { channels, store } = this.#context();
    const used = new Set<string>();
    const backedMsat = ({ channelIndex, id, amountMsat, incoming, backing }: Offer): Msat => {
      const [to, from] = [channels.get(channelIndex), channels.get(incoming?.channelIndex ?? -1)];
      if (to !== undefined && !exists(to)) return 0n;
      if (backing !== 'cover') return amountMsat;
      if (incoming === undefined || from === undefined || used.has(htlcKey(incoming))) return 0n;
      used.add(htlcKey(incoming));
      const [offered, received] = [to?.htlcs.get('offered', id), from.htlcs.get('received', incoming.id)];
      if (received === undefined || !exists(from) || store.channel(from.index)?.payoutSat !== undefined) return 0n;
      const isClaimable = received.state === 'RCVD_ADD_ACK_REVOCATION' || received.removal?.kind === 'fulfilled';
      const isSame = offered === undefined || equals(offered.details.paymentHash, received.details.paymentHash);
      return isClaimable && isSame ? minOf(amountMsat, received.details.amountMsat) : 0n;
    };
    return sumOf(offers.map(backedMsat));
  }
}
