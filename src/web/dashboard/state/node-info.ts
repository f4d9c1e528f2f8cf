/** Keeps the facts about the shown node that the frame around the views needs. */
import { computed, effect, signal } from '@preact/signals';
import { isWithoutNode } from '../../../api/without-node.ts';
import { generation, onEvent } from '../api/events.ts';
import { Loader } from '../api/loader.ts';
import { numChannels } from '../api/pace.ts';
import { nodeClient, served } from '../api/server.ts';
import type { Output } from '../api/types.ts';

export const nodeInfo = signal<Output<'getinfo'> | undefined>(undefined);

/** Role and lag of the daemon, while it runs no node. */
export const notLeading = computed(() => {
  const info = nodeInfo.value;
  return info !== undefined && isWithoutNode(info) ? info.failover : undefined;
});

/** No event tells of a change of the lag or of the standbys. */
const FAILOVER_REFRESH_MS = 2_000;

/** Updates the facts about a single node. In a cluster the views do this themselves. Call this only once. */
export function followNodeInfo(): void {
  let loader: Loader<Output<'getinfo'>> | undefined;
  effect(() => {
    if (generation.value === 0 || served.value?.kind !== 'node') return;
    if (loader === undefined) loader = new Loader((abort) => nodeClient().call('getinfo', {}, abort));
    else loader.invalidate();
  });
  effect(() => {
    void generation.value;
    if (loader !== undefined) nodeInfo.value = loader.data.value;
  });
  effect(() => {
    const { numActiveChannels = 0, numInactiveChannels = 0, numPendingChannels = 0 } = nodeInfo.value ?? {};
    numChannels.value = numActiveChannels + numInactiveChannels + numPendingChannels;
  });
  setInterval(() => {
    if ((nodeInfo.value?.failover ?? nodeInfo.value?.signer) !== undefined && !document.hidden) loader?.invalidate();
  }, FAILOVER_REFRESH_MS);
  onEvent(({ type }) => {
    if (type === 'block' || type === 'alarm' || type === 'peer') loader?.invalidate();
  });
}
