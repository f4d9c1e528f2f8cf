import type { FundRequest } from '../../../machines/batch/batch.ts';
import { channelIdOf } from '../../../machines/channel/context.ts';
import { chainCostSat, forceCloseExtraSat } from '../../../machines/liquidity/sale-prices.ts';
import { harmless, shortened } from '../../../protocols/harmless-text.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import type { Sat } from '../../../protocols/units.ts';
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { WalletError } from '../../bitcoin/wallet/wallet.ts';
import { failureWords } from '../../lightning/channels/entry-words.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { BATCH_ABORTED } from '../../lightning/channels/opening/channel-opener.ts';
import type { Selling } from './context.ts';
import { exposureSat } from './exposure.ts';
import { sharesOver, UNKNOWN_PEER, type JitPayment } from './jit-payments.ts';
import type { Feerates } from './sale-feerates.ts';
import type { Sale } from './sale-store.ts';

/** A buyer has this long to accept its channel, and again to sign. Other buyers may wait for it meanwhile. */
const ANSWER_MS = 15_000;
/** An order whose buyer keeps losing the connection is refunded after this many openings. */
const MAX_ATTEMPTS = 5;
const MAX_PROBLEM_LENGTH = 300;

interface Opening {
  readonly channels: readonly LiveChannel[];
  readonly feeratePerKw: number;
  /** A just-in-time channel is opened for this payment. */
  readonly payment: JitPayment | undefined;
}

/** All buyers of the opening have accepted. */
interface Accepted {
  readonly outputs: readonly FundRequest[];
  readonly fund: () => void;
}

interface Refusal {
  readonly channelIndex: number;
  readonly reason: PeerText;
}

/** Opens the channels of sales, and tells each sale how that ended. All methods must be called within a turn. */
export class SaleOpenings {
  readonly #selling: Selling;
  readonly #byChannel = new Map<number, Opening>();
  readonly #accepted = new Map<Opening, Accepted>();
  /** These openings hold coins, whose change others can spend once they end. */
  readonly #signing = new Set<Opening>();

  constructor(selling: Selling) {
    this.#selling = selling;
  }

  /** Returns the new channels in the order of the sales, whose buyers must be connected. */
  begin(sales: readonly Sale[], feerates: Feerates, payment?: JitPayment): readonly LiveChannel[] {
    const { opener, payments, wake } = this.#selling;
    const requests = sales.map(({ buyer, capacitySat, kind, order }) => ({
      nodeId: buyer,
      amountSat: capacitySat,
      pushMsat: 0n,
      announce: order?.announce ?? false,
      isZeroConf: kind === 'jit',
      isSold: true,
      ...feerates,
    }));
    const ended = (): void => {
      this.#accepted.delete(opening);
      this.#signing.delete(opening);
      wake();
    };
    const channels = opener.begin(requests, payments.inTurnApi, {
      resolve: ended,
      reject: ended,
      patienceMs: ANSWER_MS,
      approve: (outputs, fund) => {
        this.#accepted.set(opening, { outputs, fund });
        wake();
      },
    });
    const opening: Opening = { channels, feeratePerKw: feerates.fundingFeeratePerKw, payment };
    for (const { index } of channels) this.#byChannel.set(index, opening);
    return channels;
  }

  review(): void {
    for (const sale of this.#selling.sales.inState('opening')) this.#noteEnd(sale);
    this.#approveNext();
  }

  /** Only a funded channel is on disk, so one that is missing after a restart has cost nothing. */
  #noteEnd({ id, kind, attempts, channelIndex = -1 }: Sale): void {
    const { sales, channels, payments, options } = this.#selling;
    const channel = channels.get(channelIndex);
    if (channel?.lifecycle === 'opening') return;
    const opening = this.#byChannel.get(channelIndex);
    this.#byChannel.delete(channelIndex);
    if (channel?.data.funding !== undefined && channel.lifecycle !== 'abandoned') {
      const { txid, outputIndex } = channel.data.funding;
      const ids = { channelId: hexOf(channelIdOf(channel.data)), outpoint: `${displayTxid(txid)}:${outputIndex}` };
      return sales.send(id, { type: 'funded', funding: { atMs: options.clock.now(), ...ids } });
    }
    const failure = opening?.channels.find(({ index }) => index === channelIndex)?.data.failure;
    const isDisconnected = failure?.code === 'connection_lost';
    const mayReturn = isDisconnected && kind === 'order' && attempts < MAX_ATTEMPTS;
    if (failure === undefined || failure.reason === BATCH_ABORTED || mayReturn)
      return sales.send(id, { type: 'interrupted' });
    sales.send(id, { type: 'refused', problem: harmless(shortened(failureWords(failure), MAX_PROBLEM_LENGTH)) });
    // bLIP 52, "5. Channel Opening And Forwarding": only a buyer's `error` tells the payer not to try again.
    for (const { key } of opening?.payment?.parts ?? [])
      payments.inTurnApi.held.fail(key, failure.by === 'remote' && !isDisconnected ? UNKNOWN_PEER : undefined);
  }

  /** Funds or refuses one accepted opening. The next review takes the next, with the coins that are left. */
  #approveNext(): void {
    const { dispatcher, payments, wake } = this.#selling;
    for (const [opening, { outputs, fund }] of this.#accepted) {
      if (!this.#isUnderWay(opening)) continue;
      const feeSat = this.#fundingFeeSat(outputs, opening);
      if (feeSat === undefined && this.#signing.size > 0) continue;
      const refusal = this.#refusal(opening, feeSat);
      return payments.inTurnApi.afterCommit(() => {
        this.#accepted.delete(opening);
        if (refusal !== undefined) {
          const { channelIndex, reason } = refusal;
          dispatcher.submit({
            to: 'channel',
            channelIndex,
            event: { type: 'fundingUnavailable', reason, peerText: reason },
          });
        } else if (this.#isUnderWay(opening)) {
          this.#signing.add(opening);
          fund();
        }
        if (this.#accepted.size > 0) wake();
      });
    }
  }

  /**
   * Tells each sale its cost, or returns the channel that must not be funded. This is the last moment at which a sale
   * can be refused for free. If the coins do not suffice, the newest sale gives way.
   */
  #refusal({ channels, feeratePerKw, payment }: Opening, feeSat: Sat | undefined): Refusal | undefined {
    const { sales, capital, payments, options } = this.#selling;
    for (const [place, channel] of channels.toReversed().entries()) {
      const because = (reason: PeerText): Refusal => ({ channelIndex: channel.index, reason });
      const sale = sales.ofChannel(channel.index);
      if (feeSat === undefined) return because(capital.refuse('coins'));
      if (sale === undefined || payment?.parts.some(({ key }) => !payments.inTurnApi.held.has(key)))
        return because(peerText`the payment is no longer held`);
      if (payment !== undefined && sharesOver(channel, payment) === undefined)
        return because(peerText`the payment does not fit the buyer's HTLC limits or channel reserve`);
      // With the place added, the rounded shares sum to the fee.
      const fundingFeeSat = (feeSat + BigInt(place)) / BigInt(channels.length);
      const costSat = chainCostSat(feeratePerKw, fundingFeeSat);
      const riskSat = costSat + forceCloseExtraSat(feeratePerKw, payment?.parts.length ?? 0, options.channelPolicy);
      if (!capital.mayRisk(exposureSat({ ...sale, costSat, riskSat }) - exposureSat(sale)))
        return because(capital.refuse('budget'));
      sales.send(sale.id, { type: 'accepted', costSat, fundingFeeSat, riskSat });
    }
    return undefined;
  }

  #fundingFeeSat(outputs: readonly FundRequest[], { channels, feeratePerKw }: Opening): Sat | undefined {
    const { wallet } = this.#selling;
    const needsChange = channels.some(({ data }) => data.isZeroConf === true);
    try {
      return wallet.dryRun(() => wallet.fundTransaction({ outputs, feeratePerKw, needsChange, reference: 'sale' }))
        .feeSat;
    } catch (error) {
      if (error instanceof WalletError) return undefined;
      throw error;
    }
  }

  #isUnderWay({ channels }: Opening): boolean {
    return channels.every(({ index }) => this.#selling.channels.get(index)?.lifecycle === 'opening');
  }
}
