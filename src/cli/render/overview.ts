/** Renders the overview of the node and the payments that it forwarded, for people. */
import { firstAlarms } from '../../common/alarms/first-alarms.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { localTime, localTimeToMs } from '../../common/local-time.ts';
import { lifecycleText } from '../../common/state-text.ts';
import { list, section, table } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { msatIfAny, satCell, satIfAny } from './cells.ts';
import type { Aliases } from './names.ts';
import { withTotal } from './payments.ts';
import { renderAlarms } from './pending.ts';

type Overview = Output<'overview'>;

function nodeFacts(overview: Overview) {
  const { normal, opening, closing, frozen } = overview.numChannels;
  const counts = `${normal} ${lifecycleText('normal')}, ${opening} opening, ${closing} closing`;
  return {
    node: `${overview.alias} (${overview.nodeId})`,
    network: `${overview.network}, height ${overview.blockHeight}`,
    'Bitcoin peers': overview.numBitcoinPeers,
    syncing: overview.sync?.text,
    'Lightning peers': overview.numPeers,
    gossip: overview.graphSync?.text,
    channels: frozen === 0 ? counts : `${counts}; ${frozen} of them frozen`,
    towers: overview.cover?.text,
  };
}

const emptyWalletNote = ({ confirmedSat, unconfirmedSat, depositNote }: Overview['onchain']): string | undefined =>
  confirmedSat + unconfirmedSat === 0n ? depositNote : undefined;

export function briefOverview(overview: Overview): string {
  const { onchain, pending, streams, fees, alarms } = overview;
  const facts = list({
    ...nodeFacts(overview),
    'can be sent': formatMsat(overview.spendableMsat),
    'can be received': formatMsat(overview.receivableMsat),
    'ours in channels': formatMsat(overview.localMsat),
    'wallet, confirmed': formatSat(onchain.confirmedSat),
    'wallet, unconfirmed': satIfAny(onchain.unconfirmedSat),
    'in opening channels': msatIfAny(pending.openingMsat),
    'in closing channels': msatIfAny(pending.closingMsat),
    'on chain, not yet in the wallet': satIfAny(pending.limboSat),
    'in HTLCs offered': msatIfAny(pending.offeredHtlcsMsat),
    'in HTLCs received': msatIfAny(pending.receivedHtlcsMsat),
    'locked in stream channels': satIfAny(streams?.lockedSat),
    'earned in stream channels': msatIfAny(streams?.earnedMsat),
    'earned by forwarding': msatIfAny(fees.totalMsat),
    'lost by forwarding': msatIfAny(fees.lostMsat),
    warning: onchain.warning,
    note: emptyWalletNote(onchain),
  });
  const { shown, rest } = firstAlarms(alarms);
  const more = rest === undefined ? '' : `\n${rest}; --verbose shows all`;
  return alarms.length === 0 ? facts : `${facts}\n\n${section('ALARMS', renderAlarms(shown) + more)}`;
}

export function renderOverview(overview: Overview): string {
  const { fees, forwards, payments, invoices, pending, streams, onchain, alarms } = overview;
  const parts = [
    list({ ...nodeFacts(overview), warning: onchain.warning, note: emptyWalletNote(onchain) }),
    section(
      'liquidity',
      list({
        'can be sent': formatMsat(overview.spendableMsat),
        'can be received': formatMsat(overview.receivableMsat),
        'ours in channels': formatMsat(overview.localMsat),
        "peers' in channels": formatMsat(overview.remoteMsat),
        'capacity of channels': formatSat(overview.capacitySat),
        'wallet, confirmed': formatSat(onchain.confirmedSat),
        'wallet, unconfirmed': formatSat(onchain.unconfirmedSat),
        'needed for force close fees': formatSat(onchain.reservedForFeesSat),
      }),
    ),
    section(
      'pending',
      list({
        'in opening channels': formatMsat(pending.openingMsat),
        'in closing channels': formatMsat(pending.closingMsat),
        'on chain, not yet in the wallet': formatSat(pending.limboSat),
        'in HTLCs offered': formatMsat(pending.offeredHtlcsMsat),
        'in HTLCs received': formatMsat(pending.receivedHtlcsMsat),
        'locked in stream channels': (streams?.numPaying ?? 0) === 0 ? undefined : satCell(streams?.lockedSat),
        'earned in stream channels':
          streams === undefined || streams.numPaid === 0 ? undefined : formatMsat(streams.earnedMsat),
      }),
    ),
    section(
      'earned by forwarding',
      list({
        'last 24 hours': formatMsat(fees.dayMsat),
        'last 7 days': formatMsat(fees.weekMsat),
        'last 30 days': formatMsat(fees.monthMsat),
        'in total': formatMsat(fees.totalMsat),
        lost: fees.lostMsat === 0n ? undefined : formatMsat(fees.lostMsat),
      }),
    ),
    section(
      'counts',

      table(
        ['', 'DONE', 'FAILED', 'IN FLIGHT'],
        [
          ['forwards', forwards.settled, forwards.failed, forwards.inFlight],
          ['payments', payments.succeeded, payments.failed, payments.inFlight],
          ['invoices', invoices.paid, undefined, invoices.open],
        ],
        '',
      ),
    ),
    section('channels', renderLiquidity(overview.liquidity)),
  ];
  return [...parts, ...(alarms.length > 0 ? [section('ALARMS', renderAlarms(alarms))] : [])].join('\n\n');
}

/** Renders each channel with a bar that shows whose money it holds. Our share is on the left. */
function renderLiquidity(channels: Overview['liquidity']): string {
  return table(
    ['CHANNEL', 'PEER', 'STATE', 'CONNECTION', 'LOCAL', 'REMOTE', 'BALANCE', 'SPENDABLE', 'RECEIVABLE'],
    channels.map((channel) => [
      channel.shortChannelId ?? channel.channelId.slice(0, 16),
      channel.alias ?? channel.nodeId.slice(0, 12),
      lifecycleText(channel.state),
      channel.connection,
      formatMsat(channel.localMsat),
      formatMsat(channel.remoteMsat),
      balanceBar(channel),
      formatMsat(channel.spendableMsat),
      formatMsat(channel.receivableMsat),
    ]),
    'No channels; `runnel open <node id> <amount in sat>` opens one.',
  );
}

const BAR_WIDTH = 16;

function balanceBar({ localMsat, remoteMsat }: Overview['liquidity'][number]): string {
  const totalMsat = localMsat + remoteMsat;
  const ours = totalMsat === 0n ? 0 : Number((localMsat * BigInt(BAR_WIDTH)) / totalMsat);
  return `${'█'.repeat(ours)}${'░'.repeat(BAR_WIDTH - ours)}`;
}

function forwardStatus({
  status,
  state,
  settledByHook,
  failureCode,
  limit,
}: Output<'forwards'>['forwards'][number]): string {
  if (state === 'intercepted') return `${status} (intercepted)`;
  if (settledByHook) return `${status} (preimage from a hook)`;
  if (failureCode === undefined) return status;
  return `${status} (${failureCode}${limit === undefined ? '' : `: the peer's share of ${limit}`})`;
}

export const briefForwards = (output: Output<'forwards'>, peers?: Aliases): string =>
  renderForwards(output, peers, true);

export function renderForwards(
  { forwards, total, feeMsat, limitedFeeMsat, lostMsat }: Output<'forwards'>,
  peers?: Aliases,
  isBrief = false,
): string {
  const channelCell = ({ channelId, shortChannelId }: (typeof forwards)[number]['incoming' | 'outgoing']) => {
    const id = shortChannelId ?? channelId?.slice(0, 16);
    const peer = channelId && peers?.get(channelId);
    return peer ? `${peer} (${id})` : id;
  };
  const rows = forwards.map((forward) => [
    (isBrief ? localTime : localTimeToMs)(forward.createdAtMs),
    forwardStatus(forward),
    channelCell(forward.incoming),
    channelCell(forward.outgoing),
    formatMsat(forward.outgoing.amountMsat),
    formatMsat(forward.feeMsat),
    ...(isBrief ? [] : [forward.paymentHash]),
  ]);
  const titles = ['TIME', 'STATUS', 'FROM', 'TO', 'AMOUNT', 'FEE', ...(isBrief ? [] : ['PAYMENT HASH'])];
  const shown = withTotal(table(titles, rows, 'No such forwards.'), rows.length, total);
  const lost = lostMsat === 0n ? '' : `, ${formatMsat(lostMsat)} lost`;
  const limited = limitedFeeMsat === undefined ? '' : `${formatMsat(limitedFeeMsat)} earned by these forwards\n`;
  return `${shown}\n\n${limited}${formatMsat(feeMsat)} earned by all forwards so far${lost}`;
}
