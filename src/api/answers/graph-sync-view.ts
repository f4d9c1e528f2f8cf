import type { SyncProgress } from '../../lightning/gossip/sync-progress.ts';
import type { GraphSync } from '../contract/sync.ts';

export interface GraphSyncParts {
  readonly gossip: { readonly progress: Pick<SyncProgress, 'progress'> };
}

/** Returns the field `graphSync`, or no field unless the graph is loading. */
export function graphSyncOf({ gossip }: GraphSyncParts): { graphSync?: GraphSync } {
  const { progress } = gossip.progress;
  if (progress === undefined) return {};
  const { numFetched, numWanted } = progress;
  if (numFetched === undefined || numWanted === undefined)
    return { graphSync: { text: 'asks its peers which channels there are' } };
  const percent = Math.min(99, Math.floor((100 * numFetched) / numWanted));
  return { graphSync: { text: `loads the graph: ${numFetched} of ${numWanted} channels (${percent}%)`, percent } };
}
