/** Books the wallet's transactions, and joins them with what they did to channels. */
import { sumOf, toMsat, toSatFloor, type DisplayTxid, type Msat } from '../../../protocols/units.ts';
import type { Movement, WalletHistory } from '../../bitcoin/wallet/history.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import { WALLET, type BookEntry, type ChainEntry, type EntryKind } from './entry.ts';

/** The wallet's transactions, oldest first. */
export type WalletTransactions = ReadonlyMap<DisplayTxid, Movement>;

const PAGE = 500;

export async function readTransactions(history: WalletHistory): Promise<WalletTransactions> {
  const all: Movement[] = [];
  let cursor: string | undefined;
  do {
    const { movements, next } = history.page({ limit: PAGE, offset: 0, cursor });
    all.push(...movements);
    cursor = next;
    await letOthersWork();
  } while (cursor !== undefined);
  return new Map(all.reverse().map((movement) => [movement.txid, movement]));
}

/** These kinds move money between a channel and the wallet. Each has another kind if the wallet had no part in it. */
const WITHOUT_WALLET: Partial<Record<EntryKind, EntryKind>> = {
  channelOpen: 'deposit',
  spliceIn: 'deposit',
  spliceOut: 'withdrawal',
  channelClose: 'withdrawal',
  sweep: 'sweepFee',
};

const isGain = ({ amountMsat }: ChainEntry): boolean => amountMsat > 0n;

/** Coins from or to an outside address do not come from the channel's peer or go to it, so they name no counterparty. */
function withoutWallet(entry: ChainEntry): ChainEntry {
  const kind = WITHOUT_WALLET[entry.kind] ?? entry.kind;
  const isOutside = kind === 'deposit' || kind === 'withdrawal';
  return { ...entry, kind, counterparty: isOutside ? undefined : entry.counterparty };
}

/**
 * Returns the entries of channels together with those of the wallet. What an account gains stands before the entries
 * that move it on, so that no running balance falls below zero. `early` has what has moved to a channel before its block.
 */
export async function withWalletEntries(
  ofChannels: readonly ChainEntry[],
  wallet: WalletTransactions,
  early: ReadonlyMap<string, BookEntry>,
): Promise<ChainEntry[]> {
  const transfers = new Map<DisplayTxid, Map<string, ChainEntry>>();
  const others: ChainEntry[] = [];
  for (const entry of ofChannels) {
    const { kind, reference, account, amountMsat } = entry;
    if (kind in WITHOUT_WALLET && wallet.get(reference)?.blockHeight !== undefined) {
      const byAccount = transfers.get(reference) ?? new Map<string, ChainEntry>();
      byAccount.set(account, { ...entry, amountMsat: amountMsat + (byAccount.get(account)?.amountMsat ?? 0n) });
      transfers.set(reference, byAccount);
    } else others.push(withoutWallet(entry));
  }
  const joined: ChainEntry[][] = [];
  for (const movement of wallet.values()) {
    joined.push(entriesOf(movement, [...(transfers.get(movement.txid)?.values() ?? [])], early));
    if (joined.length % PAGE === 0) await letOthersWork();
  }
  return [...others.filter(isGain), ...joined.flat(), ...others.filter((entry) => !isGain(entry))];
}

/**
 * Books one transaction, so that the wallet's entries add up to what it gained. The channels that the transaction
 * serves bear its fee in equal parts.
 */
function entriesOf(
  movement: Movement,
  transfers: readonly ChainEntry[],
  early: ReadonlyMap<string, BookEntry>,
): ChainEntry[] {
  const { txid: reference, blockHeight, receivedSat, spentSat, feeSat, label } = movement;
  if (blockHeight === undefined) return [];
  const common = { account: WALLET, reference, blockHeight, label };
  const restMsat = toMsat(receivedSat - spentSat) + sumOf(transfers.map(({ amountMsat }) => amountMsat));
  // The wallet knows a fee only if all inputs are its own. In a sweep and in a dual funding it pays nobody else, so
  // what it lacks is its fee.
  const isRestFee = transfers.some(({ kind }) => kind === 'sweep' || kind === 'channelOpen') && restMsat < 0n;
  const feeMsat = feeSat === undefined ? (isRestFee ? -restMsat : 0n) : toMsat(feeSat);
  const outsideMsat = restMsat + feeMsat;
  const outside: ChainEntry = { kind: outsideMsat > 0n ? 'deposit' : 'withdrawal', amountMsat: outsideMsat, ...common };
  if (transfers.length === 0) return [outside, { kind: 'walletFee', amountMsat: -feeMsat, ...common }];
  const moved = transfers.flatMap((transfer, index): ChainEntry[] => {
    const partMsat = partOf(feeMsat, index, transfers.length);
    const earlyMsat = transfer.kind === 'channelOpen' ? (early.get(transfer.account)?.amountMsat ?? 0n) : 0n;
    const amountMsat = transfer.amountMsat + partMsat - earlyMsat;
    return [
      { ...transfer, ...common, amountMsat: -amountMsat },
      { ...transfer, label, amountMsat },
      { ...transfer, label, kind: transfer.kind === 'channelOpen' ? 'openFee' : 'sweepFee', amountMsat: -partMsat },
    ];
  });
  return isGain(outside) ? [outside, ...moved] : [...moved, outside];
}

/** Divides a fee into whole satoshis. The first parts get what is left over. */
function partOf(feeMsat: Msat, index: number, count: number): Msat {
  const feeSat = toSatFloor(feeMsat);
  return toMsat(feeSat / BigInt(count) + (BigInt(index) < feeSat % BigInt(count) ? 1n : 0n));
}
