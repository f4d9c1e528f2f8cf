import { computed } from '@preact/signals';
import { clusterMesh } from '../api/server.ts';

/** The time of the playground's nodes, which has nothing to do with the browser's. */
export const virtualNowMs = computed(() => clusterMesh.value?.nowMs);

/** Returns the time with which the nodes' times can be compared. */
export const nowMs = (): number => virtualNowMs.peek() ?? Date.now();
