import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData, Funding } from '../../../../machines/channel/data.ts';
import { basepointsOf } from '../../../../machines/channel/resolution/spending.ts';
import { splicesOf } from '../../../../machines/channel/splice/funding-views.ts';
import { obscuringFactor } from '../../../../machines/commitment/commitment-number.ts';
import { isSameOutpoint } from '../../../../machines/interactive/construction.ts';
import { fundingOutputsToCover } from '../../../../machines/tower/covered-outputs.ts';
import { newSecrets } from '../../../../machines/tower/revocations.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import {
  coverMessages,
  type ChannelCover,
  type ChannelStanding,
  type OwnMessage,
} from '../../../../protocols/watchtower/own-messages.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import type { TowerClientOptions } from '../client-options.ts';

type KnowledgeOptions = Pick<TowerClientOptions, 'channels' | 'signer' | 'penaltyScript' | 'blockHeight'>;

/** For one funding output, the number of commitments that each side has revoked, as far as the tower knows. */
type Progress = Pick<ChannelStanding, 'funding' | 'revocations' | 'ownRevocations'>;

/** The messages that bring the tower up to date. Call `confirm` when the tower has acknowledged them. */
export interface Batch {
  readonly messages: readonly OwnMessage[];
  confirm(): void;
}

/**
 * The result of comparing the tower's channel states with our database. Any entry in `outdated` or `unknown` means that
 * our database is stale.
 */
export interface TowerComparison {
  /** The channels for which the tower has a later state than our database. */
  readonly outdated: readonly LiveChannel[];
  /** The channels whose state at the tower matches ours. */
  readonly agreed: LiveChannel[];
  /** The open channels that are watched by the tower but missing from our database. */
  readonly unknown: readonly Funding[];
}

/**
 * Tracks which revocations a tower has for each channel, and builds the updates that the tower still needs. We compute
 * each update from the channel's secret store, so no queue is needed. The store represents all of the peer's secrets in
 * at most 49 entries, so an update is small even after the tower has been offline for a long time.
 */
export class TowerKnowledge {
  readonly #options: KnowledgeOptions;
  /**
   * Records how many revocations the tower knows of. The map is keyed by channel index, and each value has one entry
   * per funding output of the channel. An entry stays until the tower acknowledges our `forget` message for that
   * output.
   */
  #known = new Map<number, readonly Progress[]>();
  /**
   * The channels for which the tower has a later state than our database. We never ask the tower to update or forget
   * these channels, because the tower holds the only copy of the later revocation secrets. The tower may need those
   * secrets to punish a breach, even after we consider the channel closed.
   */
  #ahead = new Set<number>();
  /** The channels for which the tower may need a message. See `#unsettled`. */
  #changed: Set<number> | undefined;

  constructor(options: KnowledgeOptions) {
    this.#options = options;
  }

  /**
   * Compares our channels with `standings`, the channel states that the tower reports when we connect. The report also
   * replaces everything that we previously knew about the tower.
   */
  compare(standings: readonly ChannelStanding[]): TowerComparison {
    const { channels } = this.#options;
    const live = byKey([...channels.all()].map(({ data }) => data));
    const onDisk = standings.every((standing) => live.has(keyOf(standing))) ? live : byKey(channels.known());
    const unknown: Funding[] = [];
    this.#known = new Map();
    this.#ahead = new Set();
    for (const standing of standings) {
      const data = onDisk.get(keyOf(standing));
      if (data !== undefined && isBeyond(standing, progressOf(data))) this.#ahead.add(data.channelIndex);
      else if (data !== undefined && mayHaveHad(data, standing.funding)) this.#note(data.channelIndex, standing);
      else if (standing.isOpen) unknown.push(standing.funding);
    }
    for (const index of this.#ahead) this.#known.delete(index);
    for (const { index } of channels.all()) this.#changed?.add(index);
    for (const index of this.#known.keys()) this.#changed?.add(index);
    const agreed = [...channels.all()].filter((each) => this.#known.has(each.index) && !this.lacks(each));
    return { outdated: [...this.#ahead].flatMap((index) => channels.get(index) ?? []), agreed, unknown };
  }

  /** Whether the tower needs an update for this channel. */
  lacks(channel: LiveChannel): boolean {
    return channel.isEnded ? this.#known.has(channel.index) : this.#lacking(channel).length > 0;
  }

  get lacksAny(): boolean {
    const { channels } = this.#options;
    const unsettled = this.#unsettled();
    return (
      this.#needless(unsettled).length > 0 ||
      unsettled.flatMap((index) => channels.get(index) ?? []).some((channel) => this.lacks(channel))
    );
  }

  /**
   * Returns how many of the channel's revoked commitments the tower can punish. If the channel has several funding
   * outputs, returns the lowest count among them.
   */
  revocationsOf(channel: LiveChannel): number {
    const counts = this.#fundingOutputsOf(channel).map(
      (funding) => this.#find(channel.index, funding)?.revocations ?? 0,
    );
    return counts.length === 0 ? 0 : Math.min(...counts);
  }

  /** Yields the channels in which the tower could punish a breach. */
  *punishable(): Generator<LiveChannel, void> {
    for (const index of this.#known.keys()) {
      const channel = this.#options.channels.get(index);
      if (channel !== undefined && this.revocationsOf(channel) > 0 && isWatchable(channel.data)) yield channel;
    }
  }

  /**
   * Builds the messages that bring the tower up to date. Must be called between turns, so that we send only data that
   * is already committed to the database.
   */
  batch(): Batch {
    const unsettled = this.#unsettled();
    const needless = this.#needless(unsettled);
    const messages = needless.map(([, funding]): OwnMessage => ({ type: 'forget', funding }));
    const covers: [number, ChannelCover][] = [];
    for (const channel of unsettled.flatMap((index) => this.#options.channels.get(index) ?? [])) {
      const { index, data } = channel;
      for (const funding of this.#lacking(channel)) {
        const known = this.#find(index, funding);
        if (known === undefined) messages.push(this.#watch(channel, funding));
        const knownRevocations = known?.revocations ?? 0;
        const secrets = newSecrets(data.remoteSecrets, knownRevocations);
        covers.push([index, { funding, knownRevocations, secrets, ...progressOf(data) }]);
      }
    }
    return {
      messages: [...messages, ...coverMessages(covers.map(([, cover]) => cover))],
      confirm: () => {
        for (const index of unsettled) this.#changed?.add(index);
        for (const [index, funding] of needless) this.#drop(index, funding);
        for (const [index, cover] of covers) this.#note(index, cover);
      },
    };
  }

  /**
   * Returns the messages that ask the tower to delete our data: one `forget` per funding output, and then an empty
   * `cover` message so that the tower sends an acknowledgment. We send no `forget` for a channel if the tower's state
   * of that channel is newer than ours.
   */
  farewell(): OwnMessage[] {
    const forgets = [...this.#known.values()].flat().map(({ funding }): OwnMessage => ({ type: 'forget', funding }));
    return [...forgets, ...coverMessages([])];
  }

  /**
   * Returns the funding outputs that the tower should watch. Once the channel has closed on chain, returns only the
   * outputs that the tower is already watching.
   */
  #fundingOutputsOf({ index, data }: LiveChannel): Funding[] {
    if (isWatchable(data)) return fundingOutputsToCover(data, this.#options.blockHeight());
    return this.#known.get(index)?.map(({ funding }) => funding) ?? [];
  }

  /**
   * Returns the indexes of the channels for which the tower needs a message, or will once a splice is deep enough. Any
   * other channel is not examined again until it changes, so a payment costs the same with any number of channels.
   */
  #unsettled(): number[] {
    const { channels } = this.#options;
    if (this.#changed === undefined) {
      this.#changed = channels.watch();
      for (const index of this.#known.keys()) this.#changed.add(index);
    }
    for (const index of this.#changed) {
      const channel = channels.get(index);
      const isDue = channel !== undefined && (this.lacks(channel) || this.#fundingOutputsOf(channel).length > 1);
      if (!isDue && this.#needless([index]).length === 0) this.#changed.delete(index);
    }
    return [...this.#changed].sort((a, b) => a - b);
  }

  #lacking(channel: LiveChannel): Funding[] {
    const { index, data } = channel;
    if (this.#ahead.has(index)) return [];
    const progress = progressOf(data);
    return this.#fundingOutputsOf(channel).filter((funding) =>
      isBeyond(progress, this.#find(index, funding) ?? NOTHING),
    );
  }

  /** Returns the funding outputs that the tower may forget, each with the index of its channel. */
  #needless(indexes: readonly number[]): [number, Funding][] {
    return indexes.flatMap((index) => {
      const known = this.#known.get(index) ?? [];
      const channel = this.#options.channels.get(index);
      const wanted = channel === undefined ? [] : this.#fundingOutputsOf(channel);
      return known
        .filter(({ funding }) => !wanted.some((each) => isSameOutpoint(each, funding)))
        .map(({ funding }): [number, Funding] => [index, funding]);
    });
  }

  #find(index: number, funding: Funding): Progress | undefined {
    return this.#known.get(index)?.find((each) => isSameOutpoint(each.funding, funding));
  }

  #note(index: number, progress: Progress): void {
    this.#known.set(index, [...this.#without(index, progress.funding), progress]);
  }

  #drop(index: number, funding: Funding): void {
    const rest = this.#without(index, funding);
    if (rest.length === 0) this.#known.delete(index);
    else this.#known.set(index, rest);
  }

  #without(index: number, funding: Funding): Progress[] {
    return this.#known.get(index)?.filter((each) => !isSameOutpoint(each.funding, funding)) ?? [];
  }

  #watch(channel: LiveChannel, funding: Funding): OwnMessage {
    const data = negotiated(channel.data);
    const terms = {
      obscuringFactor: obscuringFactor(basepointsOf(data)),
      revocationBasepointSecret: this.#options.signer.channel(channel.index).revocationBasepointSecret(),
      delayedPaymentBasepoint: data.remote.delayedPaymentBasepoint,
      toSelfDelay: data.local.toSelfDelay,
      payoutScript: this.#options.penaltyScript(channel),
    };
    return { type: 'watch', funding, terms };
  }
}

/**
 * Returns whether a tower can start watching the channel. That is impossible in two cases:
 * - The channel was restored from a backup, so we do not have the peer's revocation secrets.
 * - The funding output is already spent. Towers do not rescan old blocks, so the tower would miss the spend.
 */
export const isWatchable = ({ isRecovered, fundingSpend }: ChannelData): boolean =>
  !isRecovered && fundingSpend === undefined;

type Counts = Omit<Progress, 'funding'>;

const NOTHING: Counts = { revocations: 0, ownRevocations: 0 };

/**
 * Returns how many commitments each side has revoked. Commitment numbers start at 0, so the number of commitments that
 * we have revoked equals our current commitment number.
 */
const progressOf = ({ remoteRevocations, localCommitmentNumber }: ChannelData): Counts => ({
  revocations: remoteRevocations,
  ownRevocations: localCommitmentNumber,
});

const isBeyond = (one: Counts, other: Counts): boolean =>
  one.revocations > other.revocations || one.ownRevocations > other.ownRevocations;

/**
 * Returns whether `funding` is, or may once have been, a funding output of the channel.
 *
 * If the channel has been spliced or closed, we always return true, because `data` may no longer list every funding
 * output. An output is removed from `data` if its RBF attempt was replaced, or if a reorg undid its splice.
 */
const mayHaveHad = (data: ChannelData, funding: Funding): boolean =>
  data.formerFundings !== undefined ||
  data.fundingSpend !== undefined ||
  [data, ...splicesOf(data), ...(data.otherOpenings ?? [])].some((each) => isSameOutpoint(funding, each.funding));

/**
 * Identifies a channel by our revocation basepoint. The funding outpoint would be a poor key: it changes with each
 * splice, and an attacker could reuse it for another channel.
 */
const keyOf = ({ revocationBasepoint }: Pick<ChannelStanding, 'revocationBasepoint'>): string =>
  hexOf(revocationBasepoint);

const byKey = (channels: readonly ChannelData[]): Map<string, ChannelData> =>
  new Map(channels.flatMap((data) => (data.funding ? [[keyOf(data.local), data]] : [])));
