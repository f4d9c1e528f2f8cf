/** Shows the selected node or channel of the mesh, with its actions. */
import { useSignal } from '@preact/signals';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import { CloseChannel, ConnectPeer, ForceClose, OpenChannel } from '../../actions/channel-actions.tsx';
import { NodeControls, StartCheat } from '../../actions/cluster-actions.tsx';
import { LinkControl, LinkShapeControl } from '../../actions/link-actions.tsx';
import { LndConnection } from '../../actions/lnd-details.tsx';
import { InvoiceAndPay, Keysend } from '../../actions/payment-actions.tsx';
import { Receive } from '../../actions/receive-actions.tsx';
import { RemoveChannels, RemoveNode } from '../../actions/topology-actions.tsx';
import { clusterMesh, isCluster, nodeClient } from '../../api/server.ts';
import { BalanceBar, Sat } from '../../ui/amount.tsx';
import { Badge, ChannelState, words, type Tone } from '../../ui/badge.tsx';
import { Id } from '../../ui/id.tsx';
import { Facts } from '../../ui/panel.tsx';
import { ForeignNote } from '../foreign.tsx';
import { ClusterTowerFacts } from '../towers/cluster-tower.tsx';
import type { Selection } from './mesh-list.tsx';
import { coloursOf, titleOf, type Mesh, type MeshChannel, type MeshNode } from './model.ts';

export function MeshPanel({ mesh, selection }: { readonly mesh: Mesh; readonly selection: Selection }) {
  const node = 'node' in selection ? mesh.nodes.get(selection.node) : undefined;
  const channel = 'channel' in selection ? mesh.channels.get(selection.channel) : undefined;
  const tower = node?.watches && clusterMesh.value?.tower;
  return (
    <section class="panel mesh-panel" aria-label="Selection">
      {tower !== undefined && <ClusterTowerFacts tower={tower} />}
      {node !== undefined && tower === undefined && <NodePanel key={node.id} node={node} mesh={mesh} />}
      {channel !== undefined && <ChannelPanel key={channel.key} channel={channel} mesh={mesh} />}
      {node === undefined && channel === undefined && <p class="muted">The mesh has no such node or channel now.</p>}
    </section>
  );
}

const tones: Readonly<Record<MeshNode['state'], Tone>> = { up: 'good', starting: 'busy', down: 'bad', unknown: 'idle' };

function NodePanel({ node, mesh }: { readonly node: MeshNode; readonly mesh: Mesh }) {
  const own = [...mesh.channels.values()].filter(({ a, b }) => a === node.id || b === node.id);
  const inCluster = clusterMesh.value?.nodes.find(({ nodeId }) => nodeId === node.id);
  return (
    <>
      <header>
        <h2 style={{ color: coloursOf(mesh).get(node.id) }}>{titleOf(node)}</h2>
        {node.state !== 'unknown' && <Badge tone={tones[node.state]}>{node.isOwn ? 'this node' : node.state}</Badge>}
      </header>
      <Facts
        pairs={{
          Id: <Id of={node.id} what="node id" />,
          Channels: own.length,
          'Balance in channels': node.balanceMsat === undefined ? undefined : <Sat msat={node.balanceMsat} />,
        }}
      />
      <ForeignNote name={inCluster?.name} />
      {inCluster !== undefined && (
        <div class="buttons">
          <a class="button" href={formatRoute({ view: 'overview', node: inCluster.name })}>
            Overview
          </a>
          <LndConnection node={inCluster} />
          <NodeControls node={inCluster} />
          <RemoveNode name={inCluster.name} />
        </div>
      )}
      {node.isOwn ? (
        <div class="buttons">
          <Receive client={nodeClient()} />
        </div>
      ) : (
        <ActOn node={node} />
      )}
    </>
  );
}

/**
 * Offers the actions that another node can do with this one. That is the page's own node, or one of the cluster that
 * the user chooses.
 */
function ActOn({ node }: { readonly node: MeshNode }) {
  const others = (clusterMesh.value?.nodes ?? []).filter(({ nodeId, state }) => nodeId !== node.id && state === 'up');
  const chosen = useSignal<string | undefined>(undefined);
  const actor = chosen.value ?? others[0]?.name;
  if (node.state === 'down' && isCluster.value) return <p class="muted">This node is down: start it first.</p>;
  if (isCluster.value && actor === undefined)
    return <p class="muted">Start another node to pay this one or open a channel with it.</p>;
  const client = nodeClient(actor);
  return (
    <>
      {isCluster.value && (
        <Actor names={others.map(({ name }) => name)} chosen={actor ?? ''} onChoose={(name) => (chosen.value = name)} />
      )}
      <div class="buttons">
        {isCluster.value && !node.isExternal && (
          <InvoiceAndPay payer={client} payee={nodeClient(node.name)} payeeName={node.name} />
        )}
        <Keysend client={client} nodeId={node.id} name={node.name} />
        <OpenChannel client={client} nodeId={node.id} name={node.name} />
        {node.state !== 'up' || isCluster.value ? (
          <ConnectPeer client={client} nodeId={node.id} name={node.name} />
        ) : null}
      </div>
    </>
  );
}

/** Lets the user choose the node of the cluster that does an action. */
export function Actor(props: {
  readonly names: readonly string[];
  readonly chosen: string;
  readonly onChoose: (name: string) => void;
}) {
  const { names, chosen, onChoose } = props;
  return (
    <label class="actor">
      From{' '}
      <select value={chosen} onChange={({ currentTarget }) => onChoose(currentTarget.value)}>
        {names.map((name) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}

function ChannelPanel({ channel, mesh }: { readonly channel: MeshChannel; readonly mesh: Mesh }) {
  const { a, b, balance, capacityMsat, channelId, key, state, look } = channel;
  const ends = [a, b].map((id) => mesh.nodes.get(id)).filter((node) => node !== undefined);
  const [nameA = '', nameB = ''] = ends.map(({ name }) => name);
  const chosen = useSignal<string | undefined>(undefined);
  const ups = ends.filter((end) => end.state === 'up');
  const owner = isCluster.value
    ? (ups.find((end) => end.name === chosen.value) ?? ups[0])
    : ends.find(({ isOwn }) => isOwn);
  const ownerName = isCluster.value ? owner?.name : undefined;
  const peer = ends.find((end) => end !== owner);
  const peerName = peer?.name ?? '';
  const isInCluster = isCluster.value && !ends.some(({ isExternal }) => isExternal);
  const all = coloursOf(mesh);
  const colours = [all.get(a), all.get(b)];
  return (
    <>
      <header>
        <h2>
          {nameA} – {nameB}
        </h2>
        {channelId === undefined ? (
          <Badge tone="idle">announced</Badge>
        ) : look === 'offline' || look === 'cut' ? (
          <Badge tone="warn">{words(look)}</Badge>
        ) : (
          <ChannelState state={state} />
        )}
      </header>
      {balance !== undefined && (
        <>
          <BalanceBar localMsat={balance.aMsat} remoteMsat={balance.bMsat} label="Balances" colours={colours} />
          <p class="ends">
            <span style={{ color: colours[0] }}>
              {nameA} <Sat msat={balance.aMsat} />
            </span>
            <span style={{ color: colours[1] }}>
              {nameB} <Sat msat={balance.bMsat} />
            </span>
          </p>
        </>
      )}
      {balance === undefined && (
        <p class="muted">
          {state === 'closing'
            ? 'The balances are being resolved on chain.'
            : "Only the channel's two nodes know its balances."}
        </p>
      )}
      <Facts pairs={{ Channel: key, Capacity: capacityMsat > 0n ? <Sat msat={capacityMsat} /> : undefined }} />
      {channel.policies?.map(
        (policy, side) =>
          policy && (
            <Facts
              key={side}
              pairs={{
                [`Fee of ${ends[side]?.name}`]: (
                  <>
                    <Sat msat={BigInt(policy.feeBaseMsat)} /> + {policy.feeProportionalMillionths} ppm
                  </>
                ),
                'Inbound fee': policy.inboundFeeBaseMsat && (
                  <>
                    <Sat msat={BigInt(policy.inboundFeeBaseMsat)} />, {policy.inboundFeeProportionalMillionths} ppm
                  </>
                ),
              }}
            />
          ),
      )}
      {isCluster.value && owner !== undefined && (
        <Actor names={ups.map(({ name }) => name)} chosen={owner.name} onChoose={(name) => (chosen.value = name)} />
      )}
      {channelId !== undefined && owner !== undefined && (
        <div class="buttons">
          <a
            class="button"
            href={formatRoute({ view: 'channel', id: channelId, ...(ownerName !== undefined && { node: ownerName }) })}
          >
            Look inside
          </a>
          {state === 'normal' && (
            <CloseChannel client={nodeClient(ownerName)} channelId={channelId} peerName={peerName} actor={ownerName} />
          )}
          {state !== 'closing' && state !== 'closed' && (
            <ForceClose client={nodeClient(ownerName)} channelId={channelId} peerName={peerName} actor={ownerName} />
          )}
          {look === 'offline' && ups.length === 2 && peer !== undefined && (
            <ConnectPeer client={nodeClient(ownerName)} nodeId={peer.id} name={peerName} />
          )}
          {isInCluster && <LinkControl a={nameA} b={nameB} />}
          {isInCluster && look === 'open' && <RemoveChannels a={nameA} b={nameB} />}
          {isInCluster && look === 'open' && <StartCheat channelId={channelId} ends={[nameA, nameB]} />}
        </div>
      )}
      {isInCluster && <LinkShapeControl key={key} a={nameA} b={nameB} />}
    </>
  );
}
