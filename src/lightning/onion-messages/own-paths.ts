import { equalBytes } from '@noble/ciphers/utils.js';
import { concat } from 'uint8arrays/concat';
import { randomSecretKey } from '../../../protocols/crypto/secret-key.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import type { BlindedPath } from '../../../protocols/onion/blinded-path.ts';
import { blindPath } from '../../../protocols/onion/blinding.ts';
import { encodePadded, type RecipientData } from '../../../protocols/onion/recipient-data.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { NodeSigner } from '../../bitcoin/keys/signer-api.ts';
import type { RandomBytes } from '../../common/runtime/clock.ts';
import { neighbours } from './find-way.ts';
import { MAX_DUMMY_HOPS } from './limits.ts';
import type { Surroundings } from './surroundings.ts';
import { PURPOSE_KINDS, type Purpose } from './types.ts';

export interface LastingPathOptions {
  /** The most paths, each through another peer (default 1). */
  readonly count?: number;
  /** The nodes before this one, where the graph has them (default 1). The second hides who this node's peer is. */
  readonly hops?: 1 | 2;
  readonly dummyHops?: number;
}

/** A path id says this about its path. */
export interface PathMeaning {
  readonly purpose: Purpose;
  /** Whether the path keeps from its user which node it leads to. */
  readonly isHiding: boolean;
}

const MAC_LENGTH = 16;
/** These bits of a path id's first byte describe the path. The other bits name the purpose's kind. */
const HIDING = 0x80;
const BEGINS_HERE = 0x40;

/**
 * Makes blinded paths to this node, and knows them again (BOLT 4, "Route Blinding"). A path id holds its meaning and a
 * MAC, so nothing is stored, and a path outlives restarts and a restore from the seed.
 */
export class OwnPaths {
  readonly #around: Surroundings;
  readonly #signer: Pick<NodeSigner, 'authenticateMessagePath'>;
  readonly #randomBytes: RandomBytes;

  constructor(around: Surroundings, signer: Pick<NodeSigner, 'authenticateMessagePath'>, randomBytes: RandomBytes) {
    this.#around = around;
    this.#signer = signer;
    this.#randomBytes = randomBytes;
  }

  /** Makes the path through these nodes to this one. */
  through(nodes: readonly NodeId[], { purpose, isHiding }: PathMeaning, dummyHops: number): BlindedPath {
    const { self } = this.#around;
    const dummies = Array.from({ length: Math.min(dummyHops, MAX_DUMMY_HOPS) }, () => self);
    const ids = [...nodes, ...dummies, self].map(bytesOf);
    const flags = (isHiding ? HIDING : 0) | (nodes.length === 0 ? BEGINS_HERE : 0);
    const meaning = Uint8Array.of(PURPOSE_KINDS.indexOf(purpose.kind) | flags, ...purpose.data);
    const pathId = concat([meaning, this.#mac(meaning)]);
    const data = encodePadded([...ids.slice(1).map((nextNodeId): RecipientData => ({ nextNodeId })), { pathId }]);
    const hops = ids.map((nodeId, index) => ({ nodeId, data: data[index] ?? new Uint8Array() }));
    return blindPath(hops, randomSecretKey(this.#randomBytes));
  }

  /** Makes paths that are to work for long. There is at least one: it begins at this node if no peer can serve. */
  lasting(purpose: Purpose, { count = 1, hops = 1, dummyHops = 0 }: LastingPathOptions = {}): BlindedPath[] {
    const peers = this.#lastingPeers().slice(0, count);
    if (peers.length === 0) return [this.through([], { purpose, isHiding: false }, dummyHops)];
    return peers.map((peer) => {
      const before = hops === 2 ? this.#bestNeighbour(peer) : [];
      return this.through([...before, peer], { purpose, isHiding: true }, dummyHops);
    });
  }

  /** Returns undefined unless this node made the path id. */
  meaningOf(pathId: Uint8Array): (PathMeaning & { readonly beginsHere: boolean }) | undefined {
    const meaning = pathId.subarray(0, -MAC_LENGTH);
    const [first] = meaning;
    if (first === undefined || !equalBytes(this.#mac(meaning), pathId.subarray(-MAC_LENGTH))) return undefined;
    const kind = PURPOSE_KINDS[first & ~(HIDING | BEGINS_HERE)];
    const [isHiding, beginsHere] = [(first & HIDING) !== 0, (first & BEGINS_HERE) !== 0];
    return kind && { purpose: { kind, data: meaning.slice(1) }, isHiding, beginsHere };
  }

  #mac(meaning: Uint8Array): Uint8Array {
    return this.#signer.authenticateMessagePath(meaning).subarray(0, MAC_LENGTH);
  }

  /**
   * Returns the peers through which a path is likely to last, the best first. Only a channel keeps a connection up, and
   * senders find only nodes of the graph. A node that is not in the graph itself takes whatever peers it has.
   */
  #lastingPeers(): NodeId[] {
    const around = this.#around;
    const { graph, self, hasChannel } = around;
    const peers = this.#bestFirst(around.peers());
    const sound = peers.filter((peer) => hasChannel(peer) && graph.hasNode(peer));
    if (sound.length > 0 || graph.hasNode(self)) return sound;
    return [...peers.filter(hasChannel), ...peers.filter((peer) => !hasChannel(peer) && graph.hasNode(peer))];
  }

  #bestNeighbour(peer: NodeId): NodeId[] {
    const around = this.#around;
    const { graph, self } = around;
    const index = graph.nodeIndex(peer);
    const others = index === undefined ? [] : neighbours(graph, index, 0).map((node) => graph.nodeId(node));
    const usable = others.filter((node) => node !== self && around.takesMessages(node) === true);
    return this.#byChannels(usable).slice(0, 1);
  }

  /** Puts connected peers before those that are offline. */
  #bestFirst(peers: readonly NodeId[]): NodeId[] {
    const rank = (peer: NodeId): number => Number(!this.#around.isConnected(peer));
    return this.#byChannels(peers).sort((a, b) => rank(a) - rank(b));
  }

  /** A node with many channels is the most likely to stay, and says the least about who is behind it. */
  #byChannels(nodes: readonly NodeId[]): NodeId[] {
    const counted = [...new Set(nodes)].map((node) => ({ node, count: this.#around.graph.channelsOf(node).length }));
    return counted.sort((a, b) => b.count - a.count).map(({ node }) => node);
  }
}
