import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { u64, type Database } from '../../../common/storage/database.ts';

interface SeenOnion extends HtlcLocation {
  readonly replayKey: Uint8Array;
  /** The highest `cltv_expiry` that we would accept for an HTLC carrying this onion. */
  readonly cltvExpiry: number;
}

/**
 * We store only the first `KEY_BYTES` bytes of each replay key. That prefix is enough to identify an onion. Rows
 * written by earlier versions contain the whole key.
 */
const KEY_BYTES = 16;

/**
 * Remembers the onions that we received, so that we never accept an onion twice (BOLT 4, "Onion Decryption").
 *
 * Each entry also records which HTLC carried the onion. We need this information because a channel reports its pending
 * HTLCs again after a restart, and we must not mistake those HTLCs for replays. An entry is kept until its HTLC has
 * expired (see `onionReplayKey`).
 */
export class OnionReplayLog {
  readonly #database: Database;
  /** The onions that arrived in this turn and are not on disk yet. */
  readonly #new = new Map<string, SeenOnion>();
  #height: number | undefined;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Remembers the onion. Returns false if we have already received the same onion in a different HTLC. */
  accept(onion: SeenOnion): boolean {
    const key = hexOf(onion.replayKey);
    const known = this.#new.get(key) ?? this.#stored(onion.replayKey);
    if (known !== undefined) return known.channelIndex === onion.channelIndex && known.id === onion.id;
    this.#new.set(key, onion);
    return true;
  }

  /** Records the block height. The next `persist` deletes all onions whose `cltvExpiry` is below this height. */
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
