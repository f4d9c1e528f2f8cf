import { hexOf } from '../../../protocols/hex.ts';
import { once } from '../../../protocols/once.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { NeedsFullNodeError } from '../../bitcoin/chain/errors.ts';
import type { ChannelSigner, Signer } from '../../bitcoin/keys/signer-api.ts';
import { RESTORE_GAP } from '../../bitcoin/wallet/restore-reach.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import {
  atOnce,
  countedAs,
  inSlices,
  STEPS_PER_SLICE,
  STEPS_PER_STORED_CHANNEL,
  type Steps,
} from '../../common/runtime/slices.ts';
import type { ChainFeed } from '../chain/chain-feed.ts';
import type { ChainFollower } from '../chain/chain-follower.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { announcedAddresses } from '../gossip/announced-addresses.ts';
import type { GossipService } from '../gossip/gossip-service.ts';
import type { PeerManager } from '../peers/peer-manager.ts';
import { fromBackup, isBackedUp, toBackup } from '../streams/backup.ts';
import type { StreamStore } from '../streams/stream-store.ts';
import type { Stream } from '../streams/stream.ts';
import type { Streams } from '../streams/streams.ts';
import { decodeBackup, decodingBackup, type BackupOwner } from './backup-codec.ts';
import type { BackupChannel, BackupContent } from './backup-content.ts';
import { BackupWriter, channelIdIn, type BackupFile, type KnownInBackup } from './backup-writer.ts';
import { firstHeightOfSeed } from './birthday.ts';
import { BackupError } from './errors.ts';
import { numChannelsIn } from './peer-backup-codec.ts';
import { isAmong, knownAs, planRestore, withoutAddresses, type KnownChannels, type RestorePlan } from './restore.ts';

/** Specifies what to restore at startup. */
export interface Recovery {
  /** The text of a channel backup. */
  readonly backup?: string;
  /** The first block to scan for wallet UTXOs. If the backup specifies an earlier height, that height is used. */
  readonly scanFromHeight?: number;
  /**
   * The wallet's birth height, which was recorded along with the seed phrase. Ignored if `backup` or `scanFromHeight`
   * is set.
   */
  readonly birthHeight?: number;
  /** The gap limit for the rescan: the number of addresses to check after the last used one. */
  readonly addressGap?: number;
  /**
   * Says where an existing seed came from: it was `found` in the data folder, or `restored` from the seed phrase. Unset
   * for a new seed. On the node's first start, we need to know whether the seed already existed, because such a seed
   * may control funds and channels that are missing from the database.
   */
  readonly seed?: 'found' | 'restored';
}

export interface BackupsOptions {
  /** Undefined if the node has no backup file, for example in a simulation. */
  readonly file: BackupFile | undefined;
  readonly signer: Signer;
  readonly chain: Pick<Chain, 'tip' | 'blockAt' | 'light'>;
  readonly follower: Pick<ChainFollower, 'undoStaleBlocks'>;
  readonly chainName: string;
  readonly chainHash: Uint8Array;
  readonly clock: Clock;
  readonly schedule: (run: () => void) => void;
  readonly randomBytes: RandomBytes;
  readonly logger: Logger;
  readonly onWritten: (numChannels: number) => void;
  readonly channels: ChannelManager;
  readonly streams: Streams;
  readonly streamStore: Pick<StreamStore, 'known' | 'damaged'>;
  readonly wallet: Wallet;
  /** The gap limit to use if `Recovery.addressGap` is not set (default `RESTORE_GAP`). */
  readonly addressGap?: number;
  readonly feed: ChainFeed;
  readonly peers: PeerManager;
  readonly gossip: GossipService;
  readonly dispatcher: Dispatcher;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
}

/**
 * When we start from an existing seed without a backup, we pick the first channel index at random from the range that
 * these two constants define. Reusing an index would reuse a channel's keys, and we cannot know which indexes were
 * already used with this seed. Indexes normally start low, so we place the range in the upper half of the index space.
 */
const UNKNOWN_PAST_BASE = 2 ** 30;
const UNKNOWN_PAST_RANGE = 2 ** 29;
/** The alarm key is constant, since a node has only one backup. */
const ALARM_KEY = 'backup';

type Keys = Pick<ChannelSigner, 'publicKeys'>;

/** Maintains, exports, verifies and restores the static channel backup. */
export class Backups {
  readonly #options: BackupsOptions;
  readonly owner: BackupOwner;
  readonly #writer: BackupWriter;
  /** The block height when the node first started. The wallet has no UTXOs in earlier blocks. */
  #firstHeight = 0;
  /** The channels restored from a backup at startup. `reachPeers` connects to their peers. */
  #restored: readonly BackupChannel[] = [];
  /** The channels that have ended, by index. Reading them is slow, and they no longer change. */
  readonly #ended = new Map<number, KnownChannels[number]>();
  /** The public keys of the channels that a backup listed while they were not live. */
  readonly #keys = new Map<number, Keys>();
  #hasHadChannels = false;
  #onChange: () => void = () => {};

  constructor(options: BackupsOptions) {
    const { signer, chainName, clock, randomBytes, logger, channels, wallet, feed } = options;
    this.#options = options;
    this.owner = { network: chainName, nodeId: signer.node.nodeId, cipher: signer.backup };
    this.#writer = new BackupWriter({
      file: options.file,
      owner: this.owner,
      clock,
      randomBytes,
      channels: () => channels.all(),
      streams: () => options.streams.all().filter(isBackedUp).map(toBackup),
      damagedStreams: () => options.streamStore.damaged(),
      nextChannelIndex: () => channels.nextIndex,
      addressesOf: (nodeId) => this.#addressesOf(nodeId),
      walletHeight: () => wallet.reports.firstHeight() ?? feed.tip?.height ?? this.#firstHeight,
      onChanged: () => this.#onChange(),
      onWritten: (numChannels) => {
        options.alarms.clear('backup_outdated', ALARM_KEY);
        options.onWritten(numChannels);
      },
      onProblem: (error) => {
        const reason = error instanceof Error ? error.message : String(error);
        options.alarms.raise('backup_outdated', ALARM_KEY, {
          message: `the static channel backup is not up to date: ${reason}`,
        });
        logger.error({ err: error }, 'the channel backup could not be written');
      },
    });
  }

  /**
   * Restores whatever the `Recovery` options specify, and brings the backup file up to date. Must be called before the
   * node starts following the chain and joins the mesh. If the restore is refused, throws `BackupError` without
   * changing anything.
   */
  async start(
    { backup, scanFromHeight, birthHeight, addressGap, seed }: Recovery,
    signal?: AbortSignal,
  ): Promise<void> {
    const { chain, chainName, logger, feed, wallet, schedule } = this.#options;
    const gap = addressGap ?? this.#options.addressGap ?? RESTORE_GAP;
    const isFirstStart = feed.tip === undefined;
    if (backup !== undefined) await this.#restore(decodeBackup(backup, this.owner), scanFromHeight, gap);
    else if (scanFromHeight !== undefined || addressGap !== undefined || (isFirstStart && seed === 'restored'))
      await this.#beginAnew(scanFromHeight ?? (await firstHeightOfSeed(chain, chainName, birthHeight)), gap);
    else if (isFirstStart && seed === 'found') await this.#beginAnew(undefined, gap);
    const neededGap = wallet.widerGapNeeded();
    if (neededGap !== undefined)
      logger.warn(`this wallet has given out very many unpaid addresses: a restore needs --rescan-gap ${neededGap}`);
    if (feed.tip === undefined) this.#firstHeight = (await chain.tip()).height;
    const isStored = once(() => isAmong(this.#known()));
    const aside = await inSlices(
      this.#writer.start((each) => isStored()(each)),
      schedule,
      signal,
    );
    if (aside !== undefined)
      logger.warn(
        { file: aside },
        'set aside a channel backup that this node cannot read: `runnel backup verify` on that file says why',
      );
  }

  /** Connects to the peers of restored channels at the addresses in the backup. */
  async reachPeers(restored = this.#restored): Promise<void> {
    const peers = this.#options.peers;
    for (const { remoteNodeId, addresses } of restored) {
      for (const address of addresses) {
        try {
          await peers.connect(hexOf(remoteNodeId), address);
          break;
        } catch (error) {
          this.#options.logger.debug({ err: error }, 'a peer cannot be reached at an address in the backup');
        }
      }
    }
  }

  /** Persists the addresses of the restored channels' peers, so that we can still reach them after a restart. */
  suggestAddresses(restored: readonly BackupChannel[]): void {
    for (const { remoteNodeId, addresses } of restored) {
      if (addresses[0] !== undefined) this.#options.peers.suggestAddress(hexOf(remoteNodeId), addresses[0]);
    }
  }

  /** Whether the node started from an existing seed without a backup, and has had no channel since. */
  get isPastUnknown(): boolean {
    const { channels } = this.#options;
    if (this.#hasHadChannels || channels.nextIndex < UNKNOWN_PAST_BASE) return false;
    this.#hasHadChannels = channels.known().length > 0;
    return !this.#hasHadChannels;
  }

  /** Sets the single listener for changes to the backup's content. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  content(): BackupContent {
    return this.#writer.content();
  }

  /**
   * Plans a restore from a peer storage backup. This method runs every time a peer connects, so it must be cheap. To
   * save time, we skip the backup's entries for channels that are currently live, and do not verify their keys.
   */
  planFor(content: BackupContent, isIgnored: (channelIndex: number) => boolean): RestorePlan {
    const { channels, streams } = this.#options;
    const mayBeLost = ({ channelIndex }: KnownInBackup): boolean =>
      (channels.get(channelIndex) ?? streams.get(channelIndex)) === undefined && !isIgnored(channelIndex);
    const others = { channels: content.channels.filter(mayBeLost), streams: (content.streams ?? []).filter(mayBeLost) };
    return this.#plan({ ...content, ...others });
  }

  /** Returns an encoded backup of the current channels. */
  current(): { readonly text: string; readonly numChannels: number } {
    return this.#writer.current();
  }

  /**
   * Decodes a backup and plans a restore from it, without changing anything. Throws `BackupError` if the backup is
   * unusable.
   */
  verify(text: string): { readonly content: BackupContent; readonly plan: RestorePlan } {
    return atOnce(this.verifying(text));
  }

  /** Like `verify`, in steps. */
  *verifying(text: string): Steps<ReturnType<Backups['verify']>> {
    const content = yield* decodingBackup(text, this.owner);
    if (numChannelsIn(content) > 0) yield* this.#readEnded();
    for (const { channelIndex } of this.#options.signer.isRemote ? [] : content.channels) {
      const isDerived = this.#options.channels.get(channelIndex) !== undefined || this.#keys.has(channelIndex);
      void this.#keysOf(channelIndex).publicKeys;
      yield* countedAs(isDerived ? 1 : STEPS_PER_SLICE);
    }
    return { content, plan: this.#plan(content) };
  }

  changed(channel: LiveChannel): void {
    if (channel.isEnded) this.#ended.delete(channel.index);
    this.#writer.note(channel);
  }

  /** Call this for each stream channel that a turn changed, once the turn is on disk. */
  streamChanged(stream: Stream, before: Stream | undefined): void {
    if (isBackedUp(stream) !== (before !== undefined && isBackedUp(before))) this.#writer.noteStreams();
  }

  peerConnected(nodeId: NodeId): void {
    this.#writer.notePeer(nodeId);
  }

  blockConnected(): void {
    this.#writer.retry();
  }

  // `persist`, `committed` and `reset` implement the dispatcher's participant interface.

  persist(): void {}

  committed(): void {
    this.#writer.committed();
  }

  reset(): void {}

  async #restore(content: BackupContent, givenHeight: number | undefined, gap: number): Promise<void> {
    const { channels, streams, signer, chainHash, feed, dispatcher, logger } = this.#options;
    const { restored, refused, streams: restoredStreams, nextChannelIndex } = this.#plan(content);
    const scanFromHeight = Math.min(content.scanFromHeight, givenHeight ?? Infinity);
    for (const channel of refused)
      logger.warn(
        { channelId: channelIdIn(channel) },
        'a channel of the backup was not restored: this node already knows it',
      );
    const hasChannels = content.channels.length > 0 || content.streams !== undefined;
    if (restored.length + restoredStreams.length === 0 && (hasChannels || feed.tip !== undefined)) return;
    this.#requireUnused();
    const from = await this.#blockBefore(scanFromHeight);
    this.#options.wallet.watchForRestore(gap);
    this.suggestAddresses(restored);
    await dispatcher.inTurn((turn) => {
      channels.recover(restored.map(withoutAddresses), chainHash, nextChannelIndex, turn);
      for (const stream of restoredStreams) streams.put(fromBackup(stream, signer.streams));
      feed.rewindTo(from);
    });
    this.#restored = restored;
    logger.info(
      { numChannels: restored.length, numStreams: restoredStreams.length, fromHeight: scanFromHeight },
      'the channels are restored: the node reads old blocks, then asks the peers to close',
    );
  }

  #plan(content: BackupContent): RestorePlan {
    const known = numChannelsIn(content) === 0 ? [] : this.#known();
    // A node with a validating signer derives no keys. The signer checks them if it is restored too.
    return planRestore(
      content,
      known,
      this.#options.signer.isRemote ? undefined : { channel: (index) => this.#keysOf(index) },
    );
  }

  /** Deriving a channel's keys takes several milliseconds, and over a hundred peers may return the same channel. */
  #keysOf(index: number): Keys {
    const { channels, signer } = this.#options;
    const known = channels.get(index)?.keys.channel ?? this.#keys.get(index);
    if (known !== undefined) return known;
    const keys = { publicKeys: signer.channel(index).publicKeys };
    this.#keys.set(index, keys);
    return keys;
  }

  /** Sets up the node for a previously used seed when no channel backup is available. */
  async #beginAnew(scanFromHeight: number | undefined, gap: number): Promise<void> {
    const { channels, chainHash, feed, dispatcher, randomBytes, logger } = this.#options;
    this.#requireUnused();
    const from = scanFromHeight === undefined ? undefined : await this.#blockBefore(scanFromHeight);
    if (from !== undefined) this.#options.wallet.watchForRestore(gap);
    const [a = 0, b = 0, c = 0, d = 0] = randomBytes(4);
    const random = ((a << 24) | (b << 16) | (c << 8) | d) >>> 0;
    await dispatcher.inTurn((turn) => {
      if (channels.nextIndex === 0)
        channels.recover([], chainHash, UNKNOWN_PAST_BASE + (random % UNKNOWN_PAST_RANGE), turn);
      if (from !== undefined) feed.rewindTo(from);
    });
    if (from === undefined)
      logger.warn(
        'the seed is not new, but its earlier on-chain funds and channels are not restored: see --rescan-from and --restore-backup',
      );
    else logger.info({ fromHeight: scanFromHeight }, "searching the chain for the wallet's UTXOs");
    logger.info('if this seed had channels, `runnel connect` to one of their peers: it may have a peer storage backup');
  }

  /**
   * Throws if the node has a live channel that was not restored from a backup. A restore replays old blocks, and such a
   * channel must not process those blocks a second time.
   */
  #requireUnused(): void {
    const own = [...this.#options.channels.all()].filter(({ data }) => !data.isRecovered);
    if (own.length === 0) return;
    throw new BackupError(
      'backup_node_in_use',
      `expected a node without channels of its own, got one with ${own.length}: restore on an empty data folder`,
      { numChannels: own.length },
    );
  }

  async #blockBefore(height: number): Promise<{ readonly height: number; readonly hash: string }> {
    const { chain, feed, follower } = this.#options;
    await follower.undoStaleBlocks();
    const tip = await chain.tip();
    const before = Math.max(0, Math.min(height - 1, tip.height, feed.tip?.height ?? tip.height));
    try {
      return await chain.blockAt(before);
    } catch (error) {
      if (!(error instanceof NeedsFullNodeError)) throw error;
      const what = `restore from block ${height}, which is below its checkpoint`;
      throw new NeedsFullNodeError(`${what} (without a backup, --rescan-from may name a later block)`);
    }
  }

  /** Returns all stored Lightning and stream channels, including closed ones. */
  #known(): KnownChannels {
    const { channels, streamStore } = this.#options;
    atOnce(this.#readEnded());
    const live = [...channels.all()]
      .filter(({ lifecycle }) => lifecycle !== 'opening')
      .map(({ data }) => knownAs(data));
    // A damaged row must not look like a lost database. Its index is enough to recognize it.
    const others = [...channels.endedIndexes(), ...streamStore.damaged()].map((channelIndex) => ({
      channelIndex,
      funding: undefined,
    }));
    return [...live, ...this.#ended.values(), ...streamStore.known(), ...others];
  }

  /** Updates `#ended`, which also has the live channels that could not be started. */
  *#readEnded(): Steps {
    const { channels } = this.#options;
    const indexes = new Set(channels.storedIndexes().filter((index) => channels.get(index) === undefined));
    for (const index of this.#ended.keys()) if (!indexes.has(index)) this.#ended.delete(index);
    for (const index of indexes) {
      if (this.#ended.has(index)) continue;
      const data = channels.stored(index);
      if (data !== undefined) this.#ended.set(index, knownAs(data));
      yield* countedAs(STEPS_PER_STORED_CHANNEL);
    }
  }

  #addressesOf(nodeId: NodeId): string[] {
    const { peers, gossip } = this.#options;
    const [reached, said] = [peers.address(nodeId), peers.saidAddress(nodeId)];
    // Put `reached` first, since it is the only address at which we have successfully connected to the peer.
    return [reached, ...announcedAddresses(gossip.store, nodeId), said].filter((address) => address !== undefined);
  }
}
