import { decodeAddresses } from '../../../protocols/gossip/addresses.ts';
import { toHostPort } from '../../../protocols/gossip/node-address.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { knownNode } from '../gossip/known-node.ts';
import type { GossipStore } from '../gossip/store.ts';
import type { ChannelGraph } from '../routing/graph/channel-graph.ts';
import type { Candidate, PeerSources } from './peer-sources.ts';

export interface CandidatesOptions {
  readonly sources: PeerSources;
  readonly graph: Pick<ChannelGraph, 'nodeIds' | 'channelsOf' | 'channelCount'>;
  readonly store: Pick<GossipStore, 'nodeAnnouncement'>;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
}

/** A seed sends 25 records unless it is asked for another number (BOLT 10, "Query Semantics"). */
const MAX_OF_SEED = 25;
/** Each choice from the graph looks at this many of its nodes, and at this many addresses of each. */
const GRAPH_SAMPLE = 100;
const MAX_ADDRESSES = 4;
const MAX_RESTING = 1_000;

/** The address is part of the key, so that a false address does not keep the node from the true one. */
const keyOf = ({ nodeId, address }: Candidate): string => `${nodeId}@${toHostPort(address)}`;

/**
 * Chooses whom to dial next. Each seed, the built-in list and the graph take turns, so that a dishonest one cannot
 * crowd out the others.
 */
export class Candidates {
  readonly #options: CandidatesOptions;
  readonly #answers = new Map<string, readonly Candidate[]>();
  /** The time before which a candidate is not dialled again. */
  readonly #restsUntilMs = new BoundedMap<string, number>(MAX_RESTING);
  #turn = 0;

  constructor(options: CandidatesOptions) {
    this.#options = options;
  }

  seedAnswered(seed: string, candidates: readonly Candidate[]): void {
    this.#answers.set(seed, candidates.slice(0, MAX_OF_SEED));
  }

  rest(candidate: Candidate, durationMs: number): void {
    this.#restsUntilMs.set(keyOf(candidate), this.#options.clock.now() + durationMs);
  }

  endRests(): void {
    this.#restsUntilMs.clear();
  }

  /** Returns a candidate that fits, from the next source that has one. Those that were never tried come first. */
  next(fits: (candidate: Candidate) => boolean): Candidate | undefined {
    const { sources, clock } = this.#options;
    const lists = [
      ...sources.seeds.map((seed) => () => this.#rotated(this.#answers.get(seed) ?? [])),
      () => this.#rotated(sources.builtIn),
      () => this.#ofGraph(),
    ];
    const dueMs = (candidate: Candidate): number => this.#restsUntilMs.get(keyOf(candidate)) ?? 0;
    for (let left = lists.length; left > 0; left--) {
      const found = lists[this.#turn++ % lists.length]?.()
        .filter((candidate) => dueMs(candidate) <= clock.now())
        .sort((a, b) => dueMs(a) - dueMs(b))
        .find(fits);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /**
   * Returns a sample of the graph. Nodes with many channels come first, since they are the likeliest to be online.
   * Hostnames are left out, so that a stranger cannot make the node look up a name of its choice.
   */
  #ofGraph(): Candidate[] {
    const { graph, store } = this.#options;
    return this.#rotated([...graph.nodeIds()])
      .slice(0, GRAPH_SAMPLE)
      .map((nodeId) => ({ nodeId, numChannels: graph.channelsOf(nodeId).length }))
      .sort((a, b) => b.numChannels - a.numChannels)
      .flatMap(({ nodeId }) => {
        const announcement = knownNode(store, nodeId)?.message;
        return (announcement === undefined ? [] : decodeAddresses(announcement.addresses).addresses)
          .filter(({ type }) => type !== 'dns')
          .slice(0, MAX_ADDRESSES)
          .map((address) => ({ nodeId, address }));
      });
  }

  /** Returns the list from a random place on, so that not all nodes dial the same entry. */
  #rotated<T>(list: readonly T[]): T[] {
    if (list.length === 0) return [];
    const start = this.#options.randomBytes(4).reduce((sum, byte) => 256 * sum + byte, 0) % list.length;
    return [...list.slice(start), ...list.slice(0, start)];
  }
}
