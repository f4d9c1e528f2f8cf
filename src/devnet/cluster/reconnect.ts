import { isOpen, takesUpdates } from '../../../machines/channel/lifecycle.ts';
import { ApiError } from '../../api/api-error.ts';
import type { ControlOptions } from './control/control.ts';

/**
 * Resolves once all open channels between running nodes are online, but for those whose link is cut. A node that came up
 * before its peer would dial again only after a pause, and one from a file knows no addresses. So the peers of channels
 * that open or shut down are dialled too.
 */
export async function reconnect({
  nodes,
  links,
  until,
}: Pick<ControlOptions, 'nodes' | 'links' | 'until'>): Promise<void> {
  await until('the nodes have met their peers', async () => {
    const running = nodes.filter(({ state }) => state === 'up');
    let missing: string | undefined;
    for (const node of running) {
      for (const { nodeId, state, connection } of (await node.client.channels()).channels) {
        // A channel in these states gets on only together with its peer.
        if (!isOpen(state) && !takesUpdates(state)) continue;
        const peer = running.find(({ id }) => id === nodeId);
        if (peer === undefined || connection === 'online' || links.isBroken(node.name, peer.name)) continue;
        if (state === 'normal') missing = `${node.name} is ${connection} with ${peer.name}`;
        if (connection !== 'offline') continue;
        await links.connect(node, peer).catch((error: unknown) => {
          // Of two connections that cross, one is refused.
          if (!(error instanceof ApiError)) throw error;
          if (state === 'normal') missing = `${node.name} does not reach ${peer.name}: ${error.message}`;
        });
      }
    }
    return missing;
  });
}
