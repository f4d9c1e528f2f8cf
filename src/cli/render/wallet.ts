/** Renders the on-chain wallet for people. */
import { toMsat, type Msat } from '../../../protocols/units.ts';
import { RISK_FEES_NOTE, RISK_LIMITS_NOTE, RISK_PART_NAMES, worstFeesNote } from '../../api/risk-parts.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { depositAddress } from '../../common/deposit-address.ts';
import { cut, harmless, list, table, time } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';
import { msatIfAny, satCell, satIfAny } from './cells.ts';
import { withTotal } from './payments.ts';

export const renderBalance = (balance: Output<'balance'>): string => balanceText(balance, formatMsat);

/** Omits the minor rows that are zero. */
export const briefBalance = (balance: Output<'balance'>): string => balanceText(balance, msatIfAny);

function balanceText(
  { onchain, channels, risk, unspendable = [] }: Output<'balance'>,
  minor: (amountMsat: Msat) => string | undefined,
): string {
  const isShort = onchain.reservedForFeesSat > onchain.confirmedSat - (onchain.frozenSat ?? 0n);
  const balances = table(
    ['WHERE', 'AMOUNT'],
    [
      ['on chain, confirmed', formatSat(onchain.confirmedSat)],
      [isShort ? '  needed for fees' : '  of which fee reserve', minor(toMsat(onchain.reservedForFeesSat))],
      ['on chain, unconfirmed', minor(toMsat(onchain.unconfirmedSat))],
      [
        '  of which deposits',
        onchain.unconfirmedDepositsSat === undefined ? undefined : formatSat(onchain.unconfirmedDepositsSat),
      ],
      ['on chain, immature', minor(toMsat(onchain.immatureSat))],
      ['on chain, reserved', minor(toMsat(onchain.reservedSat))],
      ['on chain, of which frozen', onchain.frozenSat === undefined ? undefined : formatSat(onchain.frozenSat)],
      ['channels, local', formatMsat(channels.localMsat)],
      ['channels, remote', formatMsat(channels.remoteMsat)],
      ['channels, in offered HTLCs', minor(channels.offeredHtlcsMsat)],
      ['channels, in received HTLCs', minor(channels.receivedHtlcsMsat)],
      ['channels, opening', minor(channels.openingMsat)],
      ['channels, closing', minor(channels.closingMsat)],
    ].filter(([, amount]) => amount !== undefined),
    '',
  );
  const explained = [balances, ...balanceNotes(onchain, unspendable), ...(risk ? riskParagraphs(risk) : [])].join(
    '\n\n',
  );
  if (onchain.warning === undefined) return explained;
  const advice =
    onchain.unconfirmedSat > 0n ? 'Unconfirmed UTXOs do not count: wait for a confirmation, or deposit' : 'Deposit';
  return `${explained}\n\nWarning: ${onchain.warning}. ${advice} more at ${depositAddress(onchain.hasSigner)}.`;
}

function balanceNotes(
  onchain: Output<'balance'>['onchain'],
  unspendable: readonly { readonly text: string }[],
): string[] {
  const isEmpty = onchain.confirmedSat + onchain.unconfirmedSat === 0n;
  const lines = [
    ...unspendable.map(({ text }) => `${text}.`),
    ...(onchain.depositNote !== undefined && (isEmpty || onchain.warning !== undefined)
      ? [`Note: ${onchain.depositNote}.`]
      : []),
  ];
  return lines.length === 0 ? [] : [lines.map((line) => harmless(line)).join('\n')];
}

const depositAt = ({ hasSigner, depositNote }: Pick<Output<'utxos'>, 'hasSigner' | 'depositNote'>): string =>
  `deposit bitcoin at ${depositAddress(hasSigner)}.${depositNote === undefined ? '' : `\nNote: ${harmless(depositNote)}.`}`;

export const renderFrozen =
  (result: 'Frozen' | 'Unfrozen') =>
  ({ frozenSat }: Output<'freezeutxo'>): string =>
    `${result}. The wallet now has ${formatSat(frozenSat)} in frozen UTXOs.`;

export const renderConfirmedLoss = ({ lostSat, maxUnbackedSat }: Output<'confirmloss'>): string =>
  `${lostSat === 0n ? 'There is no loss to confirm' : `Confirmed a loss of ${formatSat(lostSat)}`}. The node accepts ` +
  `up to ${formatSat(maxUnbackedSat)} in HTLCs that its wallet could not enforce.`;

export function renderUtxos({ utxos, ...marks }: Output<'utxos'>): string {
  return table(
    ['OUTPOINT', 'AMOUNT', 'CONFIRMATIONS', 'RESERVED', 'FROZEN', 'ADDRESS'],
    utxos.map((utxo) => [
      utxo.outpoint,
      formatSat(utxo.amountSat),
      utxo.confirmations,
      utxo.reserved,
      utxo.frozen ?? false,
      utxo.address,
    ]),
    `The on-chain wallet is empty; ${depositAt(marks)}`,
  );
}

const KINDS: Readonly<Record<Output<'transactions'>['transactions'][number]['kind'], string>> = {
  deposit: 'deposit',
  withdrawal: 'withdrawal',
  channelOpen: 'channel opened',
  spliceIn: 'spliced in',
  spliceOut: 'spliced out',
  channelClose: 'channel closed',
  sweep: 'sweep',
  fee: 'fee',
};

export function renderTransactions({ transactions, total, ...marks }: Output<'transactions'>): string {
  const rows = transactions.map((transaction) => [
    transaction.blockHeight === undefined ? 'unconfirmed' : time(transaction.time),
    transaction.byTower === true ? "a tower's penalty" : KINDS[transaction.kind],
    satIfAny(transaction.inSat),
    satIfAny(transaction.outSat),
    satCell(transaction.feeSat),
    [
      ...transaction.channels.map(({ channelId, shortChannelId }) => shortChannelId ?? channelId.slice(0, 16)),
      ...(transaction.streams ?? []).map((channel) => `stream ${channel.slice(0, 16)}`),
    ].join(' '),
    transaction.txid,
    transaction.label,
  ]);
  const titles = ['TIME', 'WHAT', 'IN', 'OUT', 'FEE', 'CHANNEL', 'TXID', 'LABEL'];
  const none = `No such transactions; ${depositAt(marks)}`;
  return withTotal(table(titles, rows, none), rows.length, total);
}

export function renderWithdrawal(withdrawal: Output<'withdraw'>): string {
  const { txid, numRecipients, amountSat, feeSat, warning } = withdrawal;
  const facts = { txid, recipients: numRecipients, amount: formatSat(amountSat), fee: formatSat(feeSat), warning };
  return list(facts) + leftBehind(withdrawal);
}

const leftBehind = ({ unspendable }: Pick<Output<'withdraw'>, 'unspendable'>): string =>
  unspendable === undefined
    ? ''
    : `\n\nNot included:\n${unspendable.map(({ text }) => `  ${harmless(text)}.`).join('\n')}`;

export function renderMerge({ txid, numMerged, numLeft, amountSat, feeSat, warning }: Output<'consolidate'>): string {
  const merged = list({
    txid,
    'UTXOs merged': numMerged,
    'new UTXO': formatSat(amountSat),
    fee: formatSat(feeSat),
    warning,
  });
  if (numLeft === 0) return merged;
  return `${merged}\n\nThe transaction had no room for ${numLeft} more. Repeat the command to merge the rest.`;
}

export function renderBump({ txid, kind, bumpedTxid, feeSat, warning }: Output<'bumpfee'>): string {
  return list({
    txid,
    [kind === 'replacement' ? 'replaces' : 'CPFP for']: bumpedTxid,
    fee: formatSat(feeSat),
    warning,
  });
}

export function renderEstimate(estimate: Output<'estimatefee'>): string {
  const { feeSat, amountSat } = estimate;
  return (
    list({
      fee: formatSat(feeSat),
      amount: formatSat(amountSat),
      'share of the amount': feeShare(estimate),
      lease: estimate.leaseWarning,
    }) + leftBehind(estimate)
  );
}

/** Returns the fee in percent of the amount, with a decimal below 10 %. Returns undefined if there is no amount. */
export function feeShare({ feeSat, amountSat }: Output<'estimatefee'>): string | undefined {
  if (amountSat === 0n) return undefined;
  const permille = (feeSat * 1_000n) / amountSat;
  return permille < 100n ? `${permille / 10n}.${permille % 10n} %` : `${permille / 10n} %`;
}

const NODE_WIDTH = 20;

/** Returns the paragraphs about the money at risk. */
function riskParagraphs(risk: NonNullable<Output<'balance'>['risk']>): string[] {
  const { totalSat, parts, countedSat, limitSat, peers = [] } = risk;
  const sentence = `If all peers cheat now, you can lose at most ${formatSat(totalSat)}, plus on-chain fees.`;
  if (parts === undefined) return [`${sentence} \`runnel balance --risk\` explains the sum and the fees.`];
  const partRows = RISK_PART_NAMES.map(([key, name]) => [name, formatSat(parts[key] ?? 0n)]);
  const peerRows = peers.map((peer) => [
    cut(peer.alias ?? peer.nodeId, NODE_WIDTH),
    formatSat(peer.totalSat),
    satCell(peer.countedSat),
    satCell(peer.limitSat),
  ]);
  return [
    sentence,
    table(['AT RISK', 'AMOUNT'], partRows, ''),
    table(
      ['PEER', 'AT RISK', 'COUNTED', 'LIMIT'],
      [...peerRows, ['all peers', formatSat(totalSat), satCell(countedSat), satCell(limitSat)]],
      '',
    ),
    RISK_LIMITS_NOTE,
    ...worstFeesNote(risk.worstFeesSat),
    RISK_FEES_NOTE,
  ];
}
