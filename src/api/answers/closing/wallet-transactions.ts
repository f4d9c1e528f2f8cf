import type { HistoryEntry } from '../../../bitcoin/wallet/records.ts';
import type { Wallet } from '../../../bitcoin/wallet/wallet.ts';

type Waiting = Pick<HistoryEntry, 'txid' | 'netSat' | 'feeSat'>;

/** The limit of a page that holds all transactions of any wallet. */
export const ALL_TRANSACTIONS = 0xffff_ffff;

/** Returns the wallet's transactions that wait for a block, latest first. */
export const waitingOfWallet = (wallet: Pick<Wallet, 'listTransactions' | 'deposits'>): Waiting[] => [
  ...wallet.deposits.movements().map(({ txid, receivedSat, spentSat, feeSat }) => ({
    txid,
    netSat: receivedSat - spentSat,
    feeSat,
  })),
  ...wallet.listTransactions(ALL_TRANSACTIONS, 'unconfirmed').filter(({ conflicted }) => !conflicted),
];
