import type { Outpoint } from '../../../machines/onchain/claim.ts';
import { stepStreamPayer, type StreamPayerEvent } from '../../../machines/stream/stream-payer.ts';
import type { Msat, Sat } from '../../../protocols/units.ts';
import { budgetSat } from '../../bitcoin/sweep/fee-policy.ts';
import type { StreamBlockEvents } from './block-events.ts';
import type { Steps } from './steps.ts';
import type { PayerStream } from './stream.ts';

/** Applies a statechart event to an outgoing stream channel. */
export function stepPayer(stream: PayerStream, event: StreamPayerEvent, { onUnexpected }: Steps): PayerStream {
  const { state, data, effects } = stepStreamPayer(stream.state, stream.data, event);
  for (const effect of effects) onUnexpected(stream, effect.event);
  return { ...stream, state, data };
}

/**
 * Records that the payee has announced a close, with `signedMsat` as the final total. The announcement is no guarantee:
 * if fees are too high, the payee may never broadcast the closing transaction.
 */
export function payerAnnounced(stream: PayerStream, signedMsat: Msat, steps: Steps): PayerStream {
  const isPaying = stream.state === 'open' || stream.state === 'funding';
  return isPaying ? stepPayer({ ...stream, signedMsat }, { type: 'announced' }, steps) : stream;
}

/**
 * Returns whether the stream channel's funding output is confirmed, unspent and not yet expired. While all three hold,
 * only the payee can spend the output.
 */
export const isLocked = ({ state, spend }: PayerStream): boolean =>
  state === 'open' || (state === 'closing' && spend === undefined);

/** Applies a connected block to an outgoing stream channel. Applying the same block again changes nothing. */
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

/** Gives `withCosts` the information that it cannot read from a block. */
export interface Costs {
  readonly nowMs: () => number;
  /** Returns the fee of our most recent transaction spending `outpoint`, or undefined if we know of none. */
  readonly feeSatOf: (outpoint: Outpoint) => Sat | undefined;
}

/**
 * If the stream channel was opened with an API token, records when the funding output was spent, and the fee of our
 * refund or sweep transaction. We need both values to compute how much of the token's budget is used.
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
  // Each input pays an equal share of the transaction's fee. After a restore from a stale database, we may not know
  // that fee. In that case, we use the share that we recorded earlier. If none is recorded, we assume the highest fee
  // that we allow for this claim.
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

/**
 * Marks the stream channel as expired once the chain reaches the expiry height. After a transaction has returned our
 * funds and is safe from reorgs, moves the channel to its final state.
 */
function afterBlock(stream: PayerStream, height: number, steps: Steps): PayerStream {
  const { data, terms, sweptHeight } = stream;
  if (isLocked(stream) && height >= terms.expiryHeight) return stepPayer(stream, { type: 'expired' }, steps);
  // If the closing transaction has a change output for us, count the confirmations of our sweep of that output.
  // Otherwise count the confirmations of the transaction that spent the funding output.
  const isClosed = data.returned !== undefined && data.returned.amountSat > 0n;
  const takenHeight = isClosed ? sweptHeight : data.spentHeight;
  const isBuried = takenHeight !== undefined && height - takenHeight + 1 >= steps.irrevocableDepth;
  return isBuried ? stepPayer(stream, { type: 'buried' }, steps) : stream;
}
