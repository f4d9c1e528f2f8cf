import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { decodeAlias } from '../../../../protocols/gossip/node-announcement.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { pastedId } from '../../../common/input/clean.ts';
import { memoized } from '../../../common/memoized.ts';
import type { ChannelManager } from '../../../lightning/channels/channel-manager.ts';
import type { LightningOptions } from '../../../lightning/options.ts';
import type { PeerManager } from '../../../lightning/peers/peer-manager.ts';
import type { ChannelGraph } from '../../../lightning/routing/graph/channel-graph.ts';
import { ApiError } from '../../errors.ts';
import { aliasBytesOf, aliasOf, peerOf, type ShownChannel } from '../channels/shown-channel.ts';
import type { NodeNames } from '../reads.ts';
import { onlyCandidate, type Candidate } from './candidates.ts';

/** The nodes that this node knows: itself, its peers, and all that have announced channels. */
export interface KnownNodes extends NodeNames {
  readonly nodeId: NodeId;
  readonly graph: Pick<ChannelGraph, 'nodeIds'>;
  readonly peers: Pick<PeerManager, 'list'>;
  /** The peers that the user connected to by their full id. */
  readonly chosenPeers: Pick<ReadonlySet<NodeId>, 'has'>;
  readonly channels: Pick<ChannelManager, 'all'>;
  readonly options?: Pick<LightningOptions, 'trustsAliases'>;
}

const NODE_ID_DIGITS = 66;
/** Every node id begins with 02 or 03. Such a word is never taken for an alias. */
const FIRST_DIGITS = /^0[23][0-9a-f]{2,}$/;

/**
 * Finds a node by its id, the first digits of the id, or its alias. A full id need not be known. Throws `ApiError` if
 * no node or more than one has this name.
 */
export function findNode(node: KnownNodes, ref: string): NodeId {
  // A kept alias may be years old, and must not decide where money goes.
  return findAmong({ gossip: node.gossip }, () => knownIds(node), ref);
}

/** Finds a node as `findNode` does, and also by the names under which these channels show their peers. */
export const findNodeOrPeerOf = (node: KnownNodes, channels: readonly ShownChannel[], ref: string): NodeId =>
  findAmong(node, () => new Set([...knownIds(node), ...channels.map(peerOf)]), ref);

function findAmong(names: NodeNames, ids: () => ReadonlySet<NodeId>, ref: string): NodeId {
  const word = ref.trim();
  const digits = word.toLowerCase();
  if (FIRST_DIGITS.test(digits) && digits.length >= NODE_ID_DIGITS) return checkedId(digits);
  const found = onlyCandidate('node', word, nodesCalled(names, ids(), word));
  if (found !== undefined) return found;
  const name = FIRST_DIGITS.test(digits) ? `has an id that begins with ${digits}` : `is called ${word}`;
  throw new ApiError('notFound', 'node_unknown', `no known node ${name}`, {
    hint: 'see `runnel peers` and `runnel graph`, or give the full node id',
  });
}

/**
 * Finds the node that is to receive money. Anyone may take any alias, and make a key whose id begins with given digits.
 * So these count only for nodes that the user has chosen by their full id before: he connected to them, or opened a
 * channel to them. Nobody else may have the same alias.
 */
export const findPayee = (node: KnownNodes, ref: string): NodeId =>
  findTrusted(node, ref, isChosen, 'nodes that you connected to or opened a channel to');

/**
 * Finds the node to connect to. Short names count only for peers and nodes with channels. Otherwise a connection by an
 * alias would make an unknown peer one of the nodes that `findPayee` finds.
 */
export const findPeer = (node: KnownNodes, ref: string): NodeId =>
  findTrusted(
    node,
    ref,
    ({ peers, channels }, nodeId) =>
      peers.list().some((peer) => peer.nodeId === nodeId) ||
      [...channels.all()].some(({ data }) => hexOf(data.remoteNodeId) === nodeId),
    'peers and nodes with channels',
  );

function findTrusted(
  node: KnownNodes,
  ref: string,
  isTrusted: (node: KnownNodes, nodeId: NodeId) => boolean,
  trusted: string,
): NodeId {
  const name = ref.trim();
  const found = findNode(node, name);
  if (found === name.toLowerCase() || node.options?.trustsAliases === true || isTrusted(node, found)) return found;
  const message = `expected a full node id, got ${name}, which any node could use as its alias or id prefix`;
  throw new ApiError('refused', 'node_id_needed', message, {
    details: { nodeId: found },
    hint: `if you mean ${found}, give that id; an alias or id prefix is accepted only for ${trusted}`,
  });
}

/** Returns the nodes among `ids` whose alias is `word`, or whose id begins with it. */
export function nodesCalled(node: NodeNames, ids: ReadonlySet<NodeId>, word: string): Candidate<NodeId>[] {
  const digits = word.toLowerCase();
  const isId = FIRST_DIGITS.test(digits);
  const wanted = comparableAlias(word);
  const isMeant = (nodeId: NodeId): boolean => {
    if (isId) return nodeId.startsWith(digits);
    const alias = aliasBytesOf(node, nodeId);
    return alias !== undefined && comparableOf(alias) === wanted;
  };
  return [...ids].filter(isMeant).map((nodeId) => ({ id: nodeId, label: aliasOf(node, nodeId), value: nodeId }));
}

/** A search compares the aliases of the whole graph. An empty alias matches nothing. */
const comparableOf = memoized((alias: Uint8Array): string | null => {
  const text = decodeAlias(alias);
  return text === '' ? null : comparableAlias(text);
});

export const knownIds = ({ nodeId, graph, peers, channels }: KnownNodes): ReadonlySet<NodeId> =>
  new Set([
    nodeId,
    ...peers.list().map((peer) => peer.nodeId),
    ...[...channels.all()].map(({ data }) => hexOf(data.remoteNodeId)),
    ...graph.nodeIds(),
  ]);

/** Aliases that look alike count as the same, so that nobody can pass for another by a capital letter or a space. */
export const comparableAlias = (alias: string): string => pastedId(alias.normalize('NFKC'));

const isChosen = ({ chosenPeers, channels }: KnownNodes, nodeId: NodeId): boolean =>
  chosenPeers.has(nodeId) ||
  [...channels.all()].some(({ data }) => data.isOpener && hexOf(data.remoteNodeId) === nodeId);

/** An id may begin as it should and still be no node's. Then a digit is wrong or missing, not the other node. */
function checkedId(digits: string): NodeId {
  if (digits.length === NODE_ID_DIGITS && secp256k1.isPublicKey(bytesOf(digits))) return digits;
  const why =
    digits.length === NODE_ID_DIGITS
      ? 'it is not a public key'
      : `it has ${digits.length} digits instead of ${NODE_ID_DIGITS}`;
  throw new ApiError('invalid', 'invalid_node_id', `no node can have the id ${digits}: ${why}`, {
    hint: 'copy the node id again: at least one digit is wrong',
  });
}
