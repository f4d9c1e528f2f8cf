/** Renders channels and their journals for people. */
import { MAX_MSAT, type Msat } from '../../../protocols/units.ts';
import { slotsText } from '../../api/slots-text.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { DOUBT_WARNINGS } from '../../common/doubt-warnings.ts';
import { entryTitle } from '../../common/entry-title.ts';
import { perVbyte } from '../../common/feerates.ts';
import { localTimeToMs } from '../../common/local-time.ts';
import { lifecycleText, renderChanges, renderState } from '../../common/state-text.ts';
import { list, paragraph, section, table, time, type Cell } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { msatCell, satCell } from './cells.ts';
import { channelStateText, renderClosingTree, renderWhy } from './closing.ts';
import { renderDecoded } from './decoded.ts';
import { fullNodeName } from './names.ts';
import { withTotal } from './payments.ts';
import { closeFacts, closeResult, briefProgress, renderPendingBody } from './pending.ts';
import { contributionFacts, renderFormerFundings, renderSplice, spliceNote } from './splices.ts';

type Channel = Output<'channel'>;
type JournalEntry = Output<'journal'>['entries'][number];

/** A longer list scrolls out of a terminal. */
const MANY_CHANNELS = 30;

export function renderChannels({ channels, total }: Output<'channels'>): string {
  const marksAlarms = total !== undefined || channels.length > MANY_CHANNELS;
  const text = table(
    ['CHANNEL', 'PEER', 'STATE', 'CONNECTION', 'CAPACITY', 'LOCAL', 'REMOTE', 'SPENDABLE', 'RECEIVABLE', 'HTLCS'],
    channels.map((channel) => [
      channel.shortChannelId ?? (channel.zeroConf && channel.localScidAlias) ?? channel.channelId.slice(0, 16),
      channel.alias ?? channel.nodeId.slice(0, 12),
      marksAlarms && channel.alarms !== undefined ? `${stateOf(channel)} (alarm)` : stateOf(channel),
      connectionOf(channel),
      formatSat(channel.capacitySat),
      formatMsat(channel.localMsat),
      formatMsat(channel.remoteMsat),
      formatMsat(channel.spendableMsat),
      formatMsat(channel.receivableMsat),
      channel.numHtlcs,
    ]),
    total === undefined ? 'No channels; `runnel open <node id> <amount in sat>` opens one.' : 'No channels match.',
  );
  if (total !== undefined) return withTotal(text, channels.length, total);
  if (channels.length <= MANY_CHANNELS) return text;
  const numOffline = channels.filter(({ connection }) => connection !== 'online').length;
  const numAlarmed = channels.filter(({ alarms }) => alarms !== undefined).length;
  const counts = `${channels.length} channels, ${numOffline} offline, ${numAlarmed} with alarms`;
  return `${text}\n\n${counts}; --attention and --search <text> list fewer`;
}

const connectionOf = ({ paused, connection, waitsForFunding }: Output<'channels'>['channels'][number]): string =>
  paused === true && connection === 'online'
    ? waitsForFunding === true
      ? 'awaiting funding'
      : 'quiescent'
    : connection;

const DOUBTS = {
  unconfirmed:
    'unverified: the channel has not been reestablished since an unclean shutdown, so its state may be stale',
  suspect: 'suspect: the latest state may be missing, so the channel cannot be force closed',
} as const;

/**
 * Returns the state of a channel. If the channel is closing, the text also says how, and how far this has come. `(!)`
 * marks a channel that failed or is frozen.
 */
function stateOf(channel: Output<'channels'>['channels'][number]): string {
  const { closing, error, zeroConf, waitsForFunding, splice } = channel;
  const state = lifecycleText(channel.state);
  if (channel.doubt !== undefined && !closing?.confirmations)
    return `${state} (state ${channel.doubt === 'unconfirmed' ? 'unverified' : 'possibly stale'})`;
  if (channel.state === 'normal' && error === undefined && zeroConf !== undefined && zeroConf !== 'confirmed')
    return `${state} (funding ${zeroConf})`;
  if (waitsForFunding === true && error === undefined) return `${state} (funding unconfirmed)`;
  if (splice !== undefined && closing === undefined && error === undefined) return `${state} (${spliceNote(splice)})`;
  if (channel.state === 'confirming' && channel.dualFunding !== undefined && error === undefined)
    return `${state} (dual-funded)`;
  if (channel.forwarding === 'off' && closing === undefined && error === undefined) return `${state} (forwarding off)`;
  if (closing === undefined) return error === undefined ? state : `${state} (!)`;
  const { kind, confirmations, confirmationsNeeded } = closing;
  if (confirmations >= confirmationsNeeded) return channelStateText(channel.state, kind);
  return `${channelStateText(channel.state, kind)}, ${confirmations}/${confirmationsNeeded}`;
}

/** Says what a call of `close` did, and what happens next. */
export function renderClose(close: Output<'close'>): string {
  const { channelId, state, closingTxid, raisedBy, ifForced, splice, doubt } = close;
  const isForced = closingTxid !== undefined && raisedBy === undefined;
  const facts = list({
    state: lifecycleText(isForced ? 'failed' : state),
    peer: fullNodeName(close.nodeId, close.alias),
    channel: channelId,
    'closing transaction': closingTxid,
    'fee-bumped by': raisedBy && `${raisedBy.txid}, ${formatSat(raisedBy.feeSat)}`,
  });
  if (raisedBy !== undefined) return facts;
  if (isForced && close.dualFunding !== undefined && close.shortChannelId === undefined && close.limboSat === 0n)
    return `${facts}\n\nThe funding transaction is unconfirmed, so the node reclaims any UTXOs that it contributed. See \`runnel pending\`.`;
  if (isForced)
    return `${facts}\n\nThe closing transaction is unconfirmed. \`runnel pending\` shows when our funds return.`;
  const waiting =
    splice === undefined
      ? facts
      : `${facts}\n\nThe close waits until both sides have locked the pending splice: ${splice.text}.\n` +
        'The channel accepts no new payments meanwhile, and the splice can no longer be fee-bumped by RBF.';
  if (ifForced === undefined) return waiting;
  const { delayBlocks, feeSat } = ifForced;
  return (
    `${waiting}\n\nThe peer is offline, or a fault keeps this channel offline. The channel closes when it is online again.\n` +
    `To close without the peer, run \`runnel close --force ${channelId.slice(0, 16)}\`. Our funds are then timelocked for ` +
    `${delayBlocks} blocks,\nand the closing transaction costs ${formatSat(feeSat)}, plus the fee of the sweep.` +
    (doubt === undefined ? '' : `\n\n${paragraph(`Warning: ${DOUBT_WARNINGS[doubt]}.`)}`)
  );
}

const problemFacts = ({ doubt, pending, error }: Channel) => ({
  warning: doubt && DOUBTS[doubt],
  // The error of a restored channel is addressed to its peer. The row `why` explains the close to the user.
  error: pending?.reason?.code === 'data_lost' ? undefined : error,
});

/** Summarizes a channel by its balances or, once it closes on chain, by its closing transaction and our amount. */
export function briefChannel(channel: Channel): string {
  const { pending, state, splice } = channel;
  const isOnChain = pending !== undefined && (pending.closing !== undefined || state === 'fallenBehind');
  const lastSplice = channel.formerFundings?.at(-1);
  const result = pending && closeResult(pending);
  const status = {
    state: channelStateText(state, pending?.closing?.kind),
    progress: pending && briefProgress(pending),
  };
  const close = isOnChain ? closeFacts(pending) : {};
  return list({
    ...(result === undefined ? { ...status, ...close } : { result, ...close, ...status }),
    ...problemFacts(channel),
    // The reason of a close already includes its error.
    ...(isOnChain && pending.reason?.text.includes(channel.error ?? '') && { error: undefined }),
    peer: fullNodeName(channel.nodeId, channel.alias),
    channel: channel.shortChannelId ?? channel.channelId,
    ...(!isOnChain && {
      connection: connectionOf(channel),
      forwarding: channel.policies.local.forwarding === 'off' ? 'off' : undefined,
      capacity: formatSat(channel.capacitySat),
      local: `${formatMsat(channel.localMsat)} (${formatMsat(channel.spendableMsat)} spendable)`,
      remote: `${formatMsat(channel.remoteMsat)} (${formatMsat(channel.receivableMsat)} receivable)`,
      HTLCs: channel.numHtlcs || undefined,
      funding: channel.fundingOutpoint,
      'zero-conf': channel.zeroConf && `funding ${channel.zeroConf}`,
      'closing transaction': channel.closingTxid,
      towers: channel.cover?.text,
    }),
    // After a lost response, users check here whether their splice was made.
    'pending splice': splice && `${splice.txid}: ${splice.text}`,
    'last splice':
      lastSplice && `${lastSplice.spliceTxid} changed our balance by ${formatSat(lastSplice.localChangeSat)}`,
  });
}

export function renderChannel(channel: Channel): string {
  const { commitments, limits, policies } = channel;
  const parts = [
    list({
      channel: channel.channelId,
      'short channel id': channel.shortChannelId,
      'our SCID alias': channel.localScidAlias,
      "peer's SCID alias": channel.remoteScidAlias,
      peer: fullNodeName(channel.nodeId, channel.alias),
      funding: channel.fundingOutpoint,
      confirmations: `${channel.fundingConfirmations} of ${channel.minimumDepth}`,
      'zero-conf': channel.zeroConf && `funding ${channel.zeroConf}`,
      state: channelStateText(channel.state, channel.closing?.kind),
      statechart: renderState(channel.stateValue),
      connection: connectionOf(channel),
      ...problemFacts(channel),
      'opened by': channel.opener === 'local' ? 'us' : 'the peer',
      ...(channel.pending?.dualFunding === undefined && contributionFacts(channel.dualFunding)),
      announced: channel.announced,
      type: channel.channelType?.join(', '),
      'we close to': channel.closeTo?.local,
      'peer closes to': channel.closeTo?.remote,
      capacity: formatSat(channel.capacitySat),
      local: formatMsat(channel.localMsat),
      remote: formatMsat(channel.remoteMsat),
      spendable: formatMsat(channel.spendableMsat),
      receivable: formatMsat(channel.receivableMsat),
      feerate: perVbyte(channel.feeratePerKw),
      towers: channel.cover?.text,
      'closing transaction': channel.closingTxid,
    }),
  ];
  if (channel.splice !== undefined) parts.push(section('pending splice', renderSplice(channel.splice)));
  if (channel.formerFundings !== undefined)
    parts.push(
      section(
        'previous funding outputs, and the splices that replaced them',
        renderFormerFundings(channel.formerFundings),
      ),
    );
  if (channel.why !== undefined) parts.push(section('why', renderWhy(channel.why)));
  if (channel.pending !== undefined) parts.push(section('pending', renderPendingBody(channel.pending)));
  if (channel.closingTree !== undefined) parts.push(section('transactions', renderClosingTree(channel.closingTree)));
  if (commitments !== undefined) parts.push(...renderCommitments(commitments));
  parts.push(
    section(
      'limits that each side sets for the other',
      sides([
        ['dust limit', formatSat(limits.local.dustLimitSat), satCell(limits.remote?.dustLimitSat)],
        ['reserve', formatSat(limits.local.channelReserveSat), satCell(limits.remote?.channelReserveSat)],
        [
          'max in flight',
          limitOf(limits.local.maxHtlcValueInFlightMsat),
          limitOf(limits.remote?.maxHtlcValueInFlightMsat),
        ],
        ['min HTLC', formatMsat(limits.local.htlcMinimumMsat), msatCell(limits.remote?.htlcMinimumMsat)],
        ['max HTLCs', slotsText(limits.local), limits.remote && slotsText(limits.remote)],
        ['to_self_delay (blocks)', limits.local.toSelfDelay, limits.remote?.toSelfDelay],
      ]),
    ),
    section(
      'forwarding policies',
      sides([
        ['base fee', formatMsat(policies.local.feeBaseMsat), msatCell(policies.remote?.feeBaseMsat)],
        ['fee (ppm)', policies.local.feeProportionalMillionths, policies.remote?.feeProportionalMillionths],
        ['follows the balance', renderFollowing(policies.local) ?? 'no', undefined],
        ['cltv_expiry_delta', policies.local.cltvExpiryDelta, policies.remote?.cltvExpiryDelta],
        ['inbound fee', renderInboundFee(policies.local), renderInboundFee(policies.remote)],
        ['min forwarded HTLC', formatMsat(policies.local.htlcMinimumMsat), msatCell(policies.remote?.htlcMinimumMsat)],
        ['max forwarded HTLC', formatMsat(policies.local.htlcMaximumMsat), msatCell(policies.remote?.htlcMaximumMsat)],
        ['forwarding', policies.local.forwarding, undefined],
        ['disabled', policies.local.disabled, policies.remote?.disabled],
      ]),
    ),
    section('HTLCs', renderHtlcs(channel.htlcs)),
    section('last journal entries', renderEntries(channel.journalTail)),
  );
  return parts.join('\n\n');
}

export function renderInboundFee(policy: Channel['policies']['remote']): string | undefined {
  if (policy?.inboundFeeBaseMsat === undefined) return undefined;
  return `${formatMsat(policy.inboundFeeBaseMsat)}, ${policy.inboundFeeProportionalMillionths} ppm`;
}

/** Says on one line how a fee follows the balance. */
export function renderFollowing({ followsBalance }: Channel['policies']['local']): string | undefined {
  if (followsBalance === undefined) return undefined;
  const { minPpm, maxPpm, step, numSteps, wantedStep, nextChangeAt } = followsBalance;
  const next = wantedStep === undefined ? '' : `, to ${wantedStep} at ${time(nextChangeAt)}`;
  return `${minPpm} to ${maxPpm} ppm, tier ${step} of ${numSteps}${next}`;
}

const sides = (rows: readonly (readonly Cell[])[]): string => table(['', 'LOCAL', 'REMOTE'], rows, '');

/** Renders both sides' commitment transactions, and the outputs of each in words. */
export function renderCommitments({ local, remote }: NonNullable<Channel['commitments']>): string[] {
  const rows = sides([
    ['number', local.commitmentNumber, remote.commitmentNumber],
    ["owner's balance", formatMsat(local.toLocalMsat), formatMsat(remote.toLocalMsat)],
    ["other's balance", formatMsat(local.toRemoteMsat), formatMsat(remote.toRemoteMsat)],
    ['HTLCs offered by owner', local.numOfferedHtlcs, remote.numOfferedHtlcs],
    ['HTLCs received by owner', local.numReceivedHtlcs, remote.numReceivedHtlcs],
    ['trimmed HTLCs (dust)', local.numTrimmed, remote.numTrimmed],
    ['feerate', perVbyte(local.feeratePerKw), perVbyte(remote.feeratePerKw)],
    ['fee', formatSat(local.feeSat), formatSat(remote.feeSat)],
  ]);
  return [
    section('commitments', rows),
    section(`our commitment ${local.commitmentNumber}, ${local.txid ?? ''}`, renderCommitmentOutputs(local)),
    section(`the peer's commitment ${remote.commitmentNumber}, ${remote.txid ?? ''}`, renderCommitmentOutputs(remote)),
  ];
}

function renderCommitmentOutputs({ outputs }: NonNullable<Channel['commitments']>['local']): string {
  const rows = outputs.map(({ index, kind, htlcId, amountSat, words }) => [
    index,
    htlcId === undefined ? kind : `${kind} ${htlcId}`,
    formatSat(amountSat),
    words,
  ]);
  return table(['OUTPUT', 'KIND', 'AMOUNT', 'WHO CAN SPEND IT'], rows, 'no outputs');
}

export function renderHtlcs(htlcs: Channel['htlcs']): string {
  return table(
    ['ID', 'DIRECTION', 'AMOUNT', 'EXPIRY', 'STATE', 'IN LOCAL', 'IN REMOTE', 'PAYMENT HASH'],
    htlcs.map((htlc) => [
      htlc.htlcId,
      htlc.direction,
      formatMsat(htlc.amountMsat),
      htlc.cltvExpiry,
      htlc.state,
      htlc.inLocalCommitment,
      htlc.inRemoteCommitment,
      htlc.paymentHash,
    ]),
    'none',
  );
}

export function renderJournal({ entries, total, channelId }: Output<'journal'>): string {
  const isDecoded = entries.some(({ decoded }) => decoded !== undefined);
  return `${isDecoded ? renderDecodedEntries(entries) : renderEntries(entries)}\n\n${entries.length} of ${total} entries of channel ${channelId}`;
}

/** Renders entries, each with the fields of its event. */
function renderDecodedEntries(entries: readonly JournalEntry[]): string {
  return entries
    .map(({ sequence, timeMs, transitions, htlcs, hash, decoded, ...entry }) => {
      const changes = list({ 'new states': renderChanges(transitions, htlcs), hash });
      const fields = decoded === undefined || decoded.fields.length === 0 ? [] : [renderDecoded(decoded)];
      return section(`${sequence}  ${localTimeToMs(timeMs)}  ${entryTitle(entry)}`, [...fields, changes].join('\n'));
    })
    .join('\n\n');
}

function renderEntries(entries: readonly JournalEntry[]): string {
  const rows = entries.map((entry) => [
    entry.sequence,
    localTimeToMs(entry.timeMs),
    entryTitle(entry),
    renderChanges(entry.transitions, entry.htlcs),
    entry.hash.slice(0, 16),
  ]);
  return table(['ENTRY', 'TIME', 'EVENT', 'NEW STATES', 'HASH'], rows, 'empty');
}

/** Nodes declare all bitcoin, or the largest number, where they set no limit. */
const limitOf = (limitMsat: Msat | undefined): string | undefined =>
  limitMsat !== undefined && limitMsat >= MAX_MSAT ? 'no limit' : msatCell(limitMsat);

export const renderQuiescent = ({ initiator }: Output<'quiesce'>): string =>
  `The channel is quiescent, and ${initiator === 'local' ? 'this node' : 'the peer'} is the initiator.\n` +
  'It carries no payments until the peer is disconnected, within a minute. `runnel disconnect --force` does that now.';
