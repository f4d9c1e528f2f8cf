import { useMemo } from 'preact/hooks';
import type { Route } from '../../../../devnet/cluster/dashboard-route.ts';
import type { Loader } from '../../api/loader.ts';
import { clusterMesh, isCluster, nodeClient, viewedNode } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { useLoader } from '../../ui/use-loader.ts';
import { drawnRoute, hiddenHopsOf, type Attempt, type DrawnRoute } from './route.ts';

/** Names what the mesh shows of a payment. Attempt and layer count from 0 here, and from 1 in the address. */
export interface Choice {
  readonly paymentHash: string;
  /** The node's name in a cluster. */
  readonly payer: string | undefined;
  readonly attempt?: number | undefined;
  readonly layer?: number | undefined;
}

export function placeOf({ paymentHash, payer, attempt, layer }: Choice): Route {
  const query = {
    payment: paymentHash,
    ...(payer !== undefined && { payer }),
    ...(attempt !== undefined && { attempt: String(attempt + 1) }),
    ...(layer !== undefined && { hop: String(layer + 1) }),
  };
  return { view: 'mesh', query };
}

/** Loads the payment that an address names. An attempt or a hop that the payment lacks counts as not chosen. */
export function useChosenPayment(query: Route['query'] = {}): {
  readonly choice: Choice | undefined;
  readonly loader: Loader<Output<'payment'> | undefined>;
} {
  const paymentHash = query.payment?.trim().toLowerCase() || undefined;
  const payer = isCluster.value ? (query.payer ?? viewedNode.value) : undefined;
  const loader = useLoader(
    `payment ${payer} ${paymentHash}`,
    async (abort) =>
      paymentHash === undefined ? undefined : nodeClient(payer).call('payment', { paymentHash }, abort),
    (event, node) =>
      paymentHash !== undefined &&
      node === payer &&
      event.type === 'payment' &&
      event.paymentHash.startsWith(paymentHash),
  );
  const attempts = loader.data.value?.attempts ?? [];
  const attempt = attempts.length === 1 ? 0 : indexOf(query.attempt, attempts.length);
  const chosen = attempts[attempt ?? -1];
  const layer = chosen && indexOf(query.hop, chosen.route.hops.length + hiddenHopsOf(chosen));
  return { loader, choice: paymentHash === undefined ? undefined : { paymentHash, payer, attempt, layer } };
}

function indexOf(text: string | undefined, count: number): number | undefined {
  const number = Number(text);
  return Number.isInteger(number) && number >= 1 && number <= count ? number - 1 : undefined;
}

/** In a cluster, the payer is asked for the aliases of the nodes that the cluster does not run, such as stand-ins. */
export function useDrawnRoute(
  given: readonly Attempt[] | undefined,
  payerId: string | undefined,
  { payer, attempt, layer }: Partial<Choice> = {},
): DrawnRoute | undefined {
  const attempts = given ?? [];
  const isOutside = (id: string): boolean => clusterMesh.value?.nodes.every(({ nodeId }) => nodeId !== id) === true;
  const ids = attempts.flatMap(({ route }) => route.hops.map(({ nodeId }) => nodeId)).filter(isOutside);
  const load = async (abort: AbortSignal): Promise<DrawnRoute['aliases']> => {
    const known = new Map<string, string | undefined>();
    for (const nodeId of ids.toReversed()) {
      const near = known.has(nodeId) ? undefined : nodeClient(payer).call('graph', { nodeId }, abort);
      for (const node of (await near?.catch(() => undefined))?.nodes ?? []) known.set(node.nodeId, node.alias);
    }
    return known;
  };
  const aliases = useLoader(`aliases ${payer} ${ids.join()}`, load, () => false).data.value;
  return useMemo(
    () => (attempts.length > 0 && payerId ? { ...drawnRoute(attempts, payerId, attempt, layer), aliases } : undefined),
    [given, payerId, attempt, layer, aliases],
  );
}
