/** Finds the nodes and channels that a person means by an alias or by first digits. */
import { onlyCandidate } from '../../../../api/answers/refs/candidates.ts';
import { ApiError } from '../../../../api/errors.ts';
import { parseChannelRef } from '../../../../api/fields.ts';
import type { Channel, Driver } from '../driver.ts';

const NODE_ID = /^0[23][0-9a-f]{64}$/;
const FIRST_DIGITS = /^0[23][0-9a-f]{2,}$/;

export class Names {
  readonly #driver: Pick<Driver, 'graph' | 'peers' | 'channels'>;
  readonly #aliases = new Map<string, string>();

  constructor(driver: Pick<Driver, 'graph' | 'peers' | 'channels'>) {
    this.#driver = driver;
  }

  /** Returns the aliases that gossip has told. The graph is read only if one of these nodes has none yet. */
  async aliases(nodeIds: readonly string[]): Promise<ReadonlyMap<string, string>> {
    if (!nodeIds.every((nodeId) => this.#aliases.has(nodeId))) await this.#readGraph();
    return this.#aliases;
  }

  /** Throws `ApiError` if no node or more than one has this name. */
  async node(ref: string): Promise<string> {
    const word = ref.trim().toLowerCase();
    if (NODE_ID.test(word)) return word;
    const known = new Set([...(await this.#readGraph()), ...(await this.#driver.peers()).map(({ nodeId }) => nodeId)]);
    const called = [...known].filter((nodeId) => this.#isCalled(nodeId, word));
    const candidates = called.map((id) => ({ id, label: this.#aliases.get(id), value: id }));
    const found = onlyCandidate('node', ref, candidates);
    if (found !== undefined) return found;
    throw new ApiError('notFound', 'node_unknown', `no node that this one knows is called ${ref}`, {
      hint: 'see `runnel peers` and `runnel graph`, or give the full node id',
    });
  }

  /** A channel's own names come before its peer's. Throws `ApiError` if no channel or more than one has this name. */
  async channel(ref: string): Promise<Channel> {
    const word = ref.trim().toLowerCase();
    const channels = await this.#driver.channels();
    await this.aliases(channels.map(({ nodeId }) => nodeId));
    const named = channels.filter((channel) => isNamed(channel, word));
    const meant = named.length > 0 ? named : channels.filter(({ nodeId }) => this.#isCalled(nodeId, word));
    const candidates = meant.map((value) => ({ id: value.channelId, label: value.shortChannelId, value }));
    const found = onlyCandidate('channel', ref, candidates);
    if (found !== undefined) return found;
    throw new ApiError('notFound', 'channel_not_found', `no channel is called ${ref}`, {
      hint: 'see `runnel channels`',
    });
  }

  #isCalled(nodeId: string, word: string): boolean {
    return FIRST_DIGITS.test(word) ? nodeId.startsWith(word) : this.#aliases.get(nodeId)?.toLowerCase() === word;
  }

  async #readGraph(): Promise<string[]> {
    const { nodes } = await this.#driver.graph();
    for (const { nodeId, alias } of nodes) if (alias !== undefined) this.#aliases.set(nodeId, alias);
    return nodes.map(({ nodeId }) => nodeId);
  }
}

function isNamed({ channelId, shortChannelId, fundingOutpoint }: Channel, word: string): boolean {
  const ref = parseChannelRef(word);
  if (ref?.kind === 'shortChannelId') return shortChannelId === ref.shortChannelId;
  return ref?.kind === 'channelId' ? channelId.startsWith(ref.prefix) : fundingOutpoint === word;
}
