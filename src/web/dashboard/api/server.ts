/** Says whether a node or a cluster serves this page, and which nodes the page can show. */
import { computed, signal } from '@preact/signals';
import { shortId } from '../lib/text.ts';
import { keepConnected, onMesh } from './events.ts';
import { routeNode, showByDefault } from './location.ts';
import { createNodeClient } from './node-client.ts';
import { send } from './request.ts';
import type { ClusterMesh, NodeClient } from './types.ts';

export interface Served {
  readonly kind: 'node' | 'tower' | 'cluster';
  readonly version: string;
  /** True if the cluster runs in the page's own worker. */
  readonly playground?: boolean;
}

export const served = signal<Served | undefined>(undefined);
export const isCluster = computed(() => served.value?.kind === 'cluster');
export const isPlayground = computed(() => served.value?.playground === true);
export const isTowerOnly = computed(() => served.value?.kind === 'tower');
/** A cluster's nodes and links, from the stream of events. Undefined for a single node. */
export const clusterMesh = signal<ClusterMesh | undefined>(undefined);

/** Returns the name of a cluster's node. For other nodes it returns a shortened id. */
export const nameOfNode = (nodeId: string): string =>
  clusterMesh.value?.nodes.find((node) => node.nodeId === nodeId)?.name ?? shortId(nodeId);

/** Returns the implementation of a cluster's node, unless that is Runnel. */
export const implementationOf = (name: string | undefined) =>
  clusterMesh.value?.nodes.find((node) => node.name === name)?.implementation;

export const isForeign = ({ name }: NodeClient): boolean => implementationOf(name) !== undefined;

let lastViewed: string | undefined;

/**
 * The node whose pages are shown: the one in the address, or in the last address that had one, or the first that is up.
 */
export const viewedNode = computed<string | undefined>(() => {
  const nodes = clusterMesh.value?.nodes ?? [];
  const firstUp = nodes.find(({ state }) => state === 'up') ?? nodes[0];
  lastViewed = routeNode.value ?? (nodes.some(({ name }) => name === lastViewed) ? lastViewed : firstUp?.name);
  return lastViewed;
});

const clients = new Map<string | undefined, NodeClient>();

export function nodeClient(name?: string): NodeClient {
  let client = clients.get(name);
  if (client === undefined) {
    client = createNodeClient(name);
    clients.set(name, client);
  }
  return client;
}

/** Returns the client for the node in the address. */
export const currentClient = (): NodeClient => nodeClient(routeNode.value);

/** Tells whether an event of `node` concerns the node in the address. */
export const isViewed = (node: string | undefined): boolean => node === routeNode.value;

const RETRY_MS = 2_000;

function keepMesh(mesh: ClusterMesh): void {
  clusterMesh.value = mesh;
}

export async function startServing(): Promise<void> {
  // The playground sends its mesh before its first answer.
  onMesh(keepMesh);
  try {
    served.value = (await send('GET', '/dashboard.json')) as Served;
  } catch {
    setTimeout(() => void startServing(), RETRY_MS);
    return;
  }
  if (!isCluster.value)
    return keepConnected({ stream: '/v1/events', probe: isTowerOnly.value ? '/v1/tower' : '/v1/info' });
  if (isPlayground.value) return;
  // A cluster's link opens the mesh.
  showByDefault({ view: 'mesh' });
  keepConnected({ stream: '/cluster/events', probe: '/cluster/mesh' });
}
