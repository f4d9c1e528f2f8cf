import { isWithoutNode } from '../../api/without-node.ts';
import { isMultiaddr } from '../../common/input/peer-address.ts';
import { counted, harmless, list, section, table, time } from '../../common/text.ts';
/**
 * Renders the API's answers as short tables and lists for people. Amounts in msat appear as sat.
 */
import type { Output, VerbName } from '../../features/all/contract.ts';
import { renderExport } from './audit.ts';
import { renderBackup, renderPeerBackups } from './backup.ts';
import {
  renderChannel,
  renderChannels,
  renderClose,
  renderFollowing,
  renderJournal,
  renderQuiescent,
} from './channels.ts';
import { renderCode } from './codes.ts';
import { renderCold, renderOpening, renderOpenings } from './cold.ts';
import { failoverFacts, renderConfirmation, renderHandover } from './failover.ts';
import { renderFeed, renderNewWebhook, renderReplay, renderWebhooks } from './feed.ts';
import { renderLiquiditySales } from './liquidity-sales.ts';
import { renderLiquidityPurchase, renderLiquidityPurchases, renderQuotes } from './liquidity.ts';
import { renderCleared, renderInbox, renderSent } from './mail.ts';
import { renderSignature, renderSigner } from './messages.ts';
import { renderMoment } from './moment.ts';
import { renderNewNwc, renderNwcs, renderRevokedNwc } from './nwc.ts';
import { renderCollected, renderFetched, renderOffer, renderOffers, renderPayout, renderPayouts } from './offers.ts';
import { renderForwards, renderOverview } from './overview.ts';
import {
  renderInvoice,
  renderInvoices,
  renderOrder,
  renderOutcome,
  renderPayment,
  renderPayments,
  renderRefund,
  renderRoutes,
} from './payments.ts';
import { renderAlarms, renderPending } from './pending.ts';
import { renderProbeOutcome, renderProbes } from './probes.ts';
import { renderRate } from './rates.ts';
import { renderDnsRecord, renderReceive } from './receive.ts';
import { renderMatches } from './search.ts';
import { renderSequence } from './sequence.ts';
import { renderBegunSplice } from './splices.ts';
import { renderStreamPayment, renderStreams } from './streams.ts';
import { renderTips } from './tips.ts';
import { renderRevoked, renderTokens } from './tokens.ts';
import { renderGuests, renderInvitation, renderRenewal, renderUninvited } from './tower.ts';
import { renderAdded, renderChecks, renderRemoved, renderTowers } from './towers.ts';
import { renderPurchases, renderSales } from './trade.ts';
import {
  renderBalance,
  renderBump,
  renderEstimate,
  renderMerge,
  renderTransactions,
  renderUtxos,
  renderWithdrawal,
} from './wallet.ts';

type Renderers = { readonly [Name in VerbName]: (output: Output<Name>) => string };

const renderBitcoinPeers = (peers: NonNullable<Output<'getinfo'>['bitcoinPeers']>): string[] =>
  peers.length === 0
    ? ['none']
    : peers.map(({ address, hasFilters }) => (hasFilters ? address : `${address} (no filters)`));

function renderReachability({ reachability }: Output<'getinfo'>): string[] | undefined {
  if (reachability === undefined) return undefined;
  const { status, relays } = reachability;
  if (status === 'onion') return ['only through Tor'];
  if (status === 'local') return ['only from its own network: it has no public address and no relay'];
  return [...(status === 'direct' ? ['directly'] : []), ...relays.map((relay) => `through the relay ${relay}`)];
}

const runningFacts = (info: Output<'getinfo'>): Parameters<typeof list>[0] => ({
  'not up yet': info.startup,
  syncing: info.startup === undefined ? info.sync?.text : undefined,
  network: info.network,
  'block height': `${info.blockHeight}${info.syncedToChain ? '' : ' (catching up)'}`,
  'chain backend': info.chainBackend,
  'Bitcoin peers': info.bitcoinPeers && renderBitcoinPeers(info.bitcoinPeers),
  'for the mesh': info.addresses.filter(isMultiaddr).map((address) => `${info.nodeId}@${address}`),
  'for Lightning': info.addresses
    .filter((address) => !isMultiaddr(address))
    .map((address) => `${info.nodeId}@${address}`),
  Tor:
    info.tor &&
    `${info.tor.state}, in the ${info.tor.mode} mode${info.tor.problem === undefined ? '' : `: ${info.tor.problem}`}`,
  reachable: renderReachability(info),
  peers: info.numPeers,
  'active channels': info.numActiveChannels,
  'inactive channels': info.numInactiveChannels,
  'pending channels': renderNumPending(info),
  graph: `${counted(info.numGraphNodes, 'node')}, ${counted(info.numGraphChannels, 'channel')}`,
  gossip: info.graphSync?.text,
});

const renderers: Renderers = {
  getinfo: (info) => {
    const { failover } = info;
    const facts = list({
      'node id': info.nodeId,
      alias: info.alias,
      version: info.version,
      ...(failover && failoverFacts(failover)),
      ...(isWithoutNode(info)
        ? { network: info.network, 'not up yet': failover?.role === 'leader' ? info.startup : undefined }
        : runningFacts(info)),
      'API port': info.apiPort,
      'API for others': info.remote?.addresses.map((address) => `https://${address}`),
      'its fingerprint': info.remote?.fingerprint,
    });
    return info.alarms.length === 0 ? facts : `${facts}\n\n${section('ALARMS', renderAlarms(info.alarms))}`;
  },
  overview: renderOverview,
  audit: renderExport,
  debuglevel: ({ level }) => `log level ${level}`,
  stop: ({ startup }) =>
    startup === undefined
      ? 'The node is stopping.'
      : startup.startsWith('is a standby')
        ? 'The standby is stopping.'
        : `The node is stopping. It was not up yet: it ${startup}.`,
  newaddress: ({ address }) => address,
  balance: renderBalance,
  utxos: renderUtxos,
  transactions: renderTransactions,
  withdraw: renderWithdrawal,
  consolidate: renderMerge,
  bumpfee: renderBump,
  estimatefee: renderEstimate,
  connect: ({ nodeId, address, untriedAddress }) => {
    const peer = `${nodeId}${address === undefined ? '' : ` at ${address}`}`;
    if (untriedAddress === undefined) return `connected to ${peer}`;
    return `already connected to ${peer}; ${untriedAddress} was not tried`;
  },
  disconnect: () => 'disconnected',
  peers: ({ peers }) =>
    table(
      ['NODE ID', 'ALIAS', 'STATE', 'CHANNELS', 'ADDRESS'],
      peers.map((peer) => [
        peer.nodeId,
        peer.alias,
        peer.heldApart === true
          ? 'kept apart'
          : peer.connected
            ? peer.inbound === true
              ? 'inbound'
              : 'outbound'
            : 'offline',
        peer.numChannels,
        peer.relay === undefined ? peer.address : `through the relay ${peer.relay}`,
      ]),
      'No peers; `runnel connect <node id>@<host>:<port>` connects to one.',
    ),
  open: ({ channelId, fundingOutpoint }) => list({ channel: channelId, funding: fundingOutpoint }),
  openmany: ({ channels }) =>
    table(
      ['NODE ID', 'CHANNEL', 'FUNDING'],
      channels.map(({ nodeId, channelId, fundingOutpoint }) => [nodeId, channelId, fundingOutpoint]),
      'No channels.',
    ),
  psbtOpen: ({ psbt }) => psbt,
  psbtShow: ({ psbt }) => psbt,
  psbtSend: renderOpening,
  psbtCancel: renderOpening,
  psbtList: renderOpenings,
  cold: renderCold,
  channels: renderChannels,
  channel: renderChannel,
  journal: renderJournal,
  moment: renderMoment,
  sequence: renderSequence,
  search: renderMatches,
  setpolicy: ({ channels }) =>
    table(
      ['CHANNEL', 'BASE FEE (MSAT)', 'PPM', 'CLTV DELTA', 'FOLLOWS THE BALANCE'],
      channels.map(({ channelId, shortChannelId, policy }) => [
        shortChannelId ?? channelId,
        policy.feeBaseMsat,
        policy.feeProportionalMillionths,
        policy.cltvExpiryDelta,
        renderFollowing(policy) ?? 'no',
      ]),
      'No channels. New ones take the [policy] of runneld.toml.',
    ),
  spliceIn: renderBegunSplice,
  spliceOut: renderBegunSplice,
  quiesce: renderQuiescent,
  close: renderClose,
  pending: renderPending,
  exportbackup: ({ backup }) => backup.trimEnd(),
  verifybackup: renderBackup,
  peerbackups: renderPeerBackups,
  towers: renderTowers,
  addtower: renderAdded,
  checktowers: renderChecks,
  removetower: renderRemoved,
  towerinvite: renderInvitation,
  towerrenew: renderRenewal,
  towerguests: renderGuests,
  toweruninvite: renderUninvited,
  invoice: renderInvoice,
  invoices: renderInvoices,
  order: renderOrder,
  holdinvoice: renderInvoice,
  settleinvoice: renderInvoice,
  cancelinvoice: renderInvoice,
  offer: renderOffer,
  offers: renderOffers,
  receive: renderReceive,
  dnsrecord: renderDnsRecord,
  disableoffer: renderOffer,
  rate: renderRate,
  acceptrate: renderRate,
  fetchinvoice: renderFetched,
  liquiditySales: renderLiquiditySales,
  payout: renderPayout,
  payouts: renderPayouts,
  cancelpayout: renderPayout,
  sendinvoice: renderCollected,
  purchases: renderPurchases,
  sales: renderSales,
  streams: renderStreams,
  streampurse: ({ purse }) => purse,
  payerproof: ({ proof }) => proof,
  streamproof: ({ proof }) => proof,
  paystream: renderStreamPayment,
  decode: renderCode,
  pay: renderOutcome,
  keysend: renderOutcome,
  rebalance: renderOutcome,
  refund: renderRefund,
  tip: renderTips,
  message: renderSent,
  reply: renderSent,
  inbox: renderInbox,
  clearinbox: renderCleared,
  mailaddress: ({ address }) => address,
  tips: renderTips,
  canceltips: renderTips,
  payments: renderPayments,
  probe: renderProbeOutcome,
  probes: renderProbes,
  payment: renderPayment,
  label: renderLabel,
  labeltx: renderLabel,
  route: renderRoutes,
  forwards: renderForwards,
  handover: renderHandover,
  confirmstate: renderConfirmation,
  signmessage: renderSignature,
  verifymessage: renderSigner,
  liquidityQuotes: renderQuotes,
  liquidityBuy: renderLiquidityPurchase,
  liquidityPurchases: renderLiquidityPurchases,
  createnwc: renderNewNwc,
  nwcs: renderNwcs,
  revokenwc: renderRevokedNwc,
  feed: renderFeed,
  createwebhook: renderNewWebhook,
  webhooks: renderWebhooks,
  testwebhook: ({ status }) => `The receiver acknowledged the test with status ${status}.`,
  replaywebhook: renderReplay,
  deletewebhook: ({ id }) => `Webhook ${id} is deleted.`,
  createtoken: ({ token }) => token,
  tokens: renderTokens,
  showtoken: ({ token }) => (token === undefined ? 'This token may do all.' : renderTokens({ tokens: [token] })),
  revoketoken: renderRevoked,
  graph: ({ nodes, channels }) =>
    [
      section(
        counted(nodes.length, 'node'),
        table(
          ['NODE ID', 'ALIAS', 'UPDATED', 'ADDRESSES'],
          nodes.map((node) => [node.nodeId, node.alias, time(node.updatedAt), node.addresses.join(' ')]),
          'none',
        ),
      ),
      section(
        counted(channels.length, 'channel'),
        table(
          ['CHANNEL', 'NODE 1', 'NODE 2', 'SAT', 'FEE 1', 'FEE 2'],
          channels.map((channel) => [
            channel.spent ? `${channel.shortChannelId} (spent)` : channel.shortChannelId,
            channel.node1.slice(0, 12),
            channel.node2.slice(0, 12),
            channel.capacitySat,
            renderFee(channel.policy1),
            renderFee(channel.policy2),
          ]),
          'none',
        ),
      ),
    ].join('\n\n'),
};

function renderNumPending({ numPendingChannels, numClosingChannels }: Output<'getinfo'>): string {
  if (numPendingChannels === 0) return '0';
  return `${numPendingChannels}, ${numClosingChannels} of them closing (see \`runnel pending\`)`;
}

function renderFee(policy: Output<'graph'>['channels'][number]['policy1']): string | undefined {
  if (policy === undefined) return undefined;
  return policy.disabled ? 'disabled' : `${policy.feeBaseMsat} msat + ${policy.feeProportionalMillionths} ppm`;
}

function renderLabel({ label }: Output<'label' | 'labeltx'>): string {
  return label === undefined ? 'The label is removed.' : `labelled ${harmless(label)}`;
}

/** Renders the answer of a method. The answer must come from that method. */
export function render(name: VerbName, output: unknown): string {
  return (renderers[name] as (output: unknown) => string)(output);
}
