import { useMemo } from 'preact/hooks';
import { ConnectAnyPeer } from '../../actions/channel-actions.tsx';
import { routeNode } from '../../api/location.ts';
import { currentClient, implementationOf, isCluster, isPlayground, isTowerOnly, isViewed } from '../../api/server.ts';
import { nameOr } from '../../lib/text.ts';
import { nodeInfo } from '../../state/node-info.ts';
import { may } from '../../state/rights.ts';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { FailoverPanel } from '../failover.tsx';
import { ForeignNote } from '../foreign.tsx';
import { COVER_REFRESH_MS, CoverLine } from '../towers/cover-line.tsx';
import { Guests } from '../towers/guests.tsx';
import { towerLoads } from '../towers/loads.ts';
import { TowerOverview } from '../towers/tower-overview.tsx';
import { Towers } from '../towers/towers.tsx';
import { ActivityList } from './activity-list.tsx';
import { MOST_RECENT } from './activity.ts';
import { Alarms } from './alarms.tsx';
import { Balance } from './balance.tsx';
import { ClusterSummary } from './cluster-summary.tsx';
import { Figures } from './figures.tsx';
import { Liquidity } from './liquidity.tsx';
import { NextStep } from './next-step.tsx';
import { Risk } from './risk.tsx';
import { SyncLine } from './sync-line.tsx';
import './overview.css';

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
      const [overview, { payments }, latest, paid, { forwards }, watching] = await Promise.all([
        client.call('overview', {}, abort),
        client.call('payments', limit, abort),
        client.call('invoices', limit, abort),
        // A shop's unpaid invoices must not push its receipts off the list.
        isOfRunnel ? client.call('invoices', { status: 'paid', ...limit }, abort) : { invoices: [] },
        isOfRunnel ? client.call('forwards', limit, abort) : { forwards: [] },
        isOfRunnel ? loadTowers(abort) : { towers: [], ownTower: undefined },
      ]);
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
              <Liquidity overview={overview} />
              <Figures overview={overview} />
              <div class="buttons">
                <ConnectAnyPeer client={client} />
              </div>
            </div>
          </div>
          {overview.risk !== undefined && <Risk risk={overview.risk} />}
          <OwnFailover />
          {isOfRunnel && <Towers client={client} towers={towers} onChecked={() => loader.invalidate()} />}
          {ownTower !== undefined && <Guests tower={ownTower} />}
        </div>
      )}
    </Loaded>
  );
}
