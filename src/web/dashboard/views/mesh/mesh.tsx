import { signal, useSignal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { isPayeeHidden } from '../../../../api/hidden-payee.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import { ChainControls } from '../../actions/chain-actions.tsx';
import { MineBlocks, TrafficControl } from '../../actions/cluster-actions.tsx';
import { AllLinksControl } from '../../actions/link-actions.tsx';
import { TopologyControls } from '../../actions/topology-actions.tsx';
import { replace, route } from '../../api/location.ts';
import { clusterMesh, isCluster, nameOfNode, nodeClient, viewedNode } from '../../api/server.ts';
import { counted, harmless, nameOr, satText } from '../../lib/text.ts';
import { Status } from '../../ui/badge.tsx';
import { Panel } from '../../ui/panel.tsx';
import { Loaded, Problem } from '../../ui/states.tsx';
import { useCalm } from '../../ui/use-calm.ts';
import { useLoader } from '../../ui/use-loader.ts';
import { Cheat } from '../towers/cheat.tsx';
import { placeOf, useChosenPayment, useDrawnRoute } from './chosen-payment.ts';
import type { Hit } from './hit.ts';
import { MeshActions } from './mesh-actions.tsx';
import type { MeshCanvas } from './mesh-canvas.ts';
import { MeshList, type Selection } from './mesh-list.tsx';
import { Actor, MeshPanel } from './mesh-panel.tsx';
import { MeshView } from './mesh-view.tsx';
import { realNodes } from './model.ts';
import './mesh.css';
import { showPulses } from './pulses.ts';
import { RoutePanel } from './route-panel.tsx';
import { layerOf } from './route.ts';
import type { Marks } from './scene.ts';
import { createMeshSource } from './source.ts';

/** What was unfolded stays so while the visitor looks at other pages. */
const [isFinding, isChanging] = [signal(false), signal(false)];

/** Shows the whole mesh, live. The address holds the selection, or the payment that is drawn. */
export function MeshPage() {
  const source = useMemo(createMeshSource, []);
  const canvas = useRef<MeshCanvas | undefined>(undefined);
  useEffect(() => {
    const stop = showPulses(source, () => canvas.current);
    return () => {
      stop();
      source.end();
    };
  }, [source]);
  const mesh = source.mesh.value;
  const calm = useCalm(mesh);
  const selection = selectionOf(route.value?.query);
  const select = (selected: Selection | undefined): void => {
    replace({ view: 'mesh', ...(selected !== undefined && { query: { ...selected } }) });
    canvas.current?.reveal(marksOf(selected));
  };
  const { choice, loader } = useChosenPayment(route.value?.query);
  const attempts = loader.data.value?.attempts;
  const payerId = source.idOf(choice?.payer);
  const drawn = useDrawnRoute(attempts, payerId, choice);
  const nameOf = (id: string): string => mesh.nodes.get(id)?.name ?? nameOr(drawn?.aliases?.get(id), id);
  const click = (hit: Hit | undefined): void => {
    if (choice === undefined) return select(selectedBy(hit));
    const id = hit !== undefined && 'node' in hit ? hit.node.id : undefined;
    const attempt = choice.attempt ?? attempts?.findLastIndex((each) => layerOf(each, id) !== undefined) ?? -1;
    const chosen = attempts?.[attempt];
    if (chosen !== undefined) replace(placeOf({ ...choice, attempt, layer: layerOf(chosen, id) }));
  };
  const failure = source.failure.value;
  const cheat = clusterMesh.value?.cheat;
  const hasLists = isFinding.value && choice === undefined;
  const toggleLists = (): void => {
    isFinding.value = !hasLists;
    if (choice !== undefined) select(undefined);
  };
  return (
    <div class="mesh-page">
      <div class="page-head">
        <h1>Mesh</h1>
        <p class="muted">
          {counted(realNodes(mesh).length, 'node')}, {counted(mesh.channels.size, 'channel')}
        </p>
        <MeshActions />
        <div class="end buttons">
          <button type="button" aria-expanded={hasLists} onClick={toggleLists}>
            Find
          </button>
          {isCluster.value && (
            <button
              type="button"
              aria-expanded={isChanging.value}
              onClick={() => (isChanging.value = !isChanging.value)}
            >
              Change
            </button>
          )}
        </div>
      </div>
      {isChanging.value && <Changes />}
      {failure !== undefined && <Problem failure={failure} />}
      {clusterMesh.value?.phase === 'preparing' && (
        <p class="notice" role="status">
          The cluster is making its first payments. Actions are available once they are done.
        </p>
      )}
      {cheat !== undefined && <Cheat key={cheat.channelId} cheat={cheat} />}
      <div class="mesh-columns">
        <MeshView
          mesh={mesh}
          marks={choice === undefined ? marksOf(selection) : { route: drawn }}
          onSelect={click}
          onReady={(ready) => {
            canvas.current = ready;
          }}
        />
        {choice !== undefined && (
          <aside class="mesh-side">
            <RoutePanel
              loader={loader}
              choice={choice}
              payerName={payerId === undefined ? 'this node' : nameOf(payerId)}
              nameOf={nameOf}
            />
          </aside>
        )}
        {choice === undefined && (hasLists || selection !== undefined) && (
          <aside class="mesh-side">
            {selection !== undefined && <MeshPanel mesh={mesh} selection={selection} />}
            {hasLists && <PaymentPicker />}
            {hasLists && <MeshList mesh={calm} selection={selection} onSelect={select} />}
          </aside>
        )}
      </div>
    </div>
  );
}

function Changes() {
  return (
    <div class="grid mesh-changes">
      <Panel title="Nodes and links">
        <div class="buttons">
          <TopologyControls />
          <TrafficControl />
          <AllLinksControl />
          <MineBlocks />
        </div>
      </Panel>
      <ChainControls />
    </div>
  );
}

function selectionOf(query: Readonly<Record<string, string>> = {}): Selection | undefined {
  if (query.node !== undefined) return { node: query.node };
  return query.channel === undefined ? undefined : { channel: query.channel };
}

function selectedBy(hit: Hit | undefined): Selection | undefined {
  if (hit === undefined) return undefined;
  return 'node' in hit ? { node: hit.node.id } : { channel: hit.channel.key };
}

function marksOf(selection: Selection | undefined): Marks {
  if (selection === undefined) return {};
  return 'node' in selection ? { selectedNode: selection.node } : { selectedChannel: selection.channel };
}

/** Offers a node's latest payments for drawing. It asks for them only while it is open. */
function PaymentPicker() {
  const isOpen = useSignal(false);
  return (
    <details class="panel payment-picker" onToggle={({ currentTarget }) => (isOpen.value = currentTarget.open)}>
      <summary>Draw a payment</summary>
      {isOpen.value && <Latest />}
    </details>
  );
}

function Latest() {
  const chosen = useSignal(viewedNode.value);
  const payer = chosen.value;
  const loader = useLoader(
    `latest ${payer}`,
    (abort) => nodeClient(payer).call('payments', { limit: 6 }, abort),
    (event, node) => node === payer && event.type === 'payment',
  );
  const names = clusterMesh.value?.nodes.map(({ name }) => name) ?? [];
  return (
    <>
      {payer !== undefined && <Actor names={names} chosen={payer} onChoose={(name) => (chosen.value = name)} />}
      <Loaded from={loader}>
        {({ payments }) => (
          <ul aria-label="Latest payments">
            {payments.length === 0 && <li class="muted">This node has made no payment yet.</li>}
            {payments.map((payment) => (
              <li key={payment.paymentHash}>
                <a class="wrap" href={formatRoute(placeOf({ paymentHash: payment.paymentHash, payer }))}>
                  {satText(msatOf(payment.amountMsat))} to{' '}
                  {isPayeeHidden(payment)
                    ? 'a hidden payee'
                    : harmless(payment.destinationAlias || nameOfNode(payment.destination), 32)}
                </a>
                <Status status={payment.status} />
              </li>
            ))}
          </ul>
        )}
      </Loaded>
    </>
  );
}
