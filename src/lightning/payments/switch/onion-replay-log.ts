import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { u64, type Database } from '../../../common/storage/database.ts';

interface SeenOnion extends HtlcLocation {
  readonly replayKey: Uint8Array;
  /** The highest HTLC expiry with which this onion would be accepted. */
  readonly cltvExpiry: number;
}

/** This prefix of the replay key is enough to identify an onion. Rows of earlier versions have the whole key. */
const KEY_BYTES = 16;

/**
 * BOLT 4, "Onion Decryption": remembers the received onions, so that none is accepted twice. After a restart, the
 * channel reports its HTLCs again, which must not count as a replay. So each entry also identifies the HTLC. An entry
 * is kept until that HTLC has expired (see `onionReplayKey`).
 */
export class OnionReplayLog {
  readonly #database: Database;
  /** The onions of this turn, which are not on disk yet. */
  readonly #new = new Map<string, SeenOnion>();
  #height: number | undefined;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Remembers the onion. Returns false if another HTLC brought the same onion before. */
  accept(onion: SeenOnion): boolean {
    const key = hexOf(onion.replayKey);
    const known = this.#new.get(key) ?? this.#stored(onion.replayKey);
    if (known !== undefined) return known.channelIndex === onion.channelIndex && known.id === onion.id;
    this.#new.set(key, onion);
    return true;
  }

  /** Forgets the onions whose HTLCs expired below this height. */
  blockHeight(height: number): void {
    this.#height = height;
  }

  persist(): void {
    for (const { replayKey, channelIndex, id, cltvExpiry } of this.#new.values()) {
      this.#database.run(
        'INSERT INTO onions_seen (replay_key, channel_index, htlc_u64, cltv_expiry) VALUES (?, ?, ?, ?)',
        replayKey.slice(0, KEY_BYTES),
        channelIndex,
        u64(id),
        cltvExpiry,
      );
    }
    if (this.#height !== undefined) this.#database.run('DELETE FROM onions_seen WHERE cltv_expiry < ?', this.#height);
    this.reset();
  }

  reset(): void {
    this.#new.clear();
    this.#height = undefined;
  }

  #stored(replayKey: Uint8Array): HtlcLocation | undefined {
    const row = this.#database.get<{ channel_index: number; htlc_u64: bigint }>(
      'SELECT channel_index, htlc_u64 FROM onions_seen WHERE replay_key BETWEEN ? AND ?',
      replayKey.slice(0, KEY_BYTES),
      replayKey,
    );
    return row && { channelIndex: row.channel_index, id: row.htlc_u64 };
  }
}
