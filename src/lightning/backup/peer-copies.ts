import {
  createPeerCopyActor,
  type PeerCopyEffect,
  type PeerCopyEvent,
  type PeerCopyState,
} from '../../../machines/backup/peer-copy.machine.ts';
import type { Unexpected } from '../../../machines/payment/stepping.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { LiveActor } from '../../common/runtime/live-actor.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';
import type { LightningOptions } from '../options.ts';
import { NONCE_BYTES } from './backup-codec.ts';
import type { BackupContent } from './backup-content.ts';
import { copyFor, decodeCopy, digestOf, encodeCopy, numChannelsIn, withoutUnfunded } from './copy-codec.ts';
import type { RestorerParts } from './copy-restorer.ts';
import type { CopyRecord, CopyStore } from './copy-store.ts';

export interface PeerCopiesOptions
  extends Pick<RestorerParts, 'backups' | 'peers'>, Pick<LightningOptions, 'clock' | 'logger' | 'randomBytes'> {
  readonly store: CopyStore;
  /** Gets each copy that a peer returns, and tells whether it has channels that the node lacks. */
  readonly isNeeded: (nodeId: NodeId, content: BackupContent, blob: Uint8Array) => boolean;
  /** Called when a peer returns a backup that is later than the last one that the database remembers sending it. */
  readonly onDatabaseOld: () => void;
  /** Runs a use of the database, and logs its failure: channels work without these copies. */
  readonly tried: (use: () => void) => void;
}

/** Says what one peer holds of the backup. */
export interface CopyStatus {
  readonly nodeId: NodeId;
  readonly state: 'current' | 'outdated' | 'none' | 'unsupported';
  readonly record: CopyRecord | undefined;
  /** So many channels of the backup do not fit into this peer's copy. */
  readonly numLeftOut: number;
}

interface Link {
  readonly actor: LiveActor<PeerCopyEvent, PeerCopyEffect | Unexpected, PeerCopyState, undefined>;
  cancelTimer: () => void;
  /** A peer returns its copy once a connection. Others are not worth decrypting. */
  hasReturned: boolean;
  /** The peer has its copy of the backup with this digest. */
  servedDigest?: string | undefined;
}

/** A peer can change the backup by changing its address, and each change costs a copy for each other peer. */
const SENDS: Rate = { burst: 10, perSecond: 1 / 60 };
const MAX_RATED_PEERS = 10_000;

/** Keeps a copy of the channel backup with each peer that has a channel with this node and offers storage. */
export class PeerCopies {
  readonly #options: PeerCopiesOptions;
  readonly #links = new Map<NodeId, Link>();
  readonly #sends: RateLimiter;
  /**
   * All copies are made from this, until the backup changes. A stranger's unfunded channel changes the backup but not
   * this digest, so it does not cost a compression for each peer.
   */
  #source: { readonly content: BackupContent; readonly digest: string } | undefined;

  constructor(options: PeerCopiesOptions) {
    this.#options = options;
    this.#sends = new RateLimiter(options.clock, SENDS, MAX_RATED_PEERS);
  }

  peerChanged(nodeId: NodeId, isUp: boolean): void {
    this.#links.get(nodeId)?.cancelTimer();
    this.#links.delete(nodeId);
    if (!isUp || !this.#offersStorage(nodeId)) return;
    this.#source = undefined;
    this.#links.set(nodeId, { actor: new LiveActor(createPeerCopyActor), cancelTimer: () => {}, hasReturned: false });
    this.#step(nodeId, { type: 'connected' });
  }

  /** Takes the blob of a `peer_storage_retrieval`. Anything but this node's own copy for this peer is ignored. */
  returned(nodeId: NodeId, blob: Uint8Array): void {
    const { backups, store, clock, logger, isNeeded, onDatabaseOld, tried } = this.#options;
    const link = this.#links.get(nodeId);
    if (link === undefined || link.hasReturned) return;
    link.hasReturned = true;
    link.servedDigest = undefined;
    const content = decodeCopy(blob, backups.owner, nodeId);
    if (content === 'foreign') return;
    // A copy counts as needed unless the node is sure that it has all channels of it.
    let needed = true;
    if (content === 'unreadable')
      logger.warn({ peer: nodeId }, 'a later version of Runnel made the backup that this peer holds: it stays there');
    else
      tried(() => {
        // Only this node can encrypt a backup, so a later one is proof. An earlier one proves nothing: a peer may keep it.
        if (content.createdAtMs > (store.lastSentMs(nodeId) ?? Infinity)) {
          onDatabaseOld();
          store.noteSent(nodeId, content.createdAtMs);
        }
        needed = isNeeded(nodeId, content, blob);
        store.record(recordOf(nodeId, content, clock.now()));
      });
    this.#step(nodeId, { type: 'returned', isNeeded: needed });
  }

  restored(nodeId: NodeId): void {
    this.#step(nodeId, { type: 'restored' });
  }

  backupChanged(): void {
    this.#source = undefined;
    for (const nodeId of this.#links.keys()) this.#step(nodeId, { type: 'changed' });
  }

  /** Sends the copy again, since some peers drop one that comes before they count a channel as open. */
  channelOpened(nodeId: NodeId): void {
    const { store, tried } = this.#options;
    const link = this.#links.get(nodeId);
    if (link === undefined) return;
    link.servedDigest = undefined;
    tried(() => store.forget(nodeId));
    this.#step(nodeId, { type: 'changed' });
  }

  /** Lists the peers that have channels in the backup or hold a copy. */
  status(): CopyStatus[] {
    const { backups, store, peers } = this.#options;
    const content = withoutUnfunded(backups.content());
    const records = new Map(store.records().map((record) => [record.nodeId, record]));
    const nodeIds = new Set([...content.channels.map(({ remoteNodeId }) => hexOf(remoteNodeId)), ...records.keys()]);
    return [...nodeIds].map((nodeId): CopyStatus => {
      const record = records.get(nodeId);
      if (record === undefined) {
        const isUnsupported = peers.isUp(nodeId) && !this.#offersStorage(nodeId);
        return { nodeId, state: isUnsupported ? 'unsupported' : 'none', record, numLeftOut: 0 };
      }
      const copy = copyFor(content, nodeId);
      const state = digestOf(copy) === record.digest ? 'current' : 'outdated';
      return { nodeId, state, record, numLeftOut: numChannelsIn(content) - numChannelsIn(copy) };
    });
  }

  stop(): void {
    for (const nodeId of this.#links.keys()) this.peerChanged(nodeId, false);
  }

  #offersStorage(nodeId: NodeId): boolean {
    return hasFeature(this.#options.peers.features(nodeId), 'option_provide_storage');
  }

  #step(nodeId: NodeId, event: PeerCopyEvent): void {
    const { clock, store, tried } = this.#options;
    const link = this.#links.get(nodeId);
    if (link === undefined) return;
    for (const effect of link.actor.send(event)) {
      if (effect.type === 'wait') {
        link.cancelTimer();
        link.cancelTimer = clock.setTimer(effect.delayMs, () => this.#step(nodeId, { type: 'timer' }));
      }
      if (effect.type === 'forget') tried(() => store.forget(nodeId));
      if (effect.type === 'offer') tried(() => this.#offer(nodeId, link));
    }
  }

  #offer(nodeId: NodeId, link: Link): void {
    const { backups, peers, store, randomBytes } = this.#options;
    if (!peers.isWanted(nodeId)) return;
    if (this.#source === undefined) {
      const funded = withoutUnfunded(backups.content());
      this.#source = { content: funded, digest: digestOf(funded) };
    }
    const { content, digest } = this.#source;
    if (digest === link.servedDigest) return;
    if (!content.channels.some(({ remoteNodeId }) => hexOf(remoteNodeId) === nodeId)) return;
    if (!this.#sends.take(nodeId)) return this.#step(nodeId, { type: 'changed' });
    const copy = copyFor(content, nodeId);
    const record = recordOf(nodeId, copy, undefined);
    if (record.digest !== store.digestAt(nodeId)) {
      const blob = encodeCopy(copy, backups.owner, nodeId, randomBytes(NONCE_BYTES));
      store.noteSent(nodeId, copy.createdAtMs);
      peers.send(nodeId, [encodeMessage({ type: 'peer_storage', blob })]);
      store.record(record);
    }
    link.servedDigest = digest;
  }
}

const recordOf = (nodeId: NodeId, copy: BackupContent, returnedAtMs: number | undefined): CopyRecord => ({
  nodeId,
  digest: digestOf(copy),
  numChannels: numChannelsIn(copy),
  madeAtMs: copy.createdAtMs,
  returnedAtMs,
});
