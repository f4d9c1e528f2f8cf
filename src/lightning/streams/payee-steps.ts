import { stepStreamPayee, type ClosingReason, type StreamPayeeEvent } from '../../../machines/stream/stream-payee.ts';
import { spendableMsat, type Voucher } from '../../../machines/stream/terms.ts';
import type { StreamBlockEvents } from './block-events.ts';
import { leftMsat, paidMsat } from './money.ts';
import type { Steps } from './steps.ts';
import type { PayeeStream } from './stream.ts';

/**
 * We forget an incoming stream channel if its funding transaction stays unconfirmed for this many blocks. The payer can
 * offer the channel again.
 */
const FUNDING_TIMEOUT_BLOCKS = 144;

/** Applies a statechart event to an incoming stream channel. */
export function stepPayee(stream: PayeeStream, event: StreamPayeeEvent, { onUnexpected }: Steps): PayeeStream {
  const { state, data, effects } = stepStreamPayee(stream.state, stream.data, event);
  for (const effect of effects) if (effect.type === 'unexpected') onUnexpected(stream, effect.event);
  return { ...stream, state, data };
}

/** Applies a connected block to an incoming stream channel. Applying the same block again changes nothing. */
export function payeeConnected(
  before: PayeeStream,
  height: number,
  news: StreamBlockEvents,
  steps: Steps,
): PayeeStream {
  let stream = before;
  if (news.isFunded === true) stream = { ...stream, confirmedHeight: stream.confirmedHeight ?? height };
  stream = opened(stream, height, steps);
  if (news.spend !== undefined && stream.spend === undefined) {
    const { txid, isRefund, returnedSat } = news.spend;
    // After a reorg, the funding output can be spent before the funding transaction has regained its required depth.
    // Treat the channel as confirmed anyway, so that the statechart can record the spend. We cannot simply drop the
    // channel, because another reorg may undo the spend.
    if (stream.state === 'funding') stream = confirmed(stream, steps);
    stream = { ...stream, spend: { txid, returnedSat } };
    // Another instance of this node may have broadcast the closing transaction, so the close can confirm while we still
    // consider the channel open. In that case, move to `closing` first.
    if (!isRefund && stream.state === 'open') stream = stepPayee(stream, { type: 'close', reason: 'asked' }, steps);
    stream = stepPayee(stream, { type: isRefund ? 'refunded' : 'closed', height }, steps);
  }
  if (isTimedOut(stream, height)) return stepPayee(stream, { type: 'timedOut' }, steps);
  const { spentHeight } = stream.data;
  const isBuried = spentHeight !== undefined && height - spentHeight + 1 >= steps.irrevocableDepth;
  return isBuried ? stepPayee(stream, { type: 'buried' }, steps) : closedIfDue(stream, height, steps);
}

/** Undoes the effects of all blocks above `height`. */
export function payeeReverted(before: PayeeStream, height: number, steps: Steps): PayeeStream {
  let stream = before;
  if ((stream.data.spentHeight ?? 0) > height)
    stream = stepPayee({ ...stream, spend: undefined }, { type: 'unspent' }, steps);
  if ((stream.confirmedHeight ?? 0) > height) {
    stream = { ...stream, confirmedHeight: undefined };
    if (stream.state !== 'funding') stream = stepPayee(stream, { type: 'unconfirmed' }, steps);
  }
  return stream;
}

/**
 * Opens the stream channel once its funding transaction has enough confirmations. If a close was requested while we
 * were waiting for confirmations, the channel starts closing immediately.
 */
export function opened(stream: PayeeStream, height: number, steps: Steps): PayeeStream {
  const { state, confirmedHeight } = stream;
  if (state !== 'funding' || confirmedHeight === undefined) return stream;
  if (height - confirmedHeight + 1 < steps.margins.confirmations) return stream;
  return closedIfDue(confirmed(stream, steps), height, steps);
}

const confirmed = (stream: PayeeStream, steps: Steps): PayeeStream => ({
  ...stepPayee(stream, { type: 'confirmed' }, steps),
  wasOpen: true,
});

/** Records a close request from the payer or from this node's owner. */
export function askedToClose(stream: PayeeStream, steps: Steps): PayeeStream {
  const isClosable = stream.state === 'open' || stream.state === 'funding';
  return isClosable ? stepPayee(stream, { type: 'close', reason: 'asked' }, steps) : stream;
}

/**
 * Records that the total paid over an open stream channel has increased. The caller must have verified the signature in
 * `voucher`.
 */
export const raised = (stream: PayeeStream, voucher: Voucher, height: number, steps: Steps): PayeeStream =>
  closedIfDue({ ...stream, voucher, paidAtHeight: height }, height, steps);

/**
 * Returns true if both conditions hold:
 * - The given voucher has a higher total than we have stored. This can happen after a restore from a stale database.
 * - We could still claim that total on chain.
 */
export const lacksTotal = ({ wasOpen, spend, voucher }: PayeeStream, { totalMsat }: Voucher): boolean =>
  wasOpen && spend === undefined && totalMsat > voucher.totalMsat;

/**
 * Records a signed total that our database was missing (see `lacksTotal`). The caller must have verified the signature
 * in `voucher`.
 */
export function recovered(stream: PayeeStream, voucher: Voucher, height: number, steps: Steps): PayeeStream {
  if (!lacksTotal(stream, voucher)) return stream;
  if (stream.state === 'open') return raised(stream, voucher, height, steps);
  return { ...stream, voucher, lateMsat: voucher.totalMsat - paidMsat(stream) };
}

/** Starts closing an open channel if a close was requested, or if the channel is idle, exhausted or about to expire. */
export function closedIfDue(stream: PayeeStream, height: number, steps: Steps): PayeeStream {
  const reason = stream.state === 'open' ? reasonToClose(stream, height, steps) : undefined;
  return reason === undefined ? stream : stepPayee(stream, { type: 'close', reason }, steps);
}

function reasonToClose(stream: PayeeStream, height: number, { margins }: Steps): ClosingReason | undefined {
  const { data, terms, paidAtHeight } = stream;
  if (data.reason !== undefined) return data.reason;
  if (height >= terms.expiryHeight - margins.closingBlocks) return 'expiring';
  // Treat the channel as used up if less than 0.1 % of its funds remain. Such a small balance is unlikely to pay for
  // another request.
  if (leftMsat(stream) * 1_000n < spendableMsat(terms)) return 'usedUp';
  return height - paidAtHeight >= margins.idleBlocks ? 'idle' : undefined;
}

/**
 * Returns whether to stop waiting for the funding transaction to confirm. A new channel times out after
 * `FUNDING_TIMEOUT_BLOCKS`. If the channel was already open and a reorg removed its funding transaction, we wait until
 * the channel expires.
 */
const isTimedOut = ({ state, confirmedHeight, openedAtHeight, wasOpen, terms }: PayeeStream, height: number): boolean =>
  state === 'funding' &&
  confirmedHeight === undefined &&
  height >= (wasOpen ? terms.expiryHeight : openedAtHeight + FUNDING_TIMEOUT_BLOCKS);
