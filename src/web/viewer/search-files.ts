/** Finds payments, transactions, channels and nodes in checked audit files. */
import { isId, type Match } from '../../api/search/matches.ts';
import type { Query } from '../../api/search/query.ts';
import { OUTCOME_WORDS } from '../../api/sequence/words.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { CheckedFile } from './check-files.ts';

export interface NamedFile extends CheckedFile {
  readonly name: string;
}

/** A name finds the channel of a file with that name, or the node for which `nameOf` returns it. */
export function searchFile(query: Query, file: NamedFile, nameOf: (nodeId: string) => string): Match[] {
  const { name, report, payments, txids } = file;
  if (report.channel === undefined) return [];
  const { channelId, shortChannelId, nodeId, peerId } = report.channel;
  const channel = `${shortChannelId ?? channelId.slice(0, 8)} of ${nameOf(nodeId)} with ${nameOf(peerId)}`;
  const nodes = [nodeId, peerId].filter((id) => isId(query, id) || nameOf(id).toLowerCase() === query.name);
  const isNamed =
    isId(query, channelId) ||
    (shortChannelId !== undefined && shortChannelId === query.shortChannelId) ||
    (query.name !== '' && name.toLowerCase().includes(query.name));
  return [
    ...payments
      .filter(({ paymentHash }) => isId(query, paymentHash))
      .map(({ paymentHash: id, amountMsat, outcome }): Match => ({
        kind: 'htlc',
        id,
        text: `${formatMsat(amountMsat)}, ${OUTCOME_WORDS[outcome]}`,
      })),
    ...nodes.map((id): Match => ({ kind: 'node', id, text: `${nameOf(id)}, in the channel ${channel}` })),
    ...(isNamed ? [{ kind: 'channel', id: channelId, text: channel } as const] : []),
    ...[...txids]
      .filter(([id]) => isId(query, id))
      .map(([id, role]): Match => ({ kind: 'transaction', id, text: `${role} the channel ${channel}`, channelId })),
  ];
}
