/**
 * Takes out of a saved mesh where its nodes listened. The mesh that was saved, or another from the same file, may still
 * run there with the same keys. Its nodes would take ours for their peers with an old state, and close the channels.
 */
import { decodeGossip, isGossip } from '../../../../protocols/gossip/gossip-message.ts';
import { decodeAlias, signNodeAnnouncement } from '../../../../protocols/gossip/node-announcement.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { TableImage } from '../../../adapters/sqlite/database-image.ts';
import { seedFromMnemonic } from '../../../bitcoin/keys/mnemonic.ts';
import { createSigner } from '../../../bitcoin/keys/signer.ts';
import type { NodeImage } from '../../testing/mesh-image.ts';

/** A node makes the image of its graph again from the other tables. */
const DROPPED = /^(peers|peers_said|gossip_image|gossip_changed_\w+)$/;

export function withoutAddresses(nodes: readonly NodeImage[]): NodeImage[] {
  const signers = nodes.map(({ words }) => createSigner(seedFromMnemonic(words), 'regtest').node);
  /** A node announces itself only once in days, so its alias is kept, under a new signature. */
  const signedAgain = (raw: unknown): Uint8Array | undefined => {
    const gossip = raw instanceof Uint8Array ? decodeGossip(raw) : undefined;
    if (gossip === undefined || !isGossip(gossip, 'node_announcement')) return undefined;
    const { message } = gossip;
    const signer = signers.find(({ nodeId }) => hexOf(nodeId) === hexOf(message.nodeId));
    const description = { ...message, alias: decodeAlias(message.alias), addresses: [] };
    return signer && signNodeAnnouncement(description, (hash) => signer.signGossip(hash)).raw;
  };
  const cleaned = (table: TableImage): TableImage[] => {
    if (table.name !== 'gossip_nodes') return DROPPED.test(table.name) ? [] : [table];
    const column = table.columns.indexOf('message');
    const rows = table.rows.flatMap((row) => {
      const message = signedAgain(row[column]);
      return message === undefined ? [] : [row.map((value, index) => (index === column ? message : value))];
    });
    return [{ ...table, rows }];
  };
  return nodes.map((node) => ({
    ...node,
    database: { ...node.database, tables: node.database.tables.flatMap(cleaned) },
  }));
}
