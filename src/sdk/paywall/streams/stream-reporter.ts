import type { Voucher } from '../../../../machines/stream/terms.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { Output } from '../../../features/all/contract.ts';
import type { Seller } from '../admission/seller.ts';
import type { StreamAccount, StreamRecord, StreamState } from '../credit/stream-account.ts';
import type { Reported, StreamStore } from '../store.ts';

const INTERVAL_MS = 1_000;
/** The node takes no more channels in one report. */
const MAX_STREAMS = 1_000;
/** The node's word on a channel is good for this long. Then the node is asked before the channel pays again. */
const FRESH_MS = 60_000;

export interface StreamReporterOptions {
  readonly seller: Seller;
  readonly accounts: StreamStore;
  readonly shop: string;
  readonly clock: Clock;
  /** Hears why the store refuses. */
  readonly onProblem: (error: unknown) => void;
}

/**
 * Tells the node once a second what stream channels have paid, and hears which are closing. The node alone can take the
 * money, so once an hour it hears of all channels, and also of those whose instance ended before its report.
 */
export class StreamReporter {
  readonly #options: StreamReporterOptions;
  readonly #due = new Set<StreamAccount>();
  #repeating = Promise.resolve();
  #sending: Promise<boolean> | undefined;
  /** True if the node did not answer the last report. */
  #isAway = false;
  readonly #tasks: Tasks;
  /** True once the node has shown that it keeps what was spent. An older one would refuse a report that says it. */
  #keepsSpent = false;

  constructor(options: StreamReporterOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    const report = (): void => void (this.#repeating = this.reportDue().catch(options.onProblem));
    report();
    this.#tasks.repeat(options.accounts.dueEveryMs, report);
  }

  /** Takes the node's word on a channel that is new here. The node knows more of it if this folder is an old copy. */
  async opened(account: StreamAccount, stream: NodeStream, askedMs: number): Promise<void> {
    await this.#recall(account, stream);
    account.heardMs = askedMs;
    this.note(account);
  }

  /** To be called when a channel pays for a request. */
  note(account: StreamAccount): void {
    this.#due.add(account);
    this.#wait();
  }

  /** Tells whether the node must be asked before the channel pays for a request. */
  mustAsk({ heardMs }: StreamAccount): boolean {
    return !this.#isAway && heardMs < this.#options.clock.now() - FRESH_MS;
  }

  /** Resolves once the node has said how the channel is, or does not answer. */
  async refresh(account: StreamAccount): Promise<void> {
    while (this.mustAsk(account)) {
      this.#due.add(account);
      await this.#send();
    }
  }

  /** Reports at once. */
  async report(account: StreamAccount): Promise<void> {
    // A report that is under way may have been written before.
    await this.#sending;
    this.#due.add(account);
    await this.#send();
  }

  /** Reports the channels that the store names, if the node can be reached. Rejects if the store refuses. */
  async reportDue(): Promise<void> {
    const due = await this.#options.accounts.due();
    await this.#sending;
    for (const account of due) this.#due.add(account);
    // The first report of a process does not say what was spent, so one more is needed.
    let reports = Math.ceil(this.#due.size / MAX_STREAMS) + Number(!this.#keepsSpent);
    while (reports-- > 0 && this.#due.size > 0 && (await this.#send()));
  }

  /** Reports the last totals, if the node can be reached. */
  async stop(): Promise<void> {
    this.#tasks.stop();
    await this.#repeating;
    await this.#sending;
    while (this.#due.size > 0 && (await this.#send()));
  }

  #wait(): void {
    if (this.#tasks.timeOf('send') === undefined) this.#tasks.after(INTERVAL_MS, () => void this.#send(), 'send');
  }

  /** Resolves with false if the node does not answer. What it did not hear is sent again. */
  #send(): Promise<boolean> {
    this.#sending ??= this.#sendNext()
      .catch((error: unknown) => {
        this.#options.onProblem(error);
        return false;
      })
      .then((isHeard) => {
        this.#isAway = !isHeard;
        this.#sending = undefined;
        if (this.#due.size > 0) this.#wait();
        return isHeard;
      });
    return this.#sending;
  }

  async #sendNext(): Promise<boolean> {
    const { seller, shop, accounts, clock } = this.#options;
    const due = [...this.#due].slice(0, MAX_STREAMS);
    await Promise.all(due.map((account) => accounts.refresh(account)));
    const reports = due.map((account) => ({ account, voucher: account.due }));
    const done: Reported[] = [];
    // An instance may be frozen for hours before it reads the answer, so the node's word is as old as the question.
    const askedMs = clock.now();
    const answer = await seller.ask('could not record the payments of stream channels', (client, signal) =>
      client.reportstreams({ streams: reports.map((report) => reportOf(report, this.#keepsSpent)) }, signal),
    );
    if (answer === undefined) return false;
    const streams = new Map(answer.streams.map((stream) => [stream.channel, stream]));
    for (const { account, voucher } of reports) {
      // A node with an old database may have forgotten a channel. It gets all that it needs to take the money.
      const stream = streams.get(account.channel) ?? (await offerStream(seller, shop, account, voucher, true));
      if (stream === undefined) return false;
      this.#due.delete(account);
      await this.#hear(account, stream, voucher);
      // A request may use the channel only now that all that the node has said is in the store.
      account.heardMs = askedMs;
      // A channel that pays for an answer that flows may close meanwhile. And a payer's wish to close is repeated until
      // the node follows it.
      const isDone =
        !account.isInUse &&
        account.due.totalMsat === voucher.totalMsat &&
        account.state !== 'asked' &&
        !lacksSpent(stream, account);
      if (isDone) done.push({ account, spentMsat: account.spentMsat });
      else if (!this.#tasks.isStopped) this.#due.add(account);
    }
    await accounts.reported(done);
    return true;
  }

  async #hear(account: StreamAccount, stream: NodeStream | ApiError, { totalMsat }: Voucher): Promise<void> {
    const { accounts, seller } = this.#options;
    if (stream instanceof ApiError) {
      // The node forgets channels that have ended.
      if (stream.code === UNFUNDED) return accounts.forget(account);
      seller.report(`refuses the stream channel ${account.channel}`, stream);
      return accounts.note(account, 'closing');
    }
    account.closingTxid = stream.closingTxid;
    await this.#recall(account, stream);
    const state = stateOf(stream);
    if (state === 'open' && stream.paidMsat < totalMsat) {
      seller.report(`rejects the total that ${account.channel} has paid`, 'it may be a bug: please report it');
      await accounts.note(account, 'closing');
    } else if (state === ENDED) await accounts.forget(account);
    else if (account.state !== 'asked' || state === 'closing') await accounts.note(account, state);
  }

  async #recall(account: StreamAccount, { spentMsat, paidMsat, signature }: NodeStream): Promise<void> {
    if (spentMsat === undefined) return;
    this.#keepsSpent = true;
    const voucher = signature === undefined ? undefined : { totalMsat: paidMsat, signature: bytesOf(signature) };
    await this.#options.accounts.recall(account, spentMsat, voucher);
  }
}

const lacksSpent = (stream: NodeStream | ApiError, { state, spentMsat }: StreamAccount): boolean =>
  state === 'open' && !(stream instanceof ApiError) && (stream.spentMsat ?? spentMsat) < spentMsat;

const reportOf = (
  { account, voucher }: { readonly account: StreamAccount; readonly voucher: Voucher },
  withSpent: boolean,
) => ({
  channel: account.channel,
  totalMsat: voucher.totalMsat,
  signature: hexOf(voucher.signature),
  ...(withSpent && { spentMsat: account.spentMsat }),
  ...(account.state === 'asked' && { close: true }),
});

// Here the paywall and its node agree on how a stream channel is.

export type NodeStream = Output<'acceptstream'>;

/** The money of the channel has gone where it belongs, or there never was any. */
export const ENDED = 'ended';

export function stateOf({ state, reason }: NodeStream): StreamState | typeof ENDED {
  if (state === 'settled' || state === 'refunded' || state === 'void') return ENDED;
  if (reason !== undefined) return 'closing';
  if (state === 'funding') return 'unconfirmed';
  return state === 'open' ? 'open' : 'closing';
}

/** The chain does not have the channel's output: not yet, or not any more. */
export const UNFUNDED = 'stream_unfunded';
/** With these errors the node judges the channel. All others concern this server. */
const VERDICTS: readonly string[] = [UNFUNDED, 'stream_terms', 'stream_signature', 'invalid_request'];

/**
 * Asks the node to take a channel. `served` is true for one that the node has forgotten, and by which this shop was paid:
 * the node takes it even shortly before its expiry. Resolves with an error if the node refuses the channel, and with
 * undefined if it cannot say now.
 */
export function offerStream(
  seller: Seller,
  shop: string,
  { channel, terms, payeeSalt }: Pick<StreamRecord, 'channel' | 'terms' | 'payeeSalt'>,
  { totalMsat, signature }: Voucher,
  served: boolean,
): Promise<NodeStream | ApiError | undefined> {
  const { capacitySat, expiryHeight, payerKey, refundKey } = terms;
  const input = {
    channel,
    capacitySat,
    expiryHeight,
    payerKey: hexOf(payerKey),
    refundKey: hexOf(refundKey),
    payeeSalt: hexOf(payeeSalt),
    totalMsat,
    signature: hexOf(signature),
    shop,
    ...(served && { served }),
  };
  return seller.ask('accepts no stream channel', (client, signal) =>
    client.acceptstream(input, signal).catch((error: unknown) => {
      if (error instanceof ApiError && VERDICTS.includes(error.code)) return error;
      // The node hears of a new block right now.
      if (error instanceof ApiError && error.code === 'chain_moving') return undefined;
      throw error;
    }),
  );
}
