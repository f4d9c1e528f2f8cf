/** Reads what the node's keys can spend, and what is on its way to cold storage. Nothing is stored for either. */
import { Transaction } from 'bitcoinjs-lib';
import { balancesExcludingHtlcs } from '../../../machines/channel/commitments/balances.ts';
import { confirmedSplice } from '../../../machines/channel/splice/funding-views.ts';
import { totalSat } from '../../../machines/interactive/construction.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { sumOf, toSatFloor, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { CoreParts } from '../../api/core-parts.ts';
import { feerateOf } from '../../bitcoin/sweep/fee-policy.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { minFeerateAfter } from '../../lightning/channels/splicing/splice-plans.ts';
import { leadingSplice } from '../../lightning/channels/splicing/splice-progress.ts';

type HotParts = Pick<CoreParts, 'wallet' | 'channels'>;

export interface HotMoney {
  readonly walletSat: Sat;
  readonly channelsSat: Sat;
}

/** An unconfirmed transaction to cold storage. */
export interface Move {
  readonly txid: DisplayTxid;
  /** Undefined for coins of the wallet. */
  readonly channel: LiveChannel | undefined;
  readonly amountSat: Sat;
  readonly feeratePerKw: number;
  /** A replacement must pay this much. */
  readonly leastFeeratePerKw: number;
  /** The wallet and the splicer make the best block's height the lock time. */
  readonly sinceHeight: number;
}

export const openChannels = ({ channels }: HotParts): LiveChannel[] =>
  [...channels.all()].filter(({ lifecycle }) => lifecycle === 'normal');

/** Returns what is hot now. Money on its way to cold storage, or out of a channel, counts until a block has moved it. */
export function hotMoney(parts: HotParts): HotMoney {
  const { walletSat, channelsSat } = hotMoneyAfterMoves(parts);
  const withdrawals = waitingMoves(parts).filter(({ channel }) => channel === undefined);
  const leaving = openChannels(parts).map(({ data }) => {
    const splice = data.splices?.at(-1);
    if (splice === undefined || confirmedSplice(data) !== undefined) return 0n;
    const { amountSat, outputs } = splice.contribution;
    // The wallet counts a splice that pays to it already.
    return amountSat < 0n && !outputs.some(({ script }) => parts.wallet.owns(script)) ? -amountSat : 0n;
  });
  return { walletSat: walletSat + totalSat(withdrawals), channelsSat: channelsSat + sumOf(leaving) };
}

/** Returns what will be hot after all transactions that wait for a block. The rule plans by this. */
export function hotMoneyAfterMoves(parts: HotParts): HotMoney {
  const { confirmedSat, unconfirmedSat } = parts.wallet.balance({ withFrozen: true });
  const balances = openChannels(parts).map(
    ({ data, htlcs }) =>
      toSatFloor(balancesExcludingHtlcs(data, htlcs).localMsat) + (leadingSplice(data)?.contribution.amountSat ?? 0n),
  );
  return { walletSat: confirmedSat + unconfirmedSat, channelsSat: sumOf(balances) };
}

export function waitingMoves(parts: HotParts): Move[] {
  const { wallet } = parts;
  const moveOf = (transaction: Transaction): Pick<Move, 'txid' | 'amountSat' | 'sinceHeight'> => ({
    txid: transaction.getId(),
    amountSat: sumOf(transaction.outs.filter(({ script }) => wallet.cold.wasGiven(script)).map(({ value }) => value)),
    sinceHeight: transaction.locktime,
  });
  const withdrawals = wallet.unconfirmedTransactions().map((transaction): Move => {
    const spentSat = sumOf(wallet.utxosSpentBy(transaction).map((coin) => coin?.amountSat ?? 0n));
    const feeratePerKw = feerateOf(spentSat - sumOf(transaction.outs.map(({ value }) => value)), transaction.weight());
    const leastFeeratePerKw = feeratePerKw + INCREMENTAL_FEERATE_PER_KW;
    return { channel: undefined, feeratePerKw, leastFeeratePerKw, ...moveOf(transaction) };
  });
  const splices = openChannels(parts).flatMap((channel): Move[] => {
    const attempts = channel.data.splices ?? [];
    const splice = attempts.at(-1);
    if (splice?.isInitiator !== true || attempts.some(({ confirmation }) => confirmation !== undefined)) return [];
    const feerates = { feeratePerKw: splice.feeratePerKw, leastFeeratePerKw: minFeerateAfter(splice) };
    return [{ channel, ...feerates, ...moveOf(Transaction.fromBuffer(splice.transaction)) }];
  });
  return [...withdrawals, ...splices].filter(({ amountSat }) => amountSat > 0n);
}
