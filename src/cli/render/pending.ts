/** Renders pending channels, outputs and alarms for people. */
import { maxOf, sumOf } from '../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { perVbyte } from '../../common/feerates.ts';
import { localTime } from '../../common/local-time.ts';
import { counted, harmless, list, paragraph, section, table } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { satCell, satIfAny } from './cells.ts';
import { channelStateText } from './closing.ts';
import { bumpCommand, contributionFacts, renderAttempts, renderPendingSplices } from './splices.ts';
import { renderStreams } from './streams.ts';

type Pending = Output<'pending'>;
type PendingChannel = Pending['channels'][number];
type Alarm = Pending['alarms'][number];

/** With more pending channels than this, the brief text has a summary, and a row for so many of the most urgent. */
const MAX_CHANNELS = 10;
/** The brief text then shows so many alarms with the same code, since each channel may have raised one. */
const MAX_ALIKE_ALARMS = 3;

export const renderPending = (pending: Pending): string => pendingText(pending, () => false);

/** Summarizes many channels, or else the cooperative closes that have paid out. Renders everything else in full. */
export const briefPending = (pending: Pending): string =>
  pendingText(pending, isPaidOut, pending.channels.length > MAX_CHANNELS);

function pendingText(
  {
    channels,
    splices = [],
    deadlines,
    waitingHtlcs = [],
    transactions,
    streams = [],
    alarms,
    totals,
    blockHeight,
  }: Pending,
  isBrief: (channel: PendingChannel) => boolean,
  isSummary = false,
): string {
  const parts = [
    ...(alarms.length > 0 ? [section('ALARMS', (isSummary ? summarizeAlarms : renderAlarms)(alarms))] : []),
    ...(isSummary
      ? summarizeChannels(channels)
      : channels.map((channel) => renderPendingChannel(channel, isBrief(channel)))),
    ...renderPendingSplices(splices),
    ...(transactions.length > 0 ? [section('unconfirmed transactions', renderTransactions(transactions))] : []),
    ...(streams.length > 0 ? [section('stream channels', renderStreams({ streams }))] : []),
    ...(waitingHtlcs.length > 0 ? [section('HTLCs in open channels', renderWaiting(waitingHtlcs))] : []),
    ...(deadlines.length > 0 ? [section('HTLCs that expire soon', renderDeadlines(deadlines))] : []),
  ];
  if (!channels.every(isBrief))
    parts.push(section(`total, at height ${blockHeight}`, list(totalFacts(totals, channels))));
  return parts.length === 0 ? `Nothing is pending at height ${blockHeight}.` : parts.join('\n\n');
}

export function renderAlarms(alarms: readonly Alarm[]): string {
  return alarms
    .map(({ code, sinceMs, channelId, message, advice, mild }) => {
      const where = channelId === undefined ? '' : `, channel ${channelId.slice(0, 16)}`;
      const title = `${code}${where}, since ${localTime(sinceMs)}${mild ? ' (not urgent)' : ''}`;
      return section(title, paragraph(`${message}\nWhat to do: ${advice}`));
    })
    .join('\n');
}

function summarizeAlarms(alarms: readonly Alarm[]): string {
  return [...Map.groupBy(alarms, ({ code }) => code)]
    .map(([code, alike]) => {
      const more = alike.length - MAX_ALIKE_ALARMS;
      const rest = more > 0 ? `\n… and ${counted(more, 'more alarm')} ${harmless(code)}` : '';
      return renderAlarms(alike.slice(0, MAX_ALIKE_ALARMS)) + rest;
    })
    .join('\n');
}

const stateOf = ({ state, closing }: PendingChannel): string => channelStateText(state, closing?.kind);

/** Returns the first height from which the peer can claim an output that is due to us. */
const deadlineOf = ({ outputs }: PendingChannel): number =>
  Math.min(...outputs.map(({ account, deadline = Infinity }) => (account === 'limbo' ? deadline : Infinity)));

const isUnconfirmed = ({ closing }: PendingChannel): boolean => !closing?.confirmations;

/** The earliest deadline comes first, then what has not confirmed, and then the largest amount. */
const byUrgency = (a: PendingChannel, b: PendingChannel): number =>
  deadlineOf(a) - deadlineOf(b) ||
  Number(isUnconfirmed(b)) - Number(isUnconfirmed(a)) ||
  Number(b.totals.limboSat - a.totals.limboSat);

function summarizeChannels(channels: readonly PendingChannel[]): string[] {
  const pendingIn = (some: readonly PendingChannel[]): string =>
    some.some(isUnknown) ? 'unknown' : formatSat(sumOf(some.map(({ totals }) => totals.limboSat)));
  const states = [...Map.groupBy(channels, stateOf)].map(([state, some]) => [state, some.length, pendingIn(some)]);
  const urgent = channels
    .toSorted(byUrgency)
    .slice(0, MAX_CHANNELS)
    .map((channel) => [
      channel.shortChannelId ?? channel.channelId.slice(0, 16),
      channel.alias ?? channel.nodeId.slice(0, 12),
      pendingIn([channel]),
      Number.isFinite(deadlineOf(channel)) ? deadlineOf(channel) : undefined,
      briefProgress(channel),
    ]);
  const rest =
    '`runnel channel <channel>` shows one channel, and `runnel pending --verbose` shows all with their outputs.';
  return [
    section(counted(channels.length, 'pending channel'), table(['STATE', 'CHANNELS', 'PENDING'], states, '')),
    section(
      `the ${MAX_CHANNELS} most urgent`,
      `${table(['CHANNEL', 'PEER', 'PENDING', 'DEADLINE', 'PROGRESS'], urgent, '')}\n${rest}`,
    ),
  ];
}

/**
 * Renders one channel: what it is doing, the transaction that ends it, and the outputs and HTLCs that depend on that.
 */
function renderPendingChannel(channel: PendingChannel, isBrief: boolean): string {
  const { shortChannelId, channelId, alias, nodeId, state } = channel;
  return section(
    `channel ${shortChannelId ?? channelId.slice(0, 16)} with ${alias ?? nodeId.slice(0, 12)}: ${channelStateText(state, channel.closing?.kind)}`,
    isBrief
      ? list({ result: closeResult(channel), ...closeFacts(channel), progress: briefProgress(channel) })
      : renderPendingBody(channel),
  );
}

const isPaidOut = ({ closing, totals }: PendingChannel): boolean =>
  closing?.kind === 'mutual' && closing.confirmations > 0 && totals.limboSat === 0n;

/** Returns the result of a confirmed close. Breaches and closes after data loss have none, so their state comes first. */
export function closeResult({ closing, totals }: PendingChannel): string | undefined {
  if (!closing?.confirmations || ['revoked', 'ahead', 'unknown'].includes(closing.kind)) return undefined;
  const confirmed = `the ${closing.kind === 'mutual' ? 'cooperative' : 'force'} close is confirmed`;
  if (totals.limboSat > 0n) return `${confirmed}, and ${formatSat(totals.limboSat)} is still pending`;
  const isBack = totals.recoveredSat > 0n && totals.lostSat === 0n && !closing.toOtherWallet;
  return isBack ? `${confirmed}, and our funds are in the wallet` : confirmed;
}

/** The API's text begins with its own name for the state, which the screen already shows. */
const progressText = ({ text }: PendingChannel): string => text.replace(/^(opening:|closing by) /, '');

/** After a payout, "1 of 100 confirmations" would read as if the funds were still locked. */
export function briefProgress(channel: PendingChannel): string {
  const { closing, text } = channel;
  // The text of a frozen channel is its error, which must stay visible.
  return isPaidOut(channel) && closing?.blocksLeft && text.startsWith('closing by ')
    ? `nothing to do; the node watches for a reorg for ${counted(closing.blocksLeft, 'more block')}`
    : progressText(channel);
}

/** Renders a pending channel without its title. */
export function renderPendingBody(channel: PendingChannel): string {
  const { closing, confirmations, confirmationsNeeded, outputs, totals, dualFunding } = channel;
  const bump = closing?.bump;
  const depth = `${confirmations} of ${confirmationsNeeded ?? 0} confirmations`;
  const facts = list({
    progress: progressText(channel),
    why: reasonOf(channel),
    funding: confirmations === undefined || channel.text.includes(depth) ? undefined : depth,
    ...contributionFacts(dualFunding),
    'to fee-bump': dualFunding && bumpCommand(dualFunding),
    'closing transaction': closing?.txid,
    'unconfirmed since': closing?.sinceMs && localTime(closing.sinceMs),
    'closing fee': closing && renderFee(closing),
    'fee-bumped by': bump && `${bump.txid}, ${formatSat(bump.feeSat)}, package feerate ${perVbyte(bump.feeratePerKw)}`,
  });
  const parts = [facts];
  if (dualFunding !== undefined) parts.push(renderAttempts(dualFunding, confirmations));
  if (outputs.length > 0) parts.push(renderOutputs(outputs));
  if (closing !== undefined || totals.limboSat > 0n || isUnknown(channel))
    parts.push(list(totalFacts(totals, [channel])));
  return parts.join('\n\n');
}

/** Returns the rows that summarize a close: its txid, its fee, and each nonzero amount of ours. */
export function closeFacts(channel: PendingChannel): Parameters<typeof list>[0] {
  const { closing, totals, outputs } = channel;
  // The total of our fees adds nothing if it is only our share of the closing fee.
  const feesSat = totals.feesSat === (closing?.ownFeeSat ?? closing?.feeSat) ? 0n : totals.feesSat;
  const amounts = Object.entries(totalFacts({ ...totals, feesSat }, [channel])).filter(
    ([, amount]) => amount !== undefined && amount !== formatSat(0n),
  );
  return {
    'closing transaction': closing?.txid,
    'closing fee': closing && renderFee(closing),
    ...(amounts.length === 0 ? { 'back in the wallet': formatSat(0n) } : Object.fromEntries(amounts)),
    timelock: outputs.find(({ kind, waitsFor }) => kind === 'to_local' && waitsFor === 'delay')?.text,
    why: reasonOf(channel),
  };
}

/** A backup has no balances. So our balance is unknown until the peer's commitment confirms. */
const isUnknown = ({ state, reason }: PendingChannel): boolean =>
  state === 'fallenBehind' && reason?.code === 'data_lost';

/** The reason of a restored channel was made before the node had read the chain. */
function reasonOf({ reason, closing }: PendingChannel): string | undefined {
  if (reason?.code !== 'data_lost') return reason?.text;
  const restored = 'the channel was restored from a backup';
  if (closing === undefined) return `${restored}, so this node asks the peer to force close it`;
  // Both kinds need a signature that a restored channel never gives.
  const wasClosed = closing.kind === 'mutual' || closing.kind === 'local';
  return wasClosed
    ? `${restored}, and had been closed before the restore`
    : `${restored}, and its close is on the chain`;
}

function renderFee({ feeSat, ownFeeSat, feeratePerKw }: NonNullable<PendingChannel['closing']>): string | undefined {
  if (feeSat === undefined) return undefined;
  if (ownFeeSat === 0n) return `${formatSat(feeSat)}, paid by the peer`;
  if (ownFeeSat === feeSat) return `${formatSat(feeSat)}, paid by us`;
  if (ownFeeSat !== undefined)
    return `${formatSat(feeSat)}: ${formatSat(ownFeeSat)} from us and ${formatSat(feeSat - ownFeeSat)} from the peer, since dust and millisatoshis go to the fee`;
  // A restored channel does not know its feerate, and has 0 in its place.
  return `${formatSat(feeSat)}${feeratePerKw === undefined || feeratePerKw === 0 ? '' : ` (${perVbyte(feeratePerKw)})`}`;
}

function renderOutputs(outputs: PendingChannel['outputs']): string {
  return table(
    ['OUTPUT', 'AMOUNT', 'WHAT', 'STATE', 'WAITS FOR'],
    outputs.map(({ outpoint, amountSat, what, state, text }) => [
      outpoint === undefined ? undefined : shortOutpoint(outpoint),
      formatSat(amountSat),
      what,
      stateText[state],
      text,
    ]),
    'none',
  );
}

/** Says in words what the states of an output's statechart mean. */
const stateText: Readonly<Record<PendingChannel['outputs'][number]['state'], string>> = {
  unconfirmed: 'unconfirmed',
  waiting: 'waiting',
  claimable: 'claimable',
  expired: 'expired',
  claimed: 'claimed by us',
  claimBuried: 'claimed by us',
  taken: 'claimed by the peer',
  takeBuried: 'claimed by the peer',
  buried: 'buried',
  resolved: 'resolved',
};

const renderTransactions = (transactions: Pending['transactions']): string =>
  table(
    ['TXID', 'WHAT', 'AMOUNT', 'FEE'],
    transactions.map(({ txid, kind, amountSat, feeSat }) => [
      txid,
      kind === 'withdrawal' && amountSat === 0n ? 'fee' : kind,
      formatSat(amountSat),
      satCell(feeSat),
    ]),
    'none',
  );

function renderWaiting(channels: NonNullable<Pending['waitingHtlcs']>): string {
  const rows = channels.map((each) => [
    each.shortChannelId ?? each.channelId.slice(0, 16),
    each.numHtlcs,
    formatMsat(each.amountMsat),
    each.peerOnline ? 'online' : 'offline',
    `in ${counted(each.blocksLeft, 'block')}, at ${each.cltvExpiry}`,
  ]);
  const advice =
    '`runnel channel <channel> --verbose` lists the HTLCs. The node force closes if an HTLC is not resolved in time.';
  return `${table(['CHANNEL', 'HTLCS', 'AMOUNT', 'PEER', 'FIRST EXPIRY'], rows, 'none')}\n${advice}`;
}

function renderDeadlines(deadlines: Pending['deadlines']): string {
  return table(
    ['CHANNEL', 'HTLC', 'AMOUNT', 'EXPIRY', 'BLOCKS LEFT', 'PAYMENT HASH'],
    deadlines.map((htlc) => [
      htlc.shortChannelId ?? htlc.channelId.slice(0, 16),
      `${htlc.direction} ${htlc.htlcId}`,
      formatMsat(htlc.amountMsat),
      htlc.cltvExpiry,
      htlc.blocksLeft,
      htlc.paymentHash,
    ]),
    'none',
  );
}

function totalFacts(
  { limboSat, recoveredSat, lostSat, feesSat, sweepFeesSat = 0n }: Pending['totals'],
  channels: readonly PendingChannel[],
) {
  const contestedSat = sumOf(channels.map((channel) => channel.contestedSat ?? 0n));
  const paidOutSat = sumOf(channels.map(({ closing, totals }) => (closing?.toOtherWallet ? totals.recoveredSat : 0n)));
  const knownSat = limboSat - contestedSat;
  const unknown = knownSat === 0n ? 'unknown' : `${formatSat(knownSat)}, and an unknown amount in restored channels`;
  return {
    'ours, not yet in the wallet': channels.some(isUnknown) ? unknown : formatSat(knownSat),
    'in HTLCs that the peer may still claim': satIfAny(contestedSat),
    'back in the wallet': formatSat(maxOf(0n, recoveredSat - paidOutSat - sweepFeesSat)),
    'paid to another wallet': satIfAny(paidOutSat),
    lost: formatSat(lostSat),
    'fees paid on chain': formatSat(feesSat),
  };
}

const shortOutpoint = (outpoint: string): string => `${outpoint.slice(0, 16)}…${outpoint.slice(64)}`;
