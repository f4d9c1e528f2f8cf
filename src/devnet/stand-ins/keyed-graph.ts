/**
 * The graph of a file, with a key for each node. Nobody has the secret keys of the real nodes, and an onion cannot be
 * peeled without them. Each node therefore gets a key from the seed, and with it a new id.
 */
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { formatScid, scidFromParts } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { once } from '../../../protocols/once.ts';
import { sumOf, type Msat, type NodeId } from '../../../protocols/units.ts';
import { ApiError } from '../../api/api-error.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { abridged } from '../../common/input/error-size.ts';
import { InputError } from '../../common/input/errors.ts';
import { encodeGivenGraph } from '../../lightning/gossip/given-graph.ts';
import { ChannelGraph } from '../../lightning/routing/graph/channel-graph.ts';
import { directionOf, type Direction, type EdgePolicy } from '../../lightning/routing/graph/channel.ts';
import { POLICY_KNOWN } from '../../lightning/routing/graph/graph-arrays.ts';
import { msatOf } from '../../lightning/routing/msat.ts';
import { readScid, type ChannelEntry } from './files/entries.ts';

const MAX_CHANNELS = 1_000_000;
const atHeight = (blockHeight: number): bigint => scidFromParts({ blockHeight, transactionIndex: 0, outputIndex: 0 });
/** The mesh's own chain gives out ids below this one, so such an id of the file is moved up by `SHIFT`. */
const [LOW_IDS, SHIFT] = [atHeight(100_000), atHeight(8_000_000)];
const shifted = (shortChannelId: bigint): bigint =>
  shortChannelId < LOW_IDS ? shortChannelId + SHIFT : shortChannelId;

const utf8 = new TextEncoder();

/** Nodes are numbers here, and so are edges: the edge `e` leads from `source(e)` to `source(e ^ 1)`. */
export class KeyedGraph {
  readonly seed: string;
  readonly graph = new ChannelGraph();
  /** Returns the value of `LightningOptions.givenGraph` for the user's nodes. */
  readonly image = once(() => encodeGivenGraph(this.graph.columns(), (node) => this.name(node)));
  /** Returns the nodes that have an enabled channel, from the largest capacity down. */
  readonly largestNodes = once((): readonly number[] => {
    const sizes = this.#fileIds.map((id, node) => ({ id, node, size: Number(this.enabledCapacityMsat(node)) }));
    const sorted = sizes.filter(({ size }) => size > 0).toSorted((a, b) => b.size - a.size || (a.id < b.id ? -1 : 1));
    return sorted.map(({ node }) => node);
  });
  /** Saved state refers to nodes and channels by their places, so it fits only a graph with the same fingerprint. */
  readonly fingerprint = once(() => {
    const { ends, shortChannelId, capacity } = this.graph.columns();
    return hexOf(sha256(utf8.encode([this.#fileIds, ends, shortChannelId, capacity].join(' '))));
  });
  readonly #fileIds: NodeId[] = [];
  readonly #byFileId = new Map<NodeId, number>();
  readonly #aliases = new Map<NodeId, string>();

  constructor(seed: string) {
    this.seed = seed;
  }

  /** Throws `InputError`. */
  addChannel({ shortChannelId: given, ends, capacityMsat, policies }: ChannelEntry): void {
    const refuse = (what: string): never => {
      throw new InputError('invalid_value', `channel ${formatScid(given)} ${what}`);
    };
    const [graph, shortChannelId, a, b] = [this.graph, shifted(given), this.#idOf(ends[0]), this.#idOf(ends[1])];
    if (a === b) refuse('has the same node at both ends');
    const [nodeId1, nodeId2] = a < b ? [a, b] : [b, a];
    if (!graph.addChannel({ shortChannelId, nodeId1, nodeId2, capacityMsat, usable: true })) {
      const known = graph.channel(shortChannelId);
      const isOtherHalf = policies.length === 1 && graph.policy(shortChannelId, directionOf(a, b)) === undefined;
      if (!isOtherHalf || known?.nodeId1 !== nodeId1 || known.nodeId2 !== nodeId2) refuse('is listed twice');
    }
    if (graph.channelCount > MAX_CHANNELS) refuse(`is beyond the limit of ${MAX_CHANNELS} channels`);
    for (const [end, from, to] of [[0, a, b] as const, [1, b, a] as const]) {
      const [node, policy] = [graph.nodeIndex(from) as number, policies[end]];
      this.#byFileId.set((this.#fileIds[node] ??= ends[end]), node);
      if (policy !== undefined) graph.applyUpdate(shortChannelId, directionOf(from, to), policy);
    }
  }

  /** An alias has at most 32 bytes (BOLT 7, "The `node_announcement` Message"). */
  addAlias(fileId: NodeId, alias: string): undefined {
    if (this.#aliases.size > 2 * MAX_CHANNELS) throw new InputError('invalid_value', 'the graph has too many nodes');
    const { read } = utf8.encodeInto(alias, new Uint8Array(32));
    if (read > 0) this.#aliases.set(fileId, structuredClone(alias.slice(0, read))); // A slice would keep the whole text.
  }

  #idOf(fileId: NodeId): NodeId {
    const node = this.#byFileId.get(fileId);
    return node === undefined ? hexOf(secp256k1.publicKey(this.secretKey(fileId))) : this.graph.nodeId(node);
  }

  fileId(node: number): NodeId {
    return this.#fileIds[node] ?? '';
  }

  /** Takes a node, or its id in the file. */
  secretKey(node: number | NodeId): Uint8Array {
    return sha256(utf8.encode(`${this.seed} key ${typeof node === 'number' ? this.fileId(node) : node}`));
  }

  alias(node: number): string | undefined {
    return this.#aliases.get(this.fileId(node));
  }

  /** The user's nodes see this as the alias, so that people recognize a node although its id is new. */
  name(node: number): string {
    return this.alias(node) ?? `node-${this.fileId(node).slice(0, 10)}`;
  }

  source(edge: number): number {
    return this.graph.arrays().ends[edge] as number;
  }

  shortChannelId(edge: number): bigint {
    return this.graph.arrays().shortChannelId[edge >> 1] as bigint;
  }

  policy(edge: number): EdgePolicy | undefined {
    return this.graph.policy(this.shortChannelId(edge), (edge & 1) as Direction);
  }

  capacityMsat(edge: number): Msat {
    return msatOf(this.graph.arrays().capacity[edge >> 1] as number);
  }

  edgesFrom(node: number): number[] {
    const { firstInto, nextInto } = this.graph.arrays();
    const edges: number[] = [];
    for (let edge = firstInto[node] as number; edge !== -1; edge = nextInto[edge] as number) edges.push(edge ^ 1);
    return edges;
  }

  /** Returns the edges over which a node forwards, by its policies. */
  enabledEdgesFrom(node: number): number[] {
    return this.edgesFrom(node).filter((edge) => this.graph.arrays().policyFlags[edge] === POLICY_KNOWN);
  }

  enabledCapacityMsat(node: number): Msat {
    return sumOf(this.enabledEdgesFrom(node).map((edge) => this.capacityMsat(edge)));
  }

  /** Returns the edge that leaves a node over a channel, if the channel is the node's. */
  edgeFrom(node: number, shortChannelId: bigint): number | undefined {
    const c = this.graph.channelIndex(shortChannelId);
    return c === undefined ? undefined : [2 * c, 2 * c + 1].find((edge) => this.source(edge) === node);
  }

  /** Returns the nodes with this alias, or else those of which one id begins with these eight or more digits. */
  nodesNamed(word: string): number[] {
    const [nodes, digits] = [[...this.#fileIds.keys()], /^(?:hub-|node-)?([0-9a-f]{8,})$/.exec(word)?.[1]];
    const named = nodes.filter((node) => this.alias(node)?.toLowerCase() === word);
    if (named.length > 0 || digits === undefined) return named;
    return nodes.filter((node) => this.fileId(node).startsWith(digits) || this.graph.nodeId(node).startsWith(digits));
  }

  /** Finds a node by its id in the file or in the mesh, or as `nodesNamed` does. Throws `ApiError`. */
  findNode(ref: string): number {
    const word = pastedWord(String(ref)).toLowerCase();
    const found = this.#byFileId.get(word) ?? this.graph.nodeIndex(word);
    const named = found === undefined ? this.nodesNamed(word) : [found];
    if (named.length === 1) return named[0] as number;
    const ids = named.slice(0, 5).map((node) => this.fileId(node));
    if (named.length > 1) throw new ApiError('invalid', 'node_ambiguous', `${word} is ambiguous: ${ids.join(', ')}`);
    const hint = this.#aliases.size === 0 ? 'this graph has no aliases: give a node id' : 'give a node id or an alias';
    throw new ApiError('notFound', 'node_unknown', `the graph has no node ${abridged(word, 80)}`, { hint });
  }

  /** Finds a channel by its id in the file or in the mesh, and returns its first edge. Throws `ApiError`. */
  findChannel(ref: string | bigint): number {
    const word = pastedWord(String(ref));
    const id = readScid(word);
    const c = id === undefined ? undefined : this.graph.channelIndex(shifted(id));
    if (c !== undefined) return 2 * c;
    throw new ApiError('notFound', 'channel_unknown', `the graph has no channel ${abridged(word, 80)}`, {
      hint: `give a short channel id of the graph, such as ${formatScid(this.shortChannelId(0))}`,
    });
  }
}
