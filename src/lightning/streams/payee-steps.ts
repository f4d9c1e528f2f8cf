import { stepStreamPayee, type ClosingReason, type StreamPayeeEvent } from '../../../machines/stream/stream-payee.ts';
import { spendableMsat, type Voucher } from '../../../machines/stream/terms.ts';
import type { StreamNews } from './block-news.ts';
import { leftMsat, paidMsat } from './money.ts';
import type { Steps } from './steps.ts';
import type { PayeeStream } from './stream.ts';

/** A funding that no block has taken for so long is given up. Its payer can offer the channel again. */
const FUNDING_TIMEOUT_BLOCKS = 144;

/** Takes a channel through an event of its chart. */
export function stepPayee(stream: PayeeStream, event: StreamPayeeEvent, { onUnexpected }: Steps): PayeeStream {
  const { state, data, effects } = stepStreamPayee(stream.state, stream.data, event);
  for (const effect of effects) if (effect.type === 'unexpected') onUnexpected(stream, effect.event);
  return { ...stream, state, data };
}

/** Takes a channel through a block. A block that it has seen before changes nothing. */
export function payeeConnected(before: PayeeStream, height: number, news: StreamNews, steps: Steps): PayeeStream {
  let stream = before;
  if (news.isFunded === true) stream = { ...stream, confirmedHeight: stream.confirmedHeight ?? height };
  stream = opened(stream, height, steps);
  if (news.spend !== undefined && stream.spend === undefined) {
    const { txid, isRefund, returnedSat } = news.spend;
    // After a reorg, the spend can be in a block before the funding is deep again. The next reorg may remove it, so the
    // channel must not be given up.
    if (stream.state === 'funding') stream = confirmed(stream, steps);
    stream = { ...stream, spend: { txid, returnedSat } };
    // A copy of this node may have closed the channel.
    if (!isRefund && stream.state === 'open') stream = stepPayee(stream, { type: 'close', reason: 'asked' }, steps);
    stream = stepPayee(stream, { type: isRefund ? 'refunded' : 'closed', height }, steps);
  }
  if (isTimedOut(stream, height)) return stepPayee(stream, { type: 'timedOut' }, steps);
  const { spentHeight } = stream.data;
  const isBuried = spentHeight !== undefined && height - spentHeight + 1 >= steps.irrevocableDepth;
  return isBuried ? stepPayee(stream, { type: 'buried' }, steps) : closedIfDue(stream, height, steps);
}

/** Takes back all that the blocks above `height` have done. */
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

/** Opens a channel whose funding is deep enough. If somebody has asked for its end meanwhile, it closes at once. */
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

/** Notes that the payer or the owner asks for the end of a channel. */
export function askedToClose(stream: PayeeStream, steps: Steps): PayeeStream {
  const isClosable = stream.state === 'open' || stream.state === 'funding';
  return isClosable ? stepPayee(stream, { type: 'close', reason: 'asked' }, steps) : stream;
}

/** Takes a higher total of an open channel. The caller has checked its signature. */
export const raised = (stream: PayeeStream, voucher: Voucher, height: number, steps: Steps): PayeeStream =>
  closedIfDue({ ...stream, voucher, paidAtHeight: height }, height, steps);

/** Whether a total was paid without this node's knowledge, as before it got an old copy of its data, and can be taken. */
export const lacksTotal = ({ wasOpen, spend, voucher }: PayeeStream, { totalMsat }: Voucher): boolean =>
  wasOpen && spend === undefined && totalMsat > voucher.totalMsat;

/** Takes such a total. The caller has checked its signature. */
export function recovered(stream: PayeeStream, voucher: Voucher, height: number, steps: Steps): PayeeStream {
  if (!lacksTotal(stream, voucher)) return stream;
  if (stream.state === 'open') return raised(stream, voucher, height, steps);
  return { ...stream, voucher, lateMsat: voucher.totalMsat - paidMsat(stream) };
}

/** Closes a channel if there is a reason for it. */
export function closedIfDue(stream: PayeeStream, height: number, steps: Steps): PayeeStream {
  const reason = stream.state === 'open' ? reasonToClose(stream, height, steps) : undefined;
  return reason === undefined ? stream : stepPayee(stream, { type: 'close', reason }, steps);
}

function reasonToClose(stream: PayeeStream, height: number, { margins }: Steps): ClosingReason | undefined {
  const { data, terms, paidAtHeight } = stream;
  if (data.reason !== undefined) return data.reason;
  if (height >= terms.expiryHeight - margins.closingBlocks) return 'expiring';
  // Hardly any request costs less than what is left.
  if (leftMsat(stream) * 1_000n < spendableMsat(terms)) return 'usedUp';
  return height - paidAtHeight >= margins.idleBlocks ? 'idle' : undefined;
}

/** A channel that has paid before a reorg removed its funding gets time until its expiry. */
const isTimedOut = ({ state, confirmedHeight, openedAtHeight, wasOpen, terms }: PayeeStream, height: number): boolean =>
  state === 'funding' &&
  confirmedHeight === undefined &&
  height >= (wasOpen ? terms.expiryHeight : openedAtHeight + FUNDING_TIMEOUT_BLOCKS);
