import type { FailoverInfo } from '../../api/contract/failover.ts';
/** Renders the node, its peers and the graph for people. */
import { signerText } from '../../api/contract/signer-text.ts';
import { isWithoutNode } from '../../api/without-node.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { isMultiaddr } from '../../common/input/peer-address.ts';
import { counted, harmless, list, section, table, time } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';
import { satCell } from './cells.ts';
import { renderInboundFee } from './channels.ts';
import { fullNodeName } from './names.ts';
import { renderAlarms } from './pending.ts';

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

const renderRule = ({ contribute, totalSat }: NonNullable<Output<'getinfo'>['dualFunding']>): string[] =>
  contribute.length === 0
    ? ['on; contributes nothing to inbound channels']
    : [
        `on; contributes at most ${formatSat(totalSat)} to inbound channels in total`,
        ...contribute.map(
          ({ peer, amountSat }) => `at most ${formatSat(amountSat)} for ${peer === 'any' ? 'each other peer' : peer}`,
        ),
      ];

/** The setting's value `bitcoind` stands for any node with Bitcoin Core's RPC, including a cluster's embedded chain. */
const BACKENDS = { bitcoind: 'full node (RPC)', p2p: 'light node (p2p)' } as const;

const runningFacts = (info: Output<'getinfo'>): Parameters<typeof list>[0] => ({
  'not up yet': info.startup,
  syncing: info.startup === undefined ? info.sync?.text : undefined,
  network: info.network,
  'block height': `${info.blockHeight}${info.syncedToChain ? '' : ' (catching up)'}`,
  'chain backend': info.chainBackend && BACKENDS[info.chainBackend],
  'Bitcoin peers': info.bitcoinPeers && renderBitcoinPeers(info.bitcoinPeers),
  'for the mesh': info.addresses.filter(isMultiaddr).map((address) => `${info.nodeId}@${address}`),
  'for Lightning': info.addresses
    .filter((address) => !isMultiaddr(address))
    .map((address) => `${info.nodeId}@${address}`),
  Tor:
    info.tor &&
    `${info.tor.state}, in the ${info.tor.mode} mode${info.tor.problem === undefined ? '' : `: ${info.tor.problem}`}`,
  reachable: renderReachability(info),
  'dual funding': info.dualFunding && renderRule(info.dualFunding),
  'Lightning peers': info.numPeers,
  'active channels': info.numActiveChannels,
  'inactive channels': info.numInactiveChannels,
  'pending channels': renderNumPending(info),
  graph: `${counted(info.numGraphNodes, 'node')}, ${counted(info.numGraphChannels, 'channel')}`,
  gossip: info.graphSync?.text,
});

function briefFacts(info: Output<'getinfo'>): Parameters<typeof list>[0] {
  const all = runningFacts(info);
  const pick = (...names: string[]) => Object.fromEntries(names.map((name) => [name, all[name]]));
  return {
    ...pick('not up yet', 'syncing'),
    network: `${info.network}, height ${String(all['block height'])}`,
    ...pick('chain backend'),
    'Bitcoin peers': info.bitcoinPeers && renderBitcoinPeers(info.bitcoinPeers).join(', '),
    ...pick('for the mesh', 'for Lightning', 'Tor', 'reachable', 'Lightning peers', 'gossip'),
    channels: `${info.numActiveChannels} active, ${info.numInactiveChannels} inactive, ${info.numPendingChannels} pending`,
  };
}

export const renderInfo = (info: Output<'getinfo'>): string => infoText(info, runningFacts);

export const briefInfo = (info: Output<'getinfo'>): string => infoText(info, briefFacts);

const infoText = (info: Output<'getinfo'>, factsOf: typeof runningFacts): string => {
  const { failover } = info;
  const facts = list({
    'node id': info.nodeId,
    alias: info.alias,
    version: info.version,
    ...(failover && failoverFacts(failover)),
    ...(isWithoutNode(info)
      ? { network: info.network, 'not up yet': failover?.role === 'leader' ? info.startup : undefined }
      : factsOf(info)),
    signer: info.signer && signerText(info.signer),
    'API port': info.apiPort,
    'remote API': info.remote?.addresses.map((address) => `https://${address}`),
    'TLS fingerprint': info.remote?.fingerprint,
  });
  return info.alarms.length === 0 ? facts : `${facts}\n\n${section('ALARMS', renderAlarms(info.alarms))}`;
};

export const renderStop = ({ startup }: Output<'stop'>): string =>
  startup === undefined
    ? 'The node is stopping.'
    : startup.startsWith('is a standby')
      ? 'The standby is stopping.'
      : `The node is stopping. It was not up yet: it ${startup}.`;

export const renderConnected = ({ nodeId, alias, address, untriedAddress }: Output<'connect'>): string => {
  const peer = `${fullNodeName(nodeId, alias)}${address === undefined ? '' : ` at ${address}`}`;
  if (untriedAddress === undefined) return `connected to ${peer}`;
  return `already connected to ${peer}; ${untriedAddress} was not tried`;
};

export const renderPeers = ({ peers }: Output<'peers'>): string =>
  table(
    ['NODE ID', 'ALIAS', 'STATE', 'CHANNELS', 'ADDRESS'],
    peers.map((peer) => [
      peer.nodeId,
      peer.alias,
      peer.heldApart === true
        ? 'kept disconnected'
        : peer.connected
          ? peer.inbound === true
            ? 'inbound'
            : 'outbound'
          : 'offline',
      peer.numChannels,
      peer.relay === undefined ? peer.address : `through the relay ${peer.relay}`,
    ]),
    'No peers; `runnel connect <node id>@<host>:<port>` connects to one.',
  );

export const renderGraph = ({ nodes, channels }: Output<'graph'>): string =>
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
        ['CHANNEL', 'NODE 1', 'NODE 2', 'CAPACITY', 'FEE 1', 'FEE 2'],
        channels.map((channel) => [
          channel.spent ? `${channel.shortChannelId} (spent)` : channel.shortChannelId,
          channel.node1.slice(0, 12),
          channel.node2.slice(0, 12),
          satCell(channel.capacitySat),
          renderFee(channel.policy1),
          renderFee(channel.policy2),
        ]),
        'none',
      ),
    ),
  ].join('\n\n');

function renderNumPending({ numPendingChannels, numClosingChannels }: Output<'getinfo'>): string {
  if (numPendingChannels === 0) return '0';
  return `${numPendingChannels}, ${numClosingChannels} of them closing (see \`runnel pending\`)`;
}

function renderFee(policy: Output<'graph'>['channels'][number]['policy1']): string | undefined {
  if (policy === undefined) return undefined;
  const fee = policy.disabled
    ? 'disabled'
    : `${formatMsat(policy.feeBaseMsat)} + ${policy.feeProportionalMillionths} ppm`;
  const inbound = renderInboundFee(policy);
  return inbound === undefined ? fee : `${fee} (inbound ${inbound})`;
}

export function renderLabel({ label }: Output<'label' | 'labeltx'>): string {
  return label === undefined ? 'The label is removed.' : `labelled ${harmless(label)}`;
}

const records = (count: number): string => `${count} ${count === 1 ? 'record' : 'records'}`;

/** Returns the lines of `getinfo` about role and lag. */
function failoverFacts(info: FailoverInfo): Parameters<typeof list>[0] {
  const { role, name, problem, leader, epoch, lagRecords, lagMs, standbys } = info;
  const isLeader = role === 'leader';
  const each = standbys.map((standby) => `${standby.name}, ${records(standby.lagRecords)} behind`);
  return {
    machine: name,
    role,
    problem,
    leader: isLeader ? undefined : (leader ?? 'not known'),
    epoch,
    lag: `${records(lagRecords)}, ${(lagMs / 1_000).toFixed(1)} s`,
    standbys: isLeader ? (each.length === 0 ? 'none' : each) : undefined,
  };
}
