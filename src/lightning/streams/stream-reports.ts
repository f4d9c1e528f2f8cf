import { spendableMsat, type Voucher } from '../../../machines/stream/terms.ts';
import { maxOf, minOf, type Msat } from '../../../protocols/units.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { StreamError } from './errors.ts';
import { askedToClose, closedIfDue } from './payee-steps.ts';
import { payerAnnounced } from './payer-steps.ts';
import { isNodeId } from './peers/peer-link.ts';
import type { PayeeStream, PayerStream } from './stream.ts';
import type { Streams } from './streams.ts';
import { isSigned } from './vouchers.ts';

/** What a paywall says of a channel. */
export interface StreamReport {
  /** The outpoint, as people write it. */
  readonly channel: string;
  readonly voucher: Voucher;
  /** What the paywall has served for. A paywall that gets an old folder back learns it again from the node. */
  readonly spentMsat?: Msat | undefined;
  /** Whether the payer asks for the end of the channel. The total is then what it has spent. */
  readonly close: boolean;
}

export interface StreamReportsOptions {
  readonly streams: Streams;
  readonly dispatcher: Pick<Dispatcher, 'inTurn'>;
  readonly blockHeight: () => number;
  /** Calls back soon, but never at once. */
  readonly schedule: (run: () => void) => void;
}

/** Other work of the process waits while so many signatures are checked, some ten milliseconds. */
const CHECKS_AT_ONCE = 64;

/** Takes what paywalls report of the payments to this node, and what programs report of the servers that it pays. */
export class StreamReports {
  readonly #options: StreamReportsOptions;

  constructor(options: StreamReportsOptions) {
    this.#options = options;
  }

  /** Returns those of the channels that pay a shop of this node, as they are then. */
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

  /** Closes a channel at the owner's wish. Rejects with `StreamError` `stream_unknown`. */
  close(channel: string): Promise<PayeeStream> {
    const { streams, dispatcher } = this.#options;
    return dispatcher.inTurn(() => {
      const stream = streams.payeeOf(channel);
      if (stream === undefined) throw new StreamError('stream_unknown', `the stream channel ${channel} has ended`);
      return this.#close(stream);
    });
  }

  /** Notes that a server closes a channel that pays it, with this total. Rejects with `StreamError`. */
  serverCloses({ channelIndex, terms }: PayerStream, totalMsat: Msat): Promise<PayerStream> {
    const { streams, dispatcher } = this.#options;
    return dispatcher.inTurn(() => {
      const stream = streams.get(channelIndex);
      if (stream?.role !== 'payer') throw new StreamError('stream_unknown', 'the stream channel has ended');
      if (totalMsat > spendableMsat(terms))
        throw new StreamError('stream_terms', `expected at most ${spendableMsat(terms)} msat, got ${totalMsat}`);
      const closing = payerAnnounced(stream, totalMsat, streams.steps);
      streams.put(closing);
      return closing;
    });
  }

  /** What a peer pays the node is no business of a paywall. */
  #ofShop(channel: string): PayeeStream | undefined {
    const stream = this.#options.streams.payeeOf(channel);
    return stream === undefined || isNodeId(stream.shop) ? undefined : stream;
  }

  #apply(report: StreamReport): void {
    const { streams, blockHeight } = this.#options;
    const stream = this.#ofShop(report.channel);
    if (stream === undefined || !isNews(stream, report)) return;
    const { close } = report;
    // A paywall with an old folder may agree to close with less than it has served for.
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
 * Whether a report changes anything. Only payer and paywall together can lower a total, when the payer has signed for
 * more than it then spent. That total stands.
 */
function isNews(stream: PayeeStream, report: StreamReport): boolean {
  const { voucher, spentMsat = 0n, isAgreed, state } = stream;
  if (isAgreed || state === 'lost') return false;
  if (report.close && (state === 'open' || state === 'funding')) return true;
  return report.voucher.totalMsat > voucher.totalMsat || spentAfter(stream, report) > spentMsat;
}

/** What was spent only grows, and never above the total that the report proves. */
const spentAfter = ({ spentMsat = 0n }: PayeeStream, report: StreamReport): Msat =>
  maxOf(spentMsat, minOf(report.spentMsat ?? 0n, report.voucher.totalMsat));
