import { useMemo } from 'preact/hooks';
import { RISK_FEES_NOTE, RISK_LIMITS_NOTE, RISK_PART_NAMES, worstFeesNote } from '../../../../api/risk-parts.ts';
import { formatWholeSat, msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import { ConnectAnyPeer } from '../../actions/channel-actions.tsx';
import { Refund } from '../../actions/invoice-actions.tsx';
import { hrefOf, routeNode } from '../../api/location.ts';
import {
  clusterMesh,
  currentClient,
  implementationOf,
  isCluster,
  isPlayground,
  isTowerOnly,
  isViewed,
} from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { nameOr } from '../../lib/text.ts';
import { nodeInfo } from '../../state/node-info.ts';
import { may } from '../../state/rights.ts';
import { BalanceBar, Sat } from '../../ui/amount.tsx';
import { ChannelState, Status } from '../../ui/badge.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { Ago } from '../../ui/time.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { FailoverPanel } from '../failover.tsx';
import { ForeignNote } from '../foreign.tsx';
import { COVER_REFRESH_MS, CoverLine } from '../towers/cover-line.tsx';
import { Guests } from '../towers/guests.tsx';
import { towerLoads } from '../towers/loads.ts';
import { TowerOverview } from '../towers/tower-overview.tsx';
import { Towers } from '../towers/towers.tsx';
import './overview.css';
import { activityOf, MOST_RECENT, type Activity, type Recent } from './activity.ts';
import { Alarms } from './alarms.tsx';
import { Balance } from './balance.tsx';
import { ClusterSummary } from './cluster-summary.tsx';
import { Figures, Pair } from './figures.tsx';
import { NextStep } from './next-step.tsx';
import { SignerPanel } from './signer.tsx';
import { SyncLine } from './sync-line.tsx';

/** Shows the overview of a node or tower, or of a whole cluster if the address names no node. */
export function Overview() {
  if (isTowerOnly.value) return <TowerOverview />;
  return isCluster.value && routeNode.value === undefined ? <ClusterSummary /> : <NodeOverview />;
}

function OwnFailover() {
  const failover = nodeInfo.value?.failover;
  return failover === undefined ? null : <FailoverPanel failover={failover} />;
}

function NodeOverview() {
  const client = currentClient();
  const isOfRunnel = implementationOf(client.name) === undefined;
  const loadTowers = useMemo(() => towerLoads(client), [client]);
  const loader = useLoader(
    'overview',
    async (abort) => {
      const limit = { limit: MOST_RECENT };
      const [overview, sent, moved, latest, paid, { forwards }, watching] = await Promise.all([
        client.call('overview', {}, abort),
        client.call('payments', limit, abort),
        isOfRunnel
          ? client.call('payments', { transfers: true, status: 'succeeded', ...limit }, abort)
          : { payments: [] },
        client.call('invoices', limit, abort),
        // A shop's unpaid invoices must not push its receipts off the list.
        isOfRunnel ? client.call('invoices', { status: 'paid', ...limit }, abort) : { invoices: [] },
        isOfRunnel ? client.call('forwards', limit, abort) : { forwards: [] },
        isOfRunnel ? loadTowers(abort) : { towers: [], ownTower: undefined },
      ]);
      const payments = [...sent.payments, ...moved.payments];
      return { overview, payments, invoices: [...latest.invoices, ...paid.invoices], forwards, ...watching };
    },
    (_, node) => isViewed(node),
    COVER_REFRESH_MS,
  );
  return (
    <Loaded from={loader}>
      {({ overview, payments, invoices, forwards, towers, ownTower }) => (
        <div class="stack overview">
          <div class="page-head">
            <h1>{nameOr(overview.alias, overview.nodeId)}</h1>
            <p class="muted">
              {overview.network}, block {overview.blockHeight}
              {overview.numBitcoinPeers !== undefined && `; light node, Bitcoin peers: ${overview.numBitcoinPeers}`}
            </p>
          </div>
          <ForeignNote name={client.name} />
          <SyncLine sync={overview.sync} daemon="node" />
          <Balance client={client} overview={overview} />
          <Alarms alarms={overview.alarms} />
          {isOfRunnel && !isPlayground.value && may('open') && <NextStep client={client} overview={overview} />}
          <div class="overview-columns">
            <ActivityList recent={{ overview, payments, invoices, forwards }} />
            <div class="stack">
              {overview.cover !== undefined && <CoverLine cover={overview.cover} />}
              <SignerPanel />
              <Liquidity overview={overview} />
              <Figures overview={overview} />
              <div class="buttons">
                <ConnectAnyPeer client={client} />
              </div>
            </div>
          </div>
          {overview.risk !== undefined && <Risk risk={overview.risk} />}
          <OwnFailover />
          {isOfRunnel && nodeInfo.value?.signer === undefined && (
            <Towers client={client} towers={towers} onChecked={() => loader.invalidate()} />
          )}
          {ownTower !== undefined && <Guests tower={ownTower} />}
        </div>
      )}
    </Loaded>
  );
}

const ARROWS = { sent: '↑', received: '↓', forwarded: '→', channelPrice: '↑' } as const;
const SIGNS = { sent: '−', received: '+', forwarded: '', channelPrice: '−' } as const;

/** A row links to its payment, to the purchased channels, or to the messages of a receipt or a forward. */
function linkOf(kind: Activity['kind'], id: string): string {
  if (kind === 'channelPrice') return hrefOf({ view: 'liquidity' });
  return kind === 'sent' ? hrefOf({ view: 'payment', id }) : formatRoute({ view: 'sequence', id });
}

function ActivityList({ recent }: { readonly recent: Recent }) {
  const rows = activityOf(recent, (id) => clusterMesh.value?.nodes.find(({ nodeId }) => nodeId === id)?.name);
  const all = (
    <span class="buttons">
      <a href={hrefOf({ view: 'payments' })}>All sent</a>
      <a href={hrefOf({ view: 'invoices' })}>All received</a>
    </span>
  );
  return (
    <Panel title="Activity" class="activity" aside={all}>
      {rows.length === 0 && <p class="muted">No payments yet.</p>}
      <ul>
        {rows.map(({ key, kind, paymentHash: id, title, note, timeMs, amountMsat, status, invoice }) => (
          <li key={key} class={status === undefined ? kind : undefined}>
            <a href={linkOf(kind, id)}>
              <span class="direction" aria-hidden="true">
                {ARROWS[kind]}
              </span>
              <span class="wrap">
                <strong>{title}</strong>
                <small class="muted">{note}</small>
              </span>
              <span class="moved">
                <span>
                  {status === undefined && SIGNS[kind]}
                  <Sat msat={amountMsat} />
                </span>
                <small class="muted">
                  {status !== undefined && <Status status={status} />} <Ago timeMs={timeMs} />
                </small>
              </span>
            </a>
            {invoice !== undefined && <Refund client={currentClient()} invoice={invoice} />}
          </li>
        ))}
      </ul>
    </Panel>
  );
}

/** The page Channels has the rest. */
const MOST_CHANNELS = 6;

/** Shows what the channels can send and receive, and each side's share of each. */
function Liquidity({ overview }: { readonly overview: Output<'overview'> }) {
  const { liquidity, spendableMsat, receivableMsat } = overview;
  if (liquidity.length === 0) return null;
  const all = liquidity.length > MOST_CHANNELS ? `All ${liquidity.length} channels` : 'All channels';
  return (
    <Panel title="Liquidity" class="shares" aside={<a href={hrefOf({ view: 'channels' })}>{all}</a>}>
      <dl class="pairs">
        <Pair name="Can send" value={<Sat msat={msatOf(spendableMsat)} whole />} />
        <Pair name="Can receive" value={<Sat msat={msatOf(receivableMsat)} whole />} />
      </dl>
      <ul>
        {liquidity.slice(0, MOST_CHANNELS).map((channel) => {
          const { channelId, nodeId, alias, connection, state } = channel;
          const [ours, theirs] = [msatOf(channel.localMsat), msatOf(channel.remoteMsat)];
          return (
            <li key={channelId}>
              <p>
                <a class="wrap" href={hrefOf({ view: 'channel', id: channelId })}>
                  {nameOr(alias, nodeId)}
                </a>
                {(state !== 'normal' || connection !== 'online') && (
                  <ChannelState state={state} connection={connection} />
                )}
              </p>
              <BalanceBar
                localMsat={ours}
                remoteMsat={theirs}
                capacityMsat={satToMsat(channel.capacitySat)}
                label={balanceText(ours, theirs)}
              />
              <p class="muted" aria-hidden="true">
                <small>{formatWholeSat(ours)} sat local</small>
                <small>{formatWholeSat(theirs)} sat remote</small>
              </p>
            </li>
          );
        })}
      </ul>
    </Panel>
  );
}

const balanceText = (local: bigint, remote: bigint): string =>
  `${formatWholeSat(local)} sat local, ${formatWholeSat(remote)} sat remote`;

/** Says what the node can lose to its peers, and opens to show where that money is. */
function Risk({ risk }: { readonly risk: NonNullable<Output<'overview'>['risk']> }) {
  const { totalSat, parts, countedSat = '0', limitSat = '0', peers = [] } = risk;
  return (
    <details class="panel risk">
      <summary>
        If all peers cheat now, you can lose at most <Sat msat={satToMsat(totalSat)} />, plus on-chain fees.
      </summary>
      <div class="grid">
        <Table label="Parts of the money at risk" head={['Part', { number: 'At risk' }]}>
          {RISK_PART_NAMES.filter(([key]) => (parts?.[key] ?? '0') !== '0').map(([key, name]) => (
            <Row key={key} name={name} amountsSat={[parts?.[key] ?? '0']} />
          ))}
        </Table>
        <Table
          label="Money at risk with each peer"
          head={['Peer', { number: 'At risk' }, { number: 'Counted' }, { number: 'Limit' }]}
        >
          {peers.map((peer) => (
            <Row
              key={peer.nodeId}
              name={nameOr(peer.alias, peer.nodeId)}
              amountsSat={[peer.totalSat, peer.countedSat, peer.limitSat]}
            />
          ))}
          <Row name="all peers" amountsSat={[totalSat, countedSat, limitSat]} />
        </Table>
      </div>
      <p class="muted">{RISK_LIMITS_NOTE}</p>
      <p class="muted">{[...worstFeesNote(risk.worstFeesSat), RISK_FEES_NOTE].join(' ')}</p>
    </details>
  );
}

function Row({ name, amountsSat }: { readonly name: string; readonly amountsSat: readonly string[] }) {
  return (
    <tr>
      <th scope="row">{name}</th>
      {amountsSat.map((amountSat, place) => (
        <td key={place} class="number">
          <Sat msat={satToMsat(amountSat)} />
        </td>
      ))}
    </tr>
  );
}
