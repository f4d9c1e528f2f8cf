import { NodeControls } from '../../actions/cluster-actions.tsx';
import { nameOfNode } from '../../api/server.ts';
import type { ClusterTower } from '../../api/types.ts';
import { counted } from '../../lib/text.ts';
import { Badge } from '../../ui/badge.tsx';
import { Facts } from '../../ui/panel.tsx';
import { Breaches } from './breaches.tsx';

/** Only so many nodes are named, since a cluster may have a hundred. */
const MOST_NAMES = 8;

/** Shows the tower of a cluster within a panel: its process, what it watches, and whom it punishes. */
export function ClusterTowerFacts({ tower }: { readonly tower: ClusterTower }) {
  const { name, state, watches, breaches } = tower;
  const namesOf = (nodes: ClusterTower['watches']): string =>
    nodes.length > MOST_NAMES
      ? counted(nodes.length, 'node')
      : nodes
          .map(({ nodeId }) => nameOfNode(nodeId))
          .sort()
          .join(', ');
  const numEnds = watches.reduce((sum, { numChannels }) => sum + numChannels, 0);
  return (
    <div class="cluster-tower">
      <header>
        <h2>Tower {name}</h2>
        <Badge tone={state === 'up' ? 'good' : state === 'down' ? 'bad' : 'busy'}>{state}</Badge>
      </header>
      <Facts
        pairs={{
          Clients: namesOf(watches),
          'Channels, counted at each end': numEnds,
          Offline: state === 'up' ? namesOf(watches.filter(({ connected }) => !connected)) : undefined,
        }}
      />
      <Breaches breaches={breaches} />
      <div class="buttons">
        <NodeControls node={tower} />
      </div>
    </div>
  );
}
