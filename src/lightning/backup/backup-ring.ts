import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { memoized } from '../../common/memoized.ts';
import type { BackupContent } from './backup-content.ts';
import { entryJson, type BackupEntry } from './backup-json.ts';

/** A share ends after this much JSON, which compresses by about 4:1 into the 64 kB of peer storage. */
const SHARE_BYTES = 4 * 65_536;

interface Place {
  readonly entry: BackupEntry;
  /** The node id of a channel's peer, or the key of a stream channel's payee. */
  readonly id: NodeId;
  readonly hash: string;
  readonly size: number;
}

const placeOf = memoized((entry: BackupEntry): Place => {
  const json = entryJson(entry);
  const id = hexOf('payeeKey' in entry ? entry.payeeKey : entry.remoteNodeId);
  return { entry, id, hash: hexOf(sha256(json).subarray(0, 16)), size: json.length };
});

const inOrder = (a: Place, b: Place): number =>
  a.id === b.id ? a.entry.channelIndex - b.entry.channelIndex : a.id < b.id ? -1 : 1;

/**
 * Divides a backup among the peers that store it. The channels form a ring, sorted by their peer's node id. A peer's
 * *share* starts with its own channels, and continues around the ring. On a small node, every share is the whole
 * backup.
 *
 * This order lets a restore proceed from peer to peer: one share names further peers, whose shares continue the list.
 * It also bounds the cost of a change, which affects only the peers that come shortly before the changed channel.
 */
export class BackupRing {
  readonly content: BackupContent;
  readonly #places: readonly Place[];
  readonly #digests = new Map<NodeId, string>();

  constructor(content: BackupContent) {
    this.content = content;
    this.#places = [...content.channels, ...(content.streams ?? [])].map(placeOf).sort(inOrder);
  }

  hasChannelWith(nodeId: NodeId): boolean {
    return this.#places[this.#positionOf(nodeId)]?.id === nodeId;
  }

  /** Returns a peer's share, the most important entries first. The last few may not fit into peer storage. */
  shareOf(holder: NodeId): BackupEntry[] {
    return this.#walk(this.#positionOf(holder), 1).map(({ entry }) => entry);
  }

  /** Returns a hash that changes whenever the peer's share does. */
  digestFor(holder: NodeId): string {
    const known = this.#digests.get(holder);
    if (known !== undefined) return known;
    const hashes = this.#walk(this.#positionOf(holder), 1).map(({ hash }) => hash);
    const digest = hexOf(sha256(new TextEncoder().encode(hashes.join(''))));
    this.#digests.set(holder, digest);
    return digest;
  }

  /** For each peer whose entries differ from those in `earlier`, yields the peers that this affects, nearest first. */
  *affectedSince(earlier: BackupRing): Generator<NodeId[]> {
    const changed = new Map(earlier.#places.map(({ hash, id }) => [hash, id]));
    for (const { hash, id } of this.#places) if (!changed.delete(hash)) changed.set(hash, id);
    for (const id of new Set(changed.values()))
      yield [id, ...this.#walk(this.#positionOf(id) - 1, -1).map((place) => place.id)];
  }

  /** Returns the places from `start` on, as far as one share reaches. */
  #walk(start: number, step: 1 | -1): Place[] {
    const count = this.#places.length;
    const passed: Place[] = [];
    for (let size = 0; passed.length < count && size < SHARE_BYTES;) {
      const place = this.#places[(start + step * passed.length + count) % count] as Place;
      passed.push(place);
      size += place.size;
    }
    return passed;
  }

  /** Returns the number of places that sort before `id`. */
  #positionOf(id: NodeId): number {
    let [low, high] = [0, this.#places.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#places[middle] as Place).id < id) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
