/** Shows all nodes of a cluster, and their common totals. */
import { signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import type { Msat } from '../../../../../protocols/units.ts';
import { msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { labelOf } from '../../../../devnet/cluster/choices.ts';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import { MineBlocks, NodeControls, TrafficControl } from '../../actions/cluster-actions.tsx';
import { LndConnection } from '../../actions/lnd-details.tsx';
import { onEvent, onReconnected } from '../../api/events.ts';
import { ApiFailure } from '../../api/failure.ts';
import { clusterMesh, nodeClient } from '../../api/server.ts';
import type { ClusterNode, Output } from '../../api/types.ts';
import { Gate } from '../../lib/gate.ts';
import { Sat } from '../../ui/amount.tsx';
import { Badge } from '../../ui/badge.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { Waiting } from '../../ui/states.tsx';
import { ClusterTowerFacts } from '../towers/cluster-tower.tsx';
import { Alarms } from './alarms.tsx';
import { Figure } from './figures.tsx';

type View = Output<'overview'>;

/** Keeps an overview of each node up to date. */
function createOverviews() {
  const views = signal<ReadonlyMap<string, View>>(new Map());
  const gate = new Gate(async (name, abort) => {
    try {
      const view = await nodeClient(name).call('overview', {}, abort);
      // The map is read only now, since other nodes may have answered meanwhile.
      views.value = new Map(views.value).set(name, view);
    } catch (error) {
      // A node that is down keeps its last overview. Its state shows that it is down.
      if (!(error instanceof ApiFailure) && !abort.aborted) throw error;
    }
  });
  const askAll = (): void => clusterMesh.value?.nodes.forEach(({ name, state }) => state === 'up' && gate.ask(name));
  const ends = [
    onEvent((_, name) => {
      if (name !== undefined && name !== clusterMesh.value?.tower?.name) gate.ask(name);
    }),
    onReconnected(askAll),
    clusterMesh.subscribe(askAll),
    () => gate.end(),
  ];
  return { views, end: () => ends.forEach((end) => end()) };
}

export function ClusterSummary() {
  const { views, end } = useMemo(createOverviews, []);
  useEffect(() => end, [end]);
  const mesh = clusterMesh.value;
  if (mesh === undefined) return <Waiting />;
  // The last overview of a node that was removed counts no more.
  const listed = [...views.value].filter(([name]) => mesh.nodes.some((node) => node.name === name));
  const known = listed.map(([, view]) => view);
  const sum = (amountOf: (view: View) => bigint): bigint => known.reduce((total, view) => total + amountOf(view), 0n);
  const unheard = mesh.nodes.filter(({ name }) => !views.value.has(name)).map(({ name }) => name);
  const down = mesh.nodes.filter(({ state }) => state === 'down').length;
  return (
    <div class="stack">
      <div class="page-head">
        <h1>Cluster</h1>
        <p class="muted">
          {mesh.nodes.length} nodes, block {mesh.blockHeight}
        </p>
        <div class="end buttons">
          <TrafficControl />
          <MineBlocks />
        </div>
      </div>
      {listed.map(([name, { alarms }]) => (
        <Alarms key={name} alarms={alarms} node={name} />
      ))}
      {unheard.length > 0 && known.length > 0 && (
        <p class="muted">
          The totals exclude {unheard.length > 5 ? `${unheard.length} nodes` : unheard.join(', ')}: no response yet.
        </p>
      )}
      <div class="figures six">
        <Figure title="Nodes up" main={`${mesh.nodes.length - down} of ${mesh.nodes.length}`} />
        <Figure title="In channels" main={<Sat msat={sum((view) => msatOf(view.localMsat))} whole />} />
        <Figure title="On chain" main={<Sat msat={sum((view) => satToMsat(view.onchain.confirmedSat))} whole />} />
        <Figure title="Fees earned" main={<Sat msat={sum((view) => msatOf(view.fees.totalMsat))} />} />
        <Figure title="Payments sent" main={known.reduce((total, { payments }) => total + payments.succeeded, 0)} />
        <Figure title="Cut links" main={mesh.links.filter(({ isCut, muted }) => isCut || muted !== undefined).length} />
      </div>
      <Panel title="Nodes">
        <Table
          label="Nodes"
          hasCards
          head={[
            'Node',
            'State',
            { number: 'Channels' },
            { number: 'Can send' },
            { number: 'Can receive' },
            { number: 'On chain' },
            { number: 'Earned' },
            { number: 'Alarms' },
            'Actions',
          ]}
        >
          {mesh.nodes.map((node) => (
            <NodeRow key={node.name} node={node} view={views.value.get(node.name)} />
          ))}
        </Table>
      </Panel>
      {mesh.tower !== undefined && (
        <section class="panel" aria-label="Tower">
          <ClusterTowerFacts tower={mesh.tower} />
        </section>
      )}
    </div>
  );
}

function NodeRow({ node, view }: { readonly node: ClusterNode; readonly view: View | undefined }) {
  const { name, state } = node;
  const amount = (msat: Msat | undefined) => <td class="number">{msat !== undefined && <Sat msat={msat} whole />}</td>;
  return (
    <tr>
      <th scope="row">
        <a href={formatRoute({ view: 'overview', node: name })}>{labelOf(node)}</a>
      </th>
      <td>
        <Badge tone={state === 'up' ? 'good' : state === 'down' ? 'bad' : 'busy'}>{state}</Badge>
      </td>
      <td class="number">{view?.numChannels.normal}</td>
      {amount(view && msatOf(view.spendableMsat))}
      {amount(view && msatOf(view.receivableMsat))}
      {amount(view && satToMsat(view.onchain.confirmedSat))}
      {amount(view && msatOf(view.fees.totalMsat))}
      <td class="number">{view?.alarms.length}</td>
      <td>
        <span class="buttons in-row">
          <LndConnection node={node} />
          <NodeControls node={node} />
        </span>
      </td>
    </tr>
  );
}
