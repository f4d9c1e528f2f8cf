import { ApiError } from '../api/api-error.ts';
import type { ControlledNode } from './control/controlled-node.ts';
import { patienceMs, waitUntil } from './wait.ts';

/**
 * Resolves once all open channels between running nodes are online, but for those whose link is cut. A node that came up
 * before its peer would dial again only after a pause, and one from a file knows no addresses.
 */
export async function reconnect(
  { nodes }: { readonly nodes: readonly ControlledNode[] },
  isCut: (a: string, b: string) => boolean = () => false,
): Promise<void> {
  await waitUntil('the nodes have met their peers', patienceMs(nodes), async () => {
    const running = nodes.filter(({ state }) => state === 'up');
    let missing: string | undefined;
    for (const node of running) {
      for (const { nodeId, connection } of (await node.client.channels({ state: 'normal' })).channels) {
        const peer = running.find(({ id }) => id === nodeId);
        if (peer === undefined || connection === 'online' || isCut(node.name, peer.name)) continue;
        missing = `${node.name} is ${connection} with ${peer.name}`;
        if (connection !== 'offline') continue;
        await node.client
          .connect({ nodeId, address: peer.addressFor?.(node) ?? peer.address })
          .catch((error: unknown) => {
            // Of two connections that cross, one is refused.
            if (!(error instanceof ApiError)) throw error;
            missing = `${node.name} does not reach ${peer.name}: ${error.message}`;
          });
      }
    }
    return missing;
  });
}
