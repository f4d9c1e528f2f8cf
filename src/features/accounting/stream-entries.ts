/** Books stream channels. Their single payments leave no row, so the total counts when the close confirms. */
import { displayTxid } from '../../../protocols/hex.ts';
import { toMsat, type DisplayTxid, type Msat } from '../../../protocols/units.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { WalletHistory } from '../../bitcoin/wallet/history.ts';
import type { PayerStream, Stream } from '../../lightning/streams/stream.ts';
import { isBy, type ChainEntry, type EntryKind } from './entry.ts';

/** A node that pays itself has two accounts for one outpoint. */
export const streamAccount = ({ terms, role }: Stream): string => `${outpointKey(terms.outpoint)}/${role}`;

export const streamCounterparty = (stream: Stream): string => (stream.role === 'payer' ? stream.payee : stream.shop);

export function streamEntries(stream: Stream, history: WalletHistory): ChainEntry[] {
  const { terms, spend, data } = stream;
  const common = { account: streamAccount(stream), counterparty: streamCounterparty(stream) };
  const entry = (kind: EntryKind, amountMsat: Msat, reference?: DisplayTxid, blockHeight?: number): ChainEntry[] =>
    reference === undefined || blockHeight === undefined
      ? []
      : [{ kind, amountMsat, reference, blockHeight, ...common }];
  const closing = spend && displayTxid(spend.txid);
  const returnedMsat = toMsat(spend?.returnedSat ?? 0n);
  const paidMsat = toMsat(terms.capacitySat) - returnedMsat;
  if (stream.role === 'payee') {
    if (paidMsat === 0n) return [];
    return [
      ...entry('receipt', paidMsat, closing, data.spentHeight),
      ...entry('sweep', -paidMsat, closing, data.spentHeight),
    ];
  }
  return [
    ...entry('channelOpen', toMsat(terms.capacitySat), displayTxid(terms.outpoint.txid), fundedHeight(stream)),
    ...entry('payment', -paidMsat, closing, data.spentHeight),
    ...entry('sweep', -returnedMsat, isRefund(stream) ? closing : sweepOf(stream, history), emptiedHeight(stream)),
  ];
}

/** Returns the coins that a stream channel holds for this node after a block. A payee has none before its close. */
export function streamBalanceMsat(stream: Stream, height: number): Msat {
  if (stream.role === 'payee' || !isBy(height, fundedHeight(stream)) || isBy(height, emptiedHeight(stream))) return 0n;
  const isSpent = isBy(height, stream.data.spentHeight);
  return toMsat(isSpent ? (stream.spend?.returnedSat ?? 0n) : stream.terms.capacitySat);
}

const isRefund = ({ spend, data }: PayerStream): boolean => spend !== undefined && data.returned === undefined;

const fundedHeight = ({ confirmedHeight, data }: PayerStream): number | undefined =>
  confirmedHeight ?? data.spentHeight;

const emptiedHeight = (stream: PayerStream): number | undefined =>
  isRefund(stream) ? stream.data.spentHeight : stream.sweptHeight;

/** Rows of earlier versions do not name the sweep, but the wallet knows its inputs. */
function sweepOf({ sweepTxid, data }: PayerStream, history: WalletHistory): DisplayTxid | undefined {
  if (sweepTxid !== undefined) return displayTxid(sweepTxid);
  const outpoint = data.returned?.outpoint;
  return outpoint && history.spenderOf({ txid: displayTxid(outpoint.txid), outputIndex: outpoint.outputIndex });
}
