import { displayTxid } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import type { Wallet } from '../../../bitcoin/wallet/wallet.ts';
import { ApiError } from '../../errors.ts';
import { shownLive } from '../channels/shown-channel.ts';
import { hereOf, pendingOf } from '../closing/pending-api.ts';
import { ALL_TRANSACTIONS, waitingOfWallet } from '../closing/wallet-transactions.ts';
import type { EndingParts } from '../reads.ts';
import { onlyCandidate, type Candidate } from './candidates.ts';

type WithDeposits = { readonly wallet: Pick<Wallet, 'listTransactions' | 'deposits'> };

const TXID_DIGITS = 64;

/**
 * Finds a transaction that waits for a block by the first digits of its txid or of one of its outputs. Throws `ApiError`
 * if there is none, or more than one. A whole txid is returned as it is.
 */
export const findWaitingTransaction = (node: EndingParts & WithDeposits, ref: string): DisplayTxid =>
  findAmong(ref, 'is unconfirmed', () => [...ofChannels(node), ...ofWallet(node)]);

/** Finds a transaction of the on-chain wallet in the same way. */
export const findWalletTransaction = (wallet: WithDeposits['wallet'], ref: string): DisplayTxid =>
  findAmong(ref, 'belongs to the wallet', (txidPrefix) =>
    [...wallet.deposits.movements(), ...wallet.listTransactions(ALL_TRANSACTIONS, { txidPrefix })].map(
      ({ txid, blockHeight }) => [txid, blockHeight === undefined ? 'unconfirmed' : `block ${blockHeight}`],
    ),
  );

function findAmong(ref: string, which: string, known: (digits: string) => [DisplayTxid, string][]): DisplayTxid {
  const [digits = ''] = ref.split(/[…:]/);
  if (digits.length === TXID_DIGITS) return digits;
  const candidates = [...new Map(known(digits))].flatMap(([txid, label]): Candidate<DisplayTxid>[] =>
    txid.startsWith(digits) ? [{ id: txid, label, value: txid }] : [],
  );
  const found = onlyCandidate('transaction', digits, candidates);
  if (found !== undefined) return found;
  throw new ApiError(
    'refused',
    'unknown_transaction',
    `no transaction that ${which} has a txid that begins with ${digits}`,
    {
      hint: 'see `runnel pending` and `runnel transactions`, or give the whole txid',
    },
  );
}

const ofWallet = ({ wallet }: WithDeposits): [DisplayTxid, string][] =>
  waitingOfWallet(wallet).map(({ txid }) => [txid, 'of the wallet']);

function ofChannels(node: EndingParts): [DisplayTxid, string][] {
  const here = hereOf(node);
  return [...node.channels.all()].flatMap((channel) => {
    const { funding, splices = [], openingAttempts = [] } = channel.data;
    const { closing, outputs = [] } =
      channel.lifecycle === 'normal' ? {} : pendingOf(node, shownLive(node, channel), here).view;
    const named: readonly (readonly [DisplayTxid | undefined, string])[] = [
      [channel.isConfirmed ? undefined : funding && displayTxid(funding.txid), 'funds a channel'],
      ...openingAttempts.map((attempt) => [displayTxid(attempt.funding.txid), 'funds a channel'] as const),
      ...splices.map((splice) => [displayTxid(splice.funding.txid), 'splices a channel'] as const),
      [closing?.confirmations === 0 ? closing.txid : undefined, 'closes a channel'],
      [closing?.bump?.txid, 'raises a fee'],
      ...outputs.map(({ transaction }) => [transaction?.txid, 'sweeps an output of a closed channel'] as const),
    ];
    return named.flatMap(([txid, label]): [DisplayTxid, string][] => (txid === undefined ? [] : [[txid, label]]));
  });
}
