/** Looks up the aliases of a route's hops and of channel peers, for which the API's responses have only ids. */
import type { Client } from '../sdk/client/client.ts';
import type { MethodCommand } from './command.ts';
import type { Aliases } from './render/names.ts';

const TIMEOUT_MS = 2_000;

/**
 * Never rejects. Funds may already have been sent, so the result must be printed even if the token may not read the
 * graph, the node stops responding, or the user presses Ctrl-C.
 */
export async function lookUpAliases(
  client: Client,
  { nodeIds, peerName }: MethodCommand,
  output: unknown,
): Promise<Aliases | undefined> {
  if (nodeIds === undefined && peerName === undefined) return undefined;
  const aliases = new Map<string, string | undefined>();
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  const timer = setTimeout(abort, TIMEOUT_MS);
  process.once('SIGINT', abort);
  try {
    if (peerName !== undefined) {
      const { channels } = await client.channels({}, controller.signal);
      for (const { channelId, nodeId, alias } of channels) aliases.set(channelId, peerName(nodeId, alias));
    }
    for (const nodeId of nodeIds?.(output) ?? []) {
      // A response includes the node's neighbours, and so usually the next hop.
      if (aliases.has(nodeId)) continue;
      const { nodes } = await client.graph({ nodeId }, controller.signal);
      for (const node of nodes) aliases.set(node.nodeId, node.alias);
    }
  } catch {
    // The remaining nodes are shown by their ids.
  } finally {
    clearTimeout(timer);
    process.off('SIGINT', abort);
  }
  return aliases;
}
