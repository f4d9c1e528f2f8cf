import type { ChannelData } from '../../../../machines/channel/data.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import type { HeaderSignatures } from '../header.ts';
import { termsOf } from '../make-header.ts';
import { isAttestedByPeer } from './attestation.ts';

export const attestationMigrations: readonly Migration[] = [
  {
    name: 'attestations of peers',
    sql: `
      CREATE TABLE attestations (
        channel_index INTEGER PRIMARY KEY,
        node_signature BLOB NOT NULL,
        funding_signature BLOB NOT NULL
      ) STRICT;
    `,
  },
];

function isValidFor(data: ChannelData, attestation: HeaderSignatures): boolean {
  const { channelId, funding, remote } = data;
  if (channelId === undefined || funding === undefined || remote === undefined) return false;
  return isAttestedByPeer(termsOf({ ...data, channelId, funding, remote }), attestation);
}

/** Keeps the peer's attestation of each channel. Like the channel's row, it stays after the close. */
export class AttestationStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /**
   * Returns the attestation only if it verifies. The row may be damaged, or a deep reorg may have confirmed another RBF
   * attempt of the funding transaction.
   */
  get(data: ChannelData): HeaderSignatures | undefined {
    const row = this.#database.get<HeaderSignatures>(
      'SELECT node_signature AS node, funding_signature AS funding FROM attestations WHERE channel_index = ?',
      data.channelIndex,
    );
    return row && isValidFor(data, row) ? { node: row.node, funding: row.funding } : undefined;
  }

  /** Stores the attestation if it verifies, and returns whether it does. */
  add(data: ChannelData, attestation: HeaderSignatures): boolean {
    if (!isValidFor(data, attestation)) return false;
    const { node, funding } = attestation;
    this.#database.run('INSERT OR REPLACE INTO attestations VALUES (?, ?, ?)', data.channelIndex, node, funding);
    return true;
  }
}
