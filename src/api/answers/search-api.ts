import { uniqueIdsOf } from '../../../machines/channel/announcement/short-ids.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import type { NodeApi } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { mapped, sliced } from '../long-lists.ts';
import { txidsOf } from '../search/channel-txids.ts';
import { foundOf, isId, type Match } from '../search/matches.ts';
import { comparable, readQuery, type Query } from '../search/query.ts';
import { namesOf } from '../sequence/trace-journal.ts';
import { aliasOf, allChannels, type ShownChannel } from './channels/shown-channel.ts';
import { ALL_TRANSACTIONS } from './closing/wallet-transactions.ts';
import { traceChannels } from './payments/sequence-api.ts';
import { labelOf as channelLabel } from './refs/find-channel.ts';
import { labelOf as hashLabel } from './refs/find-hash.ts';
import { knownIds } from './refs/find-node.ts';

const HASH_DIGITS = 64;
const NODES_PER_STEP = 10;

/** The API's search. */
export function searchApi(node: ApiNode): Pick<NodeApi, 'search'> {
  return {
    search: async ({ query: text }) => {
      const query = readQuery(text);
      const channels = await sliced(allChannels(node));
      const nodes = await sliced(nodesOf(node, query, channels));
      const peers = new Set(nodes.map(({ id }) => id));
      const matches = [
        ...paymentsOf(node, query),
        ...nodes,
        ...(await sliced(mapped(channels, (shown) => channelOf(node, query, shown, peers)))).flat(),
        ...(await sliced(transactionsOf(node, query, channels))),
      ];
      return foundOf(
        matches.length > 0 ? matches : [...archivedOf(node, query), ...(await htlcsOf(node, query, channels))],
      );
    },
  };
}

function paymentsOf({ payments }: ApiNode, query: Query): Match[] {
  const { digits } = query;
  if (digits === undefined || digits.first.length > HASH_DIGITS) return [];
  return (['payment', 'probe', 'invoice', 'forward'] as const)
    .flatMap((kind) =>
      payments
        .searchHashes(kind, digits.first)
        .map((each) => ({ kind, id: hexOf(each.paymentHash), text: hashLabel(each) })),
    )
    .filter(({ id }) => isId(query, id));
}

/** Only a whole hash finds an archived record, since the database keeps too little of the hash to show it. */
function archivedOf({ payments }: ApiNode, { digits }: Query): Match[] {
  if (digits?.first.length !== HASH_DIGITS) return [];
  return (['payment', 'invoice'] as const)
    .filter((kind) => payments.archived.errorFor([kind], digits.first) !== undefined)
    .map((kind) => ({ kind, id: digits.first, text: 'paid, and archived' }));
}

/** Finds the HTLCs of which the node has no record: those in flight, and by their whole hash those in the journals. */
async function htlcsOf(node: ApiNode, query: Query, channels: readonly ShownChannel[]): Promise<Match[]> {
  const { first = '' } = query.digits ?? {};
  // Other bytes than payment hashes are in a journal too, so only a replay shows that there was such an HTLC.
  const traces = first.length === HASH_DIGITS ? (await traceChannels(node, bytesOf(first))).traces : [];
  const traced = new Set(traces.filter(({ htlcs }) => htlcs.length > 0).map(({ channelId }) => channelId));
  return channels.flatMap((shown) => {
    const hashes = traced.has(namesOf(shown.snapshot.data).channelId)
      ? [first]
      : [...shown.htlcs.rows()].map(({ details }) => hexOf(details.paymentHash));
    return hashes
      .filter((id) => isId(query, id))
      .map((id): Match => ({ kind: 'htlc', id, text: `in the channel ${channelLabel(node, shown)}` }));
  });
}

/** Finds nodes by their id or by a part of their alias. Those whose whole alias was given come first. */
function* nodesOf(node: ApiNode, query: Query, channels: readonly ShownChannel[]): Steps<Match[]> {
  const ids = new Set([...knownIds(node), ...channels.map(({ snapshot }) => hexOf(snapshot.data.remoteNodeId))]);
  const isExact = ({ text }: Match): number => Number(comparable(text) === query.name);
  const matchOf = (id: NodeId): Match | undefined => {
    const text = aliasOf(node, id) ?? '';
    const isMeant = isId(query, id) || (query.name !== '' && comparable(text).includes(query.name));
    return isMeant ? { kind: 'node', id, text } : undefined;
  };
  const matches = yield* mapped(ids, matchOf, NODES_PER_STEP);
  const { 0: others = [], 1: exact = [] } = Object.groupBy(matches, isExact);
  return [...exact, ...others];
}

function channelOf(node: ApiNode, query: Query, shown: ShownChannel, peers: ReadonlySet<NodeId>): Match[] {
  const { data } = shown.snapshot;
  const { channelId, peerId } = namesOf(data);
  const isNamed = isId(query, channelId) || uniqueIdsOf(data).some((id) => formatScid(id) === query.shortChannelId);
  return isNamed || peers.has(peerId) ? [{ kind: 'channel', id: channelId, text: channelLabel(node, shown) }] : [];
}

function* transactionsOf(node: ApiNode, query: Query, channels: readonly ShownChannel[]): Steps<Match[]> {
  if (query.digits === undefined) return [];
  const lists = yield* mapped(channels, (shown) =>
    [...txidsOf(shown.snapshot.data)]
      .filter(([id]) => isId(query, id))
      .map(([id, role]): Match => {
        const { channelId } = namesOf(shown.snapshot.data);
        return { kind: 'transaction', id, text: `${role} the channel ${channelLabel(node, shown)}`, channelId };
      }),
  );
  const ofChannels = lists.flat();
  const ofWallet = [
    ...node.wallet.deposits.movements(),
    ...node.wallet.listTransactions(ALL_TRANSACTIONS, { txidPrefix: query.digits.first }),
  ]
    .filter(({ txid }) => isId(query, txid) && !ofChannels.some(({ id }) => id === txid))
    .map(({ txid, blockHeight }): Match => {
      const place = blockHeight === undefined ? 'unconfirmed' : `in block ${blockHeight}`;
      return { kind: 'transaction', id: txid, text: `of the wallet, ${place}` };
    });
  return [...ofChannels, ...ofWallet];
}
