/**
 * The graph of a file, with a key for each node. Nobody has the secret keys of the real nodes, and an onion cannot be
 * peeled without them. Each node therefore gets a key from the seed, and with it a new id.
 */
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { decodeAlias } from '../../../protocols/gossip/node-announcement.ts';
import { formatScid, scidFromParts } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import { ApiError } from '../../api/api-error.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { abridged } from '../../common/input/error-size.ts';
import { decodeGivenGraph, encodeGivenGraph } from '../../lightning/gossip/given-graph.ts';
import { ALIAS_BYTES } from '../../lightning/gossip/graph-image.ts';
import { ChannelGraph } from '../../lightning/routing/graph/channel-graph.ts';
import type { Direction, EdgePolicy } from '../../lightning/routing/graph/channel.ts';
import { POLICY_KNOWN, type GraphColumns } from '../../lightning/routing/graph/graph-arrays.ts';
import { msatOf } from '../../lightning/routing/msat.ts';
import { readScid } from './files/entries.ts';
import type { GraphFile } from './files/graph-file.ts';

const atHeight = (blockHeight: number): bigint => scidFromParts({ blockHeight, transactionIndex: 0, outputIndex: 0 });
/** The mesh's own chain gives out ids below this one, so such an id of the file is moved up by `SHIFT`. */
const [LOW_IDS, SHIFT] = [atHeight(100_000), atHeight(8_000_000)];
const shifted = (shortChannelId: bigint): bigint =>
  shortChannelId < LOW_IDS ? shortChannelId + SHIFT : shortChannelId;

const ID_BYTES = 33;
const utf8 = new TextEncoder();

export const standInKey = (seed: string, fileId: NodeId): Uint8Array => sha256(utf8.encode(`${seed} key ${fileId}`));

/** Nodes are numbers here, and so are edges: the edge `e` leads from `source(e)` to `source(e ^ 1)`. */
export class KeyedGraph {
  readonly seed: string;
  /** The value of `LightningOptions.givenGraph` for the user's nodes. */
  readonly image: Uint8Array;
  readonly graph = new ChannelGraph();
  readonly #fileIds: readonly NodeId[];
  readonly #byFileId: ReadonlyMap<NodeId, number>;
  readonly #aliases: Uint8Array;

  /** Changes the file's arrays, so the file is of no further use. */
  constructor(file: GraphFile, seed: string) {
    this.seed = seed;
    const columns = file.graph.columns();
    const digits = hexOf(columns.nodeId);
    this.#fileIds = Array.from(columns.nodeUsable, (_, node) => digits.slice(66 * node, 66 * (node + 1)));
    this.#byFileId = new Map(this.#fileIds.map((id, node) => [id, node]));
    const aliases = new Map<number, Uint8Array>();
    for (const [node, id] of this.#fileIds.entries()) {
      columns.nodeId.set(secp256k1.publicKey(standInKey(seed, id)), ID_BYTES * node);
      const [alias, bytes] = [file.aliases.get(id), new Uint8Array(ALIAS_BYTES)];
      if (alias !== undefined && utf8.encodeInto(alias, bytes).written > 0) aliases.set(node, bytes);
    }
    for (const [c, shortChannelId] of columns.shortChannelId.entries()) {
      columns.shortChannelId[c] = shifted(shortChannelId);
      orderEnds(columns, c);
    }
    this.image = encodeGivenGraph(columns, aliases);
    const image = decodeGivenGraph(this.image);
    this.graph.restore(image);
    this.#aliases = image.nodeAlias;
  }

  fileId(node: number): NodeId {
    return this.#fileIds[node] ?? '';
  }

  secretKey(node: number): Uint8Array {
    return standInKey(this.seed, this.fileId(node));
  }

  alias(node: number): string | undefined {
    return decodeAlias(this.#aliases.subarray(ALIAS_BYTES * node, ALIAS_BYTES * (node + 1))) || undefined;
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

  /** Returns the edge that leaves a node over a channel, if the channel is the node's. */
  edgeFrom(node: number, shortChannelId: bigint): number | undefined {
    const c = this.graph.channelIndex(shortChannelId);
    return c === undefined ? undefined : [2 * c, 2 * c + 1].find((edge) => this.source(edge) === node);
  }

  /** Finds a node by its id in the file, its id in the mesh, or its alias. Throws `ApiError`. */
  findNode(ref: string): number {
    const word = pastedWord(String(ref));
    const found = this.#byFileId.get(word.toLowerCase()) ?? this.graph.nodeIndex(word.toLowerCase());
    if (found !== undefined) return found;
    const named = [...this.#fileIds.keys()].filter((node) => this.alias(node)?.toLowerCase() === word.toLowerCase());
    if (named.length === 1) return named[0] as number;
    const ids = named.slice(0, 5).map((node) => this.fileId(node));
    throw named.length === 0
      ? new ApiError('notFound', 'node_unknown', `no node with a channel in the graph is ${abridged(word, 80)}`, {
          hint: 'give the full id of a node in the graph, or its alias',
        })
      : new ApiError('invalid', 'node_ambiguous', `${named.length} nodes of the graph have the alias ${word}`, {
          hint: `give an id, such as ${ids.join(', ')}`,
        });
  }

  /** Finds a channel by its id in the file or in the mesh, and returns its first edge. Throws `ApiError`. */
  findChannel(ref: string | bigint): number {
    const word = pastedWord(String(ref));
    const id = /^[0-9]{1,20}$/.test(word) ? BigInt(word) : readScid(word);
    const c = id === undefined ? undefined : this.graph.channelIndex(shifted(id));
    if (c !== undefined) return 2 * c;
    throw new ApiError('notFound', 'channel_unknown', `the graph has no channel ${abridged(word, 80)}`, {
      hint: `give a short channel id of the graph, such as ${formatScid(this.shortChannelId(0))}`,
    });
  }
}

/** BOLT 7, "The `channel_announcement` Message": the lesser node id comes first. New ids change that for half of all. */
function orderEnds(columns: GraphColumns, c: number): void {
  const { ends, nodeId } = columns;
  const [first, second] = [ID_BYTES * (ends[2 * c] as number), ID_BYTES * (ends[2 * c + 1] as number)];
  let at = 0;
  while (nodeId[first + at] === nodeId[second + at] && at < ID_BYTES - 1) at += 1;
  if ((nodeId[first + at] as number) < (nodeId[second + at] as number)) return;
  for (const name of OF_EDGES) columns[name].subarray(2 * c, 2 * c + 2).reverse();
}

const OF_EDGES = [
  'ends',
  'policyFlags',
  'timestamp',
  'cltvExpiryDelta',
  'htlcMinimum',
  'htlcMaximum',
  'feeBase',
  'feePpm',
  'inboundBase',
  'inboundPpm',
] as const;
