import { fundingScriptOf } from '../../../machines/channel/dual-funding/funding-views.ts';
import { formatOf } from '../../../machines/channel/opening/channel-type.ts';
import { FUNDING_TIMEOUT_BLOCKS } from '../../../machines/channel/resolution/deadlines.ts';
import { scriptPubkeyOf, toRemoteItem } from '../../../machines/commitment/scripts.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Chain, ChainEvent } from '../../bitcoin/chain/chain.ts';
import { MAX_REORG_DEPTH } from '../../bitcoin/chain/follower.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { Turn, TurnEvent } from '../../common/runtime/turn.ts';
import type { ChainFeed } from '../chain/chain-feed.ts';
import { FundingHistory } from '../chain/funding-history.ts';
import { scriptsOfStream } from '../chain/watched-scripts.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LightningOptions } from '../options.ts';
import type { PeerManager } from '../peers/peer-manager.ts';
import { fromBackup } from '../streams/backup.ts';
import type { Streams } from '../streams/streams.ts';
import type { BackupChannel, BackupContent } from './backup-content.ts';
import type { BackupStream } from './backup-stream.ts';
import { channelIdIn } from './backup-writer.ts';
import type { Backups } from './backups.ts';
import { decodePeerBackup } from './peer-backup-codec.ts';
import type { PeerBackupStore, FoundBackup } from './peer-backup-store.ts';
import { withoutAddresses, type RestorePlan } from './restore.ts';

export interface RestorerParts {
  readonly alarms: Alarms;
  readonly backups: Backups;
  readonly channels: ChannelManager;
  readonly dispatcher: Dispatcher;
  readonly feed: ChainFeed;
  readonly peers: PeerManager;
  readonly startChain: Pick<Chain, 'tip' | 'blockAt'>;
  readonly streams: Streams;
}

export interface PeerBackupRestorerOptions
  extends RestorerParts, Pick<LightningOptions, 'chain' | 'chainHash' | 'clock' | 'logger' | 'signer'> {
  readonly store: PeerBackupStore;
  /** Called once all channels from this peer's backup are restored. */
  readonly onRestored: (nodeId: NodeId) => void;
}

/** The progress of a restore from one peer storage backup. */
export interface RestoreProgress extends Omit<FoundBackup, 'blob'> {
  readonly state: 'waiting' | 'scanning' | 'failed' | 'done';
  readonly height?: number;
  readonly error?: string;
}

interface Job {
  readonly found: FoundBackup;
  /** Decodes the backup. A hub gets thousands of backups, which would not fit into memory once decoded. */
  readonly content: () => BackupContent;
  /** The ids of the backup's channels that are not restored yet. */
  readonly missing: Set<string>;
  history?: FundingHistory;
  error?: string;
}

const lostIn = ({ restored, streams }: RestorePlan) => [...restored, ...streams];

const soughtScript = (lost: BackupChannel | BackupStream): Uint8Array | undefined =>
  'seeksFunding' in lost ? fundingScriptOf(lost) : undefined;

/**
 * Restores missing channels from peer storage backups, one backup at a time, while the node is running.
 *
 * The restorer rescans old blocks with a separate chain follower, so that live channels do not see those blocks again.
 * It then creates the missing channels and replays their on-chain history in a single turn. A channel that closed long
 * ago is stored as closed.
 */
export class PeerBackupRestorer {
  readonly #options: PeerBackupRestorerOptions;
  readonly #jobs = new Map<NodeId, Job>();
  /** The indexes of channels whose funding transaction never confirmed. */
  readonly #unfunded = new Set<number>();
  #isBusy = false;
  #isStopped = false;
  #stopScan: () => void = () => {};

  constructor(options: PeerBackupRestorerOptions) {
    this.#options = options;
  }

  /**
   * Resumes any restores that were interrupted by a restart. Call this once the node has started following the chain.
   */
  start(): void {
    const { store, backups } = this.#options;
    for (const found of store.found()) {
      const content = found.blob && decodePeerBackup(found.blob, backups.owner, found.nodeId);
      if (typeof content === 'object') this.#addJob(found, [...content.channels, ...(content.streams ?? [])]);
    }
    void this.#work();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopScan();
  }

  /** Handles a backup that a peer returned. Returns whether the backup has channels that we need to restore. */
  take(nodeId: NodeId, content: BackupContent, blob: Uint8Array): boolean {
    const { store, channels, chainHash, dispatcher, clock, logger } = this.#options;
    const plan = this.#plan(content);
    const numChannels = lostIn(plan).length;
    // Advance the next channel index now, rather than after the rescan. Otherwise a channel opened during the rescan
    // could reuse a lost channel's keys.
    const nextIndex = (numChannels > 0 ? plan : content).nextChannelIndex;
    if (nextIndex > channels.nextIndex) dispatcher.run((turn) => channels.recover([], chainHash, nextIndex, turn));
    if (numChannels === 0 || this.#jobs.has(nodeId)) return numChannels > 0;
    const found = { nodeId, numChannels, foundAtMs: clock.now(), blob };
    this.#addJob(found, lostIn(plan));
    logger.warn(
      { peer: nodeId, numChannels },
      'a peer returned a backup with channels that this node has lost: `runnel backup peers` shows the progress of the restore',
    );
    void this.#work();
    store.saveFound(found);
    return true;
  }

  /** Returns whether a channel is about to be restored. */
  expects(channelId: Uint8Array): boolean {
    const id = hexOf(channelId);
    return [...this.#jobs.values()].some(({ missing }) => missing.has(id));
  }

  /** The height of the last block that the current rescan has read, or undefined if no rescan is running. */
  get scannedHeight(): number | undefined {
    return [...this.#jobs.values()].find(({ history, error }) => history !== undefined && error === undefined)?.history
      ?.tip.height;
  }

  progress(): RestoreProgress[] {
    return this.#options.store.found(false).map(({ nodeId, numChannels, foundAtMs }): RestoreProgress => {
      const job = this.#jobs.get(nodeId);
      const found = { nodeId, numChannels, foundAtMs };
      if (job === undefined) return { ...found, state: 'done' };
      if (job.error !== undefined) return { ...found, state: 'failed', error: job.error };
      return job.history
        ? { ...found, state: 'scanning', height: job.history.tip.height }
        : { ...found, state: 'waiting' };
    });
  }

  #plan(content: BackupContent): RestorePlan {
    return this.#options.backups.planFor(content, (channelIndex) => this.#unfunded.has(channelIndex));
  }

  #addJob(found: FoundBackup, lost: readonly (BackupChannel | BackupStream)[]): void {
    const { owner } = this.#options.backups;
    // The blob was decoded once before, so this cannot fail.
    const content = () => decodePeerBackup(found.blob as Uint8Array, owner, found.nodeId) as BackupContent;
    this.#jobs.set(found.nodeId, { found, content, missing: new Set(lost.map(channelIdIn)) });
  }

  /**
   * Returns a job that needs no rescan, or else the job that restores the most channels. A hub's backups overlap, so in
   * the order of their arrival each rescan might add only one channel.
   */
  #nextJob(): Job | undefined {
    let best: Job | undefined;
    for (const job of this.#jobs.values()) {
      if (job.error !== undefined) continue;
      if (job.missing.size === 0) return job;
      if (job.missing.size > (best?.missing.size ?? 0)) best = job;
    }
    return best;
  }

  async #work(): Promise<void> {
    const { store, alarms, onRestored } = this.#options;
    if (this.#isBusy) return;
    this.#isBusy = true;
    for (let job = this.#nextJob(); job !== undefined; job = this.#nextJob()) {
      const { nodeId } = job.found;
      try {
        if (job.missing.size > 0) await this.#restore(job);
        store.saveFound({ ...job.found, blob: undefined });
        this.#jobs.delete(nodeId);
        for (const id of job.missing) for (const other of this.#jobs.values()) other.missing.delete(id);
        onRestored(nodeId);
      } catch (error) {
        if (this.#isStopped) return;
        job.error = error instanceof Error ? error.message : String(error);
        alarms.raise('restore_failed', nodeId, { message: `lost channels could not be restored: ${job.error}` });
      }
    }
    this.#isBusy = false;
  }

  async #restore(job: Job): Promise<void> {
    const { startChain, backups, channels, peers, feed, signer, logger } = this.#options;
    const content = job.content();
    const wanted = this.#plan(content);
    const lost = lostIn(wanted);
    if (lost.length === 0) return;
    const openedAt = Math.min(feed.height, ...lost.map(({ openedAtHeight }) => openedAtHeight));
    const from = await startChain.blockAt(Math.max(0, openedAt - MAX_REORG_DEPTH));
    const scripts = [
      ...wanted.restored.map(fundingScriptOf),
      ...wanted.restored.map((each) => scriptPubkeyOf(toRemoteItem(formatOf(each), each.local.paymentBasepoint))),
      ...wanted.streams.flatMap((stream) => scriptsOfStream(fromBackup(stream, signer.streams).terms)),
    ];
    const history = new FundingHistory(
      lost.map(({ funding }) => funding),
      scripts,
      wanted.restored.map(({ local }) => local.fundingPubkey),
      lost.flatMap((each) => soughtScript(each) ?? []),
      from,
    );
    job.history = history;
    const plan = await this.#scan(history, (turn) => this.#adopt(content, history, turn));
    const open = plan.restored.filter(({ channelIndex }) => channels.get(channelIndex)?.lifecycle === 'fallenBehind');
    logger.info(
      { numChannels: plan.restored.length, numOpen: open.length, numStreams: plan.streams.length },
      'restored channels from a peer storage backup: the node asks the peers to close those that are still open',
    );
    // Force a reconnect, since a restored channel asks its peer to close only at the start of a connection.
    for (const nodeId of new Set(open.map(({ remoteNodeId }) => hexOf(remoteNodeId))))
      if (peers.isUp(nodeId)) await peers.disconnect(nodeId, 'a channel with this peer is restored');
    void backups.reachPeers(open);
  }

  /**
   * Rescans the chain until the rescan catches up with the node's chain tip, and then calls `finish`. We compare the
   * two tips in the same turn in which we call `finish`.
   */
  #scan<T extends object>(history: FundingHistory, finish: (turn: Turn) => T): Promise<T> {
    const { chain, dispatcher, feed } = this.#options;
    return new Promise<T>((resolve, reject) => {
      if (this.#isStopped) return reject(new Error('the node is stopping'));
      let isFinished = false;
      const tryToFinish = (turn: Turn): void => {
        if (isFinished || history.tip.hash !== feed.tip?.hash) return;
        isFinished = true;
        const result = finish(turn);
        turn.afterCommit(() => resolve(result));
      };
      const caughtUp = (): void => void dispatcher.inTurn(tryToFinish).catch(reject);
      const take = async (event: ChainEvent): Promise<void> => history.take(event);
      this.#stopScan = chain.follow(history.tip, take, reject, caughtUp, () => history.watchedScripts);
    }).finally(() => this.#stopScan());
  }

  /** Creates the lost channels and replays the relevant blocks to them. Returns the plan that was applied. */
  #adopt(content: BackupContent, history: FundingHistory, turn: Turn): RestorePlan {
    const { backups, channels, streams, feed, chainHash, signer } = this.#options;
    const isUnfunded = (lost: BackupChannel | BackupStream): boolean =>
      history.tip.height - lost.openedAtHeight >= FUNDING_TIMEOUT_BLOCKS &&
      !history.isConfirmed(lost.funding, soughtScript(lost));
    for (const lost of lostIn(this.#plan(content))) if (isUnfunded(lost)) this.#unfunded.add(lost.channelIndex);
    const plan = this.#plan(content);
    // Deliver channel events immediately instead of queueing them. A channel must process one block's events before we
    // replay the next block, because those events determine which outputs the channel watches.
    const step = (work: (within: Turn) => void): void => {
      const events: TurnEvent[] = [];
      work({ ...turn, dispatch: (event) => void events.push(event) });
      for (const event of events) {
        if (event.to === 'channel') channels.handle(event, turn);
        else turn.dispatch(event);
      }
    };
    backups.suggestAddresses(plan.restored);
    step((within) => channels.recover(plan.restored.map(withoutAddresses), chainHash, plan.nextChannelIndex, within));
    for (const stream of plan.streams) streams.put(fromBackup(stream, signer.streams));
    const restored = plan.restored.flatMap(({ channelIndex }) => channels.get(channelIndex) ?? []);
    for (const { height, transactions } of history.excerpts) {
      step((within) => feed.tellChannels(restored, { height }, transactions, within));
      const own = plan.streams.flatMap(({ channelIndex }) => streams.get(channelIndex) ?? []);
      streams.blockConnected({ height, transactions: [...transactions.values()] }, own);
    }
    return plan;
  }
}
