import type { Outpoint } from '../../../machines/onchain/claim.ts';
import { stepStreamPayer, type StreamPayerEvent } from '../../../machines/stream/stream-payer.ts';
import type { Msat, Sat } from '../../../protocols/units.ts';
import { budgetSat } from '../../bitcoin/sweep/fee-policy.ts';
import type { StreamBlockEvents } from './block-events.ts';
import type { Steps } from './steps.ts';
import type { PayerStream } from './stream.ts';

/** Applies a statechart event to a channel. */
export function stepPayer(stream: PayerStream, event: StreamPayerEvent, { onUnexpected }: Steps): PayerStream {
  const { state, data, effects } = stepStreamPayer(stream.state, stream.data, event);
  for (const effect of effects) onUnexpected(stream, effect.event);
  return { ...stream, state, data };
}

/**
 * Records the payee's announcement that it closes at this total. The payee might never broadcast the closing
 * transaction if the fee is too high.
 */
export function payerAnnounced(stream: PayerStream, signedMsat: Msat, steps: Steps): PayerStream {
  const isPaying = stream.state === 'open' || stream.state === 'funding';
  return isPaying ? stepPayer({ ...stream, signedMsat }, { type: 'announced' }, steps) : stream;
}

/** Returns whether the channel is funded and unexpired, so that only the payee can spend it. */
export const isLocked = ({ state, spend }: PayerStream): boolean =>
  state === 'open' || (state === 'closing' && spend === undefined);

/** Applies a connected block to a channel. Applying the same block again changes nothing. */
export function payerConnected(
  before: PayerStream,
  height: number,
  news: StreamBlockEvents,
  steps: Steps,
): PayerStream {
  let stream = before;
  const step = (event: StreamPayerEvent): void => void (stream = stepPayer(stream, event, steps));
  if (news.isFunded === true && stream.confirmedHeight === undefined) {
    stream = { ...stream, confirmedHeight: height };
    step({ type: 'confirmed' });
  }
  if (news.spend !== undefined && stream.spend === undefined) {
    const { txid, isRefund, outputIndex, returnedSat } = news.spend;
    stream = { ...stream, spend: { txid, returnedSat } };
    const returned = { outpoint: { txid, outputIndex }, amountSat: returnedSat };
    step(isRefund ? { type: 'refunded', height } : { type: 'closed', height, returned });
  }
  const { sweepTxid } = news;
  if (sweepTxid !== undefined) stream = { ...stream, sweepTxid, sweptHeight: stream.sweptHeight ?? height };
  return afterBlock(stream, height, steps);
}

/** The data needed to compute a channel's costs, besides the block itself. */
export interface Costs {
  readonly nowMs: () => number;
  /** Returns the fee of this node's latest transaction that spends an output. */
  readonly feeSatOf: (outpoint: Outpoint) => Sat | undefined;
}

/**
 * Records when the channel was spent, and what fee our refund or sweep paid. The budget of the token that funded the
 * channel depends on both.
 */
export function withCosts(
  before: PayerStream,
  after: PayerStream,
  { taken }: StreamBlockEvents,
  costs: Costs,
): PayerStream {
  if (after.tokenId === undefined || after.spend === undefined) return after;
  const stream = before.spend === undefined ? { ...after, spentAtMs: costs.nowMs() } : after;
  if (taken === undefined) return stream;
  const wholeSat = costs.feeSatOf(taken.outpoint);
  const shares = BigInt(taken.numInputs);
  // With a stale database, we may not know the transaction. Assume that it used its whole fee budget.
  const feeSat =
    wholeSat === undefined
      ? (after.returnFee?.feeSat ?? budgetSat(after.spend.returnedSat, false))
      : (wholeSat + shares - 1n) / shares;
  return { ...stream, returnFee: { feeSat, atMs: costs.nowMs() } };
}

/** Undoes the effects of all blocks above `height`. */
export function payerReverted(before: PayerStream, height: number, steps: Steps): PayerStream {
  let stream = before;
  const step = (event: StreamPayerEvent): void => void (stream = stepPayer(stream, event, steps));
  if ((stream.sweptHeight ?? 0) > height) stream = { ...stream, sweptHeight: undefined, sweepTxid: undefined };
  if ((stream.data.spentHeight ?? 0) > height) {
    stream = { ...stream, spend: undefined };
    step({ type: 'unspent' });
  }
  if (stream.state === 'refunding' && height < stream.terms.expiryHeight) step({ type: 'unexpired' });
  if ((stream.confirmedHeight ?? 0) > height) {
    stream = { ...stream, confirmedHeight: undefined };
    step({ type: 'unconfirmed' });
  }
  return afterBlock(stream, height, steps);
}

/** Expires the channel when due, and finalizes it once our funds are safe from reorgs. */
function afterBlock(stream: PayerStream, height: number, steps: Steps): PayerStream {
  const { data, terms, sweptHeight } = stream;
  if (isLocked(stream) && height >= terms.expiryHeight) return stepPayer(stream, { type: 'expired' }, steps);
  // If the close left us change, wait for our sweep to be buried. Otherwise wait for the channel's spend.
  const isClosed = data.returned !== undefined && data.returned.amountSat > 0n;
  const takenHeight = isClosed ? sweptHeight : data.spentHeight;
  const isBuried = takenHeight !== undefined && height - takenHeight + 1 >= steps.irrevocableDepth;
  return isBuried ? stepPayer(stream, { type: 'buried' }, steps) : stream;
}
