/** Looks up the aliases of a route's hops and of channel peers, for which the API's responses have only ids. */
import { ApiError } from '../api/errors.ts';
import type { Client, Output } from '../sdk/client/client.ts';
import type { MethodCommand } from './command.ts';
import type { Aliases } from './render/names.ts';

const TIMEOUT_MS = 2_000;
/** The prefixes of this many channel ids fit into one search. */
const MAX_SEARCHED = 200;

/** Returns these channels, if possible without making a hub list all of its channels. */
export async function channelsWithIds(
  client: Client,
  channelIds: readonly string[],
  signal?: AbortSignal,
): Promise<Output<'channels'>['channels']> {
  const ids = new Set(channelIds);
  if (ids.size === 0) return [];
  const search = [...ids].map((id) => id.slice(0, 16)).join();
  const { channels } = await client
    .channels(ids.size > MAX_SEARCHED ? {} : { search }, signal)
    .catch((error: unknown) => {
      // Older daemons, and the other implementations in a cluster, cannot search.
      if (error instanceof ApiError) return client.channels({}, signal);
      throw error;
    });
  return channels.filter(({ channelId }) => ids.has(channelId));
}

/**
 * Never rejects. Funds may already have been sent, so the result must be printed even if the token may not read the
 * graph, the node stops responding, or the user presses Ctrl-C.
 */
export async function lookUpAliases(
  client: Client,
  { nodeIds, channelIds, peerName }: MethodCommand,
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
      const channels = await channelsWithIds(client, channelIds?.(output) ?? [], controller.signal);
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
