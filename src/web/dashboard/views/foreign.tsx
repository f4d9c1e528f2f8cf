/** Says that a cluster's node runs another implementation, and so lacks what only Runnel can show. */
import { msatOf } from '../../../common/short-amounts.ts';
import { implementationTitles } from '../../../devnet/cluster/choices.ts';
import { formatRoute } from '../../../devnet/cluster/dashboard-route.ts';
import { CloseChannel, ForceClose } from '../actions/channel-actions.tsx';
import { route, routeNode } from '../api/location.ts';
import { currentClient, clusterMesh, implementationOf, isViewed } from '../api/server.ts';
import { nameOr } from '../lib/text.ts';
import { Sat } from '../ui/amount.tsx';
import { ChannelState } from '../ui/badge.tsx';
import { Facts, Panel } from '../ui/panel.tsx';
import { Loaded } from '../ui/states.tsx';
import { useLoader } from '../ui/use-loader.ts';

/** Shows nothing for a node of Runnel. */
export function ForeignNote({ name }: { readonly name: string | undefined }) {
  const implementation = implementationOf(name);
  if (implementation === undefined) return null;
  return (
    <p class="muted">
      {name} runs {implementationTitles[implementation]}, so it has no statecharts and no journal. Its own command line
      is <code>{name}-cli</code>.
    </p>
  );
}

/** Stands in for the pages about what Runnel alone does. */
export function NotOfForeign() {
  return (
    <>
      <h1>Only Runnel nodes have this page</h1>
      <ForeignNote name={routeNode.value} />
    </>
  );
}

/** Shows the little that another implementation tells of a channel, and leads to the peer if that is Runnel. */
export function ForeignChannel() {
  const client = currentClient();
  const id = route.value?.id ?? '';
  const loader = useLoader(
    `foreign channel ${id}`,
    (abort) => client.call('channels', {}, abort),
    (event, node) => isViewed(node) && event.type === 'channel',
  );
  return (
    <Loaded from={loader}>
      {({ channels }) => {
        const channel = channels.find(
          ({ channelId, shortChannelId }) => channelId.startsWith(id) || shortChannelId === id,
        );
        if (channel === undefined) return <h1>{client.name} lists no such channel</h1>;
        const { channelId, nodeId, alias, state, connection, stateValue, localMsat, remoteMsat } = channel;
        const peer = clusterMesh.value?.nodes.find((node) => node.nodeId === nodeId);
        const peerName = peer?.name ?? nameOr(alias, nodeId);
        return (
          <div class="stack">
            <div class="page-head">
              <h1>Channel with {peerName}</h1>
              <ChannelState state={state} connection={connection} />
              <div class="end buttons">
                {peer !== undefined && peer.implementation === undefined && (
                  <a class="button" href={formatRoute({ view: 'channel', node: peer.name, id: channelId })}>
                    Statechart at {peer.name}
                  </a>
                )}
                {state === 'normal' && <CloseChannel client={client} channelId={channelId} peerName={peerName} />}
                {state !== 'closing' && <ForceClose client={client} channelId={channelId} peerName={peerName} />}
              </div>
            </div>
            <ForeignNote name={client.name} />
            <Panel title="Reported by the node">
              <Facts
                pairs={{
                  Channel: channel.shortChannelId,
                  'Native state name': typeof stateValue === 'string' ? stateValue : undefined,
                  'Local balance': <Sat msat={msatOf(localMsat)} />,
                  'Remote balance': <Sat msat={msatOf(remoteMsat)} />,
                  HTLCs: channel.numHtlcs,
                }}
              />
            </Panel>
          </div>
        );
      }}
    </Loaded>
  );
}
