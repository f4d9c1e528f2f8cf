import type { Cluster } from '../cluster.ts';
import type { Dashboard } from '../dashboard.ts';
import { waitForChain } from '../funding.ts';
import { connectPeers } from '../open-channels.ts';
import { reconnect } from '../reconnect.ts';
import { untilFor } from '../wait.ts';
import { nodesOf, type SavedMesh } from './unpack.ts';

/** Takes a cluster that has started from a file to the state in which it was saved. */
export async function resume(saved: SavedMesh, cluster: Cluster, dashboard: Dashboard | undefined): Promise<void> {
  await waitForChain(cluster);
  await reconnect({ ...cluster, until: untilFor(cluster.nodes) });
  await connectPeers(cluster, nodesOf(saved));
  await dashboard?.topology?.adopt();
  await dashboard?.snapshots?.restoreParts(saved.image.parts);
}
