import { spendableMsat, type Voucher } from '../../../machines/stream/terms.ts';
import { maxOf, minOf, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { StreamError } from './errors.ts';
import { askedToClose, closedIfDue } from './payee-steps.ts';
import { payerAnnounced } from './payer-steps.ts';
import { isNodeId } from './peers/peer-link.ts';
import type { PayeeStream, PayerStream } from './stream.ts';
import type { Streams } from './streams.ts';
import { isSigned } from './vouchers.ts';

/** A paywall's report on one stream channel. */
export interface StreamReport {
  /** The funding outpoint, as `txid:index`. */
  readonly channel: string;
  readonly voucher: Voucher;
  /**
   * The total price of the requests that the paywall has served. The node stores this amount so that the paywall can
   * read it back if the paywall is restored from stale data.
   */
  readonly spentMsat?: Msat | undefined;
  /** Whether the payer requests a close. If so, the voucher's total is the amount that the payer actually spent. */
  readonly close: boolean;
}

export interface StreamReportsOptions {
  readonly streams: Streams;
  readonly dispatcher: Pick<Dispatcher, 'inTurn'>;
  readonly blockHeight: () => number;
  /** Runs the callback soon, but never synchronously. */
  readonly schedule: (run: () => void) => void;
}

/** We yield to the event loop after this many signature checks. Such a batch takes roughly ten milliseconds. */
const CHECKS_AT_ONCE = 64;

/**
 * Processes two kinds of reports:
 * - A paywall reports the payments that it receives over our incoming stream channels.
 * - A client program reports that a server is closing one of our outgoing stream channels.
 */
export class StreamReports {
  readonly #options: StreamReportsOptions;

  constructor(options: StreamReportsOptions) {
    this.#options = options;
  }

  /**
   * Applies a paywall's payment reports, and returns the updated stream channels. A report is ignored if we do not know
   * its channel, or if the channel's payer is a Lightning peer.
   */
  async take(reports: readonly StreamReport[]): Promise<PayeeStream[]> {
    const { streams, dispatcher, schedule } = this.#options;
    const good: StreamReport[] = [];
    let checks = 0;
    for (const report of reports) {
      const stream = this.#ofShop(report.channel);
      if (stream === undefined) continue;
      if (isNews(stream, report)) {
        if (++checks % CHECKS_AT_ONCE === 0) await new Promise<void>((resolve) => schedule(resolve));
        if (isSigned(stream.terms, report.voucher)) good.push(report);
        else streams.steps.onUnexpected(stream, 'a total that its payer has not signed');
      }
    }
    return dispatcher.inTurn(() => {
      for (const report of good) this.#apply(report);
      return reports.flatMap(({ channel }) => this.#ofShop(channel) ?? []);
    });
  }

  /**
   * Closes an incoming stream channel at the request of the node's owner. If there is no such channel, rejects with a
   * `StreamError` with the code `stream_unknown`.
   */
  close(channel: string): Promise<PayeeStream> {
    const { streams, dispatcher } = this.#options;
    return dispatcher.inTurn(() => {
      const stream = streams.payeeOf(channel);
      if (stream === undefined) throw new StreamError('stream_unknown', `the stream channel ${channel} is closed`);
      return this.#close(stream);
    });
  }

  /**
   * Records that the payee, an HTTP server, is closing one of our outgoing stream channels with `totalMsat` as the
   * final total. May reject with `StreamError`.
   */
  serverCloses({ channelIndex, terms }: PayerStream, totalMsat: Msat): Promise<PayerStream> {
    const { streams, dispatcher } = this.#options;
    return dispatcher.inTurn(() => {
      const stream = streams.get(channelIndex);
      if (stream?.role !== 'payer') throw new StreamError('stream_unknown', 'the stream channel is closed');
      if (totalMsat > spendableMsat(terms))
        throw new StreamError(
          'stream_terms',
          `expected at most ${formatMsat(spendableMsat(terms))}, got ${formatMsat(totalMsat)}`,
        );
      const closing = payerAnnounced(stream, totalMsat, streams.steps);
      streams.put(closing);
      return closing;
    });
  }

  /**
   * Finds an incoming stream channel that pays one of our paywalls. Returns undefined if the payer is a Lightning peer,
   * because paywalls must not access the stream channels of peers.
   */
  #ofShop(channel: string): PayeeStream | undefined {
    const stream = this.#options.streams.payeeOf(channel);
    return stream === undefined || isNodeId(stream.shop) ? undefined : stream;
  }

  #apply(report: StreamReport): void {
    const { streams, blockHeight } = this.#options;
    const stream = this.#ofShop(report.channel);
    if (stream === undefined || !isNews(stream, report)) return;
    const { close } = report;
    // Keep our stored voucher if the reported total is too low. Normally the total must not decrease. A close request
    // may lower the total, but not below the amount that the payer has already spent. Without this lower bound, a
    // paywall with stale data could agree to close for less than we have earned.
    const isLower = report.voucher.totalMsat < (close ? (stream.spentMsat ?? 0n) : stream.voucher.totalMsat);
    const voucher = isLower ? stream.voucher : report.voucher;
    const hasPaid = voucher.totalMsat > stream.voucher.totalMsat;
    const height = blockHeight();
    const paid = {
      ...stream,
      voucher,
      spentMsat: spentAfter(stream, report),
      ...(hasPaid && { paidAtHeight: height }),
    };
    if (close) this.#close({ ...paid, isAgreed: true });
    else streams.put(closedIfDue(paid, height, streams.steps));
  }

  #close(stream: PayeeStream): PayeeStream {
    const { streams } = this.#options;
    const closed = askedToClose(stream, streams.steps);
    streams.put(closed);
    return closed;
  }
}

/**
 * Returns whether a paywall's report changes our record of the channel. Normally, the report must raise either the
 * signed total or the amount spent.
 *
 * A close request changes the record even if its total is lower than ours. A lower total is expected if the payer has
 * signed for more than it spent, because the paywall agrees to close at the amount spent. The agreed total is final, so
 * we ignore all later reports.
 */
function isNews(stream: PayeeStream, report: StreamReport): boolean {
  const { voucher, spentMsat = 0n, isAgreed, state } = stream;
  if (isAgreed || state === 'lost') return false;
  if (report.close && (state === 'open' || state === 'funding')) return true;
  return report.voucher.totalMsat > voucher.totalMsat || spentAfter(stream, report) > spentMsat;
}

/**
 * Returns how much the payer has spent at the paywall, taking `report` into account. The reported amount is capped at
 * the report's signed total, and the result is never lower than the stored amount.
 */
const spentAfter = ({ spentMsat = 0n }: PayeeStream, report: StreamReport): Msat =>
  maxOf(spentMsat, minOf(report.spentMsat ?? 0n, report.voucher.totalMsat));
