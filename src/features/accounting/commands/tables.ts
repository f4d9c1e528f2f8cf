/** Arranges the books as tables, which terminal, page and CSV all show. */
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import { timeInZone } from '../../../common/local-time.ts';
import type { Output } from '../../../sdk/client/client.ts';
import type { EntryKind } from '../entry.ts';
import type { Grouping } from './options.ts';
import type { ZonedPeriod } from './period.ts';

export type Summary = Output<'books'>;
export type Account = Summary['accounts'][number];
export type Entry = Output<'bookentries'>['entries'][number];

/** A text, a count, or an amount in msat. */
export type BookCell = string | number | Msat | undefined;

export interface BookTable {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly BookCell[])[];
  readonly total?: readonly BookCell[];
}

/** The columns of the table by counterparty. */
const groups = ['Received', 'Paid', 'Forwarded', 'Fees earned', 'Fees paid', 'On-chain costs', 'Other'] as const;

/** Each kind has a name for people, and counts in one group. */
export const kinds: Readonly<Record<EntryKind, readonly [name: string, group: (typeof groups)[number]]>> = {
  receipt: ['Receipt', 'Received'],
  payment: ['Payment', 'Paid'],
  paymentFee: ['Fee of a payment', 'Fees paid'],
  forwardFee: ['Fee earned by a forward', 'Fees earned'],
  forwardLoss: ['Loss by a forward', 'Other'],
  penaltyLoss: ['Unclaimed part of a penalty', 'Other'],
  rebalanceFee: ['Fee of a rebalancing', 'Fees paid'],
  liquidityFee: ['Price of a bought channel', 'Fees paid'],
  liquidityIncome: ['Price of a sold channel', 'Fees earned'],
  deposit: ['Deposit', 'Received'],
  withdrawal: ['Withdrawal', 'Paid'],
  coldStorage: ['Move to cold storage', 'Other'],
  push: ['Push at an opening', 'Other'],
  penalty: ['Penalty', 'Other'],
  htlcOnChain: ['HTLC won or lost on chain', 'Other'],
  fundingLost: ['Balance lost with an unconfirmed funding', 'Other'],
  openFee: ['Fee of an opening', 'On-chain costs'],
  spliceFee: ['Fee of a splice', 'On-chain costs'],
  closeFee: ['Fee of a close', 'On-chain costs'],
  sweepFee: ['Fee of a sweep', 'On-chain costs'],
  walletFee: ['Fee of the wallet', 'On-chain costs'],
  dust: ['Dust and rounding', 'On-chain costs'],
  forward: ['Forward', 'Forwarded'],
  rebalance: ['Rebalancing', 'Other'],
  channelOpen: ['Funding of a channel', 'Other'],
  spliceIn: ['Splice in', 'Other'],
  spliceOut: ['Splice out', 'Other'],
  channelClose: ['Payout of a close', 'Other'],
  sweep: ['Sweep', 'Other'],
};

/** A table shortens an id to this many digits. */
const DIGITS = 12;

export function accountName({ type, account, shortChannelId }: Account): string {
  if (type === 'stream') return `stream ${account.slice(0, DIGITS)} (${account.split('/')[1]})`;
  return type === 'channel' ? (shortChannelId ?? `channel ${account.slice(0, DIGITS)}`) : account;
}

/** Anyone can take any alias, so the id stands beside it. */
export function partyName({ counterparty, alias }: Pick<Entry, 'counterparty' | 'alias'>): string | undefined {
  const id = counterparty?.replace(/^[0-9a-f]{66}$/, (nodeId) => nodeId.slice(0, DIGITS));
  return alias === undefined ? id : `${alias} (${id})`;
}

const inMsat = (sums: Summary['sums']): Msat => sumOf(sums.map((sum) => sum.inMsat));
const outMsat = (sums: Summary['sums']): Msat => -sumOf(sums.map((sum) => sum.outMsat));
const netMsat = (sums: Summary['sums']): Msat => inMsat(sums) + outMsat(sums);

function byKind({ openingMsat, sums, remainderMsat, closingMsat }: Summary): BookTable {
  const balance = (name: string, amountMsat: Msat): BookCell[] => [name, undefined, undefined, undefined, amountMsat];
  return {
    title: 'Wallet and channels together',
    columns: ['Kind', 'Entries', 'In', 'Out', 'Net'],
    rows: [
      balance('Opening balance', openingMsat),
      ...sums.map((sum) => [kinds[sum.kind][0], sum.count, sum.inMsat, -sum.outMsat, sum.inMsat - sum.outMsat]),
      balance('Remainder', remainderMsat),
    ],
    total: balance('Closing balance', closingMsat),
  };
}

function byAccount(summary: Summary, party: PartyColumns): BookTable {
  const amounts = (each: Summary | Account): BookCell[] => {
    const { openingMsat, sums, remainderMsat, closingMsat } = each;
    return [openingMsat, inMsat(sums), outMsat(sums), remainderMsat, closingMsat];
  };
  const check = ({ remainderMsat, isChecked }: Account): string =>
    remainderMsat === 0n ? (isChecked ? 'balances' : 'not checked') : 'REMAINDER';
  return {
    title: 'By account',
    columns: ['Account', ...party.columns, 'Opening', 'In', 'Out', 'Remainder', 'Closing', 'Check'],
    rows: summary.accounts.map((each) => [accountName(each), ...party.cells(each), ...amounts(each), check(each)]),
    total: ['Total', ...party.cells({}), ...amounts(summary), undefined],
  };
}

function byCounterparty(summary: Summary, party: PartyColumns): BookTable {
  const amounts = ({ sums }: Pick<Summary, 'sums'>): BookCell[] => [
    ...groups.map((group) => netMsat(sums.filter(({ kind }) => kinds[kind][1] === group))),
    netMsat(sums),
  ];
  return {
    title: 'By counterparty',
    columns: [...party.columns, ...groups, 'Net'],
    rows: summary.counterparties.map((each) => [
      ...party.cells({ ...each, counterparty: each.counterparty ?? 'on chain, not named' }),
      ...amounts(each),
    ]),
    total: [...party.cells({ counterparty: 'Total' }), ...amounts(summary)],
  };
}

/** A table names a counterparty in these columns. */
export interface PartyColumns {
  readonly columns: readonly string[];
  readonly cells: (party: Pick<Entry, 'counterparty' | 'alias'>) => BookCell[];
}

const SHORT_PARTY: PartyColumns = { columns: ['Counterparty'], cells: (party) => [partyName(party)] };

export const tablesOf = (summary: Summary, party = SHORT_PARTY): Record<Grouping, BookTable> => ({
  kind: byKind(summary),
  account: byAccount(summary, party),
  counterparty: byCounterparty(summary, party),
});

/** Returns the facts at the head of a report, by their names. */
export function headOf(summary: Summary, { since, until, zone }: ZonedPeriod): Record<string, string> {
  const { nodeId, alias, madeAtMs, blockHeight, archivedBeforeMs } = summary;
  const isOpen = until !== undefined && until > madeAtMs;
  return {
    Node: alias === undefined ? nodeId : `${alias} (${nodeId})`,
    From: since === undefined ? "the node's beginning" : timeInZone(since, zone),
    To: `${timeInZone(until ?? madeAtMs, zone)}${isOpen ? ' (not over yet)' : ''}`,
    Zone: zone,
    Made: `${timeInZone(madeAtMs, zone)}, at block ${blockHeight}`,
    ...(archivedBeforeMs !== undefined && {
      Archived: `payments before ${timeInZone(archivedBeforeMs, zone)}, which count as sums`,
    }),
  };
}

export function verdictOf({ accounts }: Summary): string {
  const count = (number: number): string => `${number} ${number === 1 ? 'account' : 'accounts'}`;
  const wrong = accounts.filter(({ remainderMsat }) => remainderMsat !== 0n).length;
  const unchecked = accounts.filter(({ isChecked }) => !isChecked).length;
  if (wrong > 0) return `The accounts do not balance: the entries leave a remainder in ${count(wrong)}.`;
  if (unchecked > 0) return `The accounts add up, but ${count(unchecked)} could not be checked: see the notes.`;
  return 'The accounts balance to the millisatoshi.';
}

export const notesOf = ({ accounts, skippedRows = [] }: Summary): string[] => [
  ...skippedRows.map((row) => `The totals lack the damaged database row ${row}.`),
  ...accounts.flatMap((account) => account.notes.map((note) => `${accountName(account)}: ${note}`)),
];
