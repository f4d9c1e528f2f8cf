import type { Outpoint } from '../../../machines/onchain/claim.ts';
import { stepStreamPayer, type StreamPayerEvent } from '../../../machines/stream/stream-payer.ts';
import type { Msat, Sat } from '../../../protocols/units.ts';
import { budgetSat } from '../../bitcoin/sweep/fee-policy.ts';
import type { StreamNews } from './block-news.ts';
import type { Steps } from './steps.ts';
import type { PayerStream } from './stream.ts';

/** Takes a channel through an event of its chart. */
export function stepPayer(stream: PayerStream, event: StreamPayerEvent, { onUnexpected }: Steps): PayerStream {
  const { state, data, effects } = stepStreamPayer(stream.state, stream.data, event);
  for (const effect of effects) onUnexpected(stream, effect.event);
  return { ...stream, state, data };
}

/** Notes that the payee closes with this total. It makes no transaction if that is not worth its fee. */
export function payerAnnounced(stream: PayerStream, signedMsat: Msat, steps: Steps): PayerStream {
  const isPaying = stream.state === 'open' || stream.state === 'funding';
  return isPaying ? stepPayer({ ...stream, signedMsat }, { type: 'announced' }, steps) : stream;
}

/** Tells whether the channel holds its money, and only the payee can take it yet. */
export const isLocked = ({ state, spend }: PayerStream): boolean =>
  state === 'open' || (state === 'closing' && spend === undefined);

/** Takes a channel through a block. A block that it has seen before changes nothing. */
export function payerConnected(before: PayerStream, height: number, news: StreamNews, steps: Steps): PayerStream {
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

/** What a block does not say about the costs of a channel. */
export interface Costs {
  readonly nowMs: () => number;
  /** Returns the fee of this node's latest transaction that spends an output. */
  readonly feeSatOf: (outpoint: Outpoint) => Sat | undefined;
}

/** Notes what a block has cost the payer, and when, for the budget of the token that locked the coins. */
export function withCosts(before: PayerStream, after: PayerStream, { taken }: StreamNews, costs: Costs): PayerStream {
  if (after.tokenId === undefined || after.spend === undefined) return after;
  const stream = before.spend === undefined ? { ...after, spentAtMs: costs.nowMs() } : after;
  if (taken === undefined) return stream;
  const wholeSat = costs.feeSatOf(taken.outpoint);
  const shares = BigInt(taken.numInputs);
  // A node with an old copy of its data does not know the transaction. It paid no more than its budget for it.
  const feeSat =
    wholeSat === undefined
      ? (after.returnFee?.feeSat ?? budgetSat(after.spend.returnedSat, false))
      : (wholeSat + shares - 1n) / shares;
  return { ...stream, returnFee: { feeSat, atMs: costs.nowMs() } };
}

/** Takes back all that the blocks above `height` have done. */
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

/** Lets a channel expire, or end once no reorg can take its money away any more. */
function afterBlock(stream: PayerStream, height: number, steps: Steps): PayerStream {
  const { data, terms, sweptHeight } = stream;
  if (isLocked(stream) && height >= terms.expiryHeight) return stepPayer(stream, { type: 'expired' }, steps);
  // What the payee has paid back is in the wallet only once it is swept. Perhaps nothing came back.
  const isClosed = data.returned !== undefined && data.returned.amountSat > 0n;
  const takenHeight = isClosed ? sweptHeight : data.spentHeight;
  const isBuried = takenHeight !== undefined && height - takenHeight + 1 >= steps.irrevocableDepth;
  return isBuried ? stepPayer(stream, { type: 'buried' }, steps) : stream;
}
