import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData, Funding } from '../../../../machines/channel/data.ts';
import { basepointsOf } from '../../../../machines/channel/ending/spending.ts';
import { splicesOf } from '../../../../machines/channel/splice/fundings.ts';
import { obscuringFactor } from '../../../../machines/commitment/commitment-number.ts';
import { isSameOutpoint } from '../../../../machines/interactive/construction.ts';
import { fundingsToCover } from '../../../../machines/tower/covered-fundings.ts';
import { newSecrets } from '../../../../machines/tower/revocations.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import {
  coverMessages,
  type ChannelCover,
  type ChannelStanding,
  type OwnMessage,
} from '../../../../protocols/watchtower/own-messages.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import type { CoverOptions } from '../cover-options.ts';

type KnowledgeOptions = Pick<CoverOptions, 'channels' | 'signer' | 'penaltyScript' | 'blockHeight'>;

/** The tower has one funding of a channel this far. */
type Progress = Pick<ChannelStanding, 'funding' | 'revocations' | 'ownRevocations'>;

/** These messages bring the tower up to the disk. `confirm` must be called when the tower has answered them. */
export interface Batch {
  readonly messages: readonly OwnMessage[];
  confirm(): void;
}

/** The tower knows more than the disk does, so the disk is an old copy. */
export interface Excess {
  /** The tower has later states of these channels. */
  readonly outdated: readonly LiveChannel[];
  /** The tower has the same states of these channels, so they are no excess. */
  readonly agreed: LiveChannel[];
  /** The tower watches these open channels, and the disk has never heard of them. */
  readonly unknown: readonly Funding[];
}

/**
 * Remembers how far a tower knows each channel. What it lacks is the difference to the channel's row, which holds all
 * secrets in at most 49 entries. So nothing is queued, and a day's backlog is no larger than a second's.
 */
export class TowerKnowledge {
  readonly #options: KnowledgeOptions;
  /** By the channel's index. A funding stays here until the tower has been told to forget it. */
  #known = new Map<number, readonly Progress[]>();
  /**
   * The tower knows more of these channels than the disk. It is told nothing about them, least of all to forget them: it
   * has the only secrets of their later states, and may still punish when the node takes the channel for closed.
   */
  #ahead = new Set<number>();

  constructor(options: KnowledgeOptions) {
    this.#options = options;
  }

  /** Takes what the tower says at the start of a connection, in place of all that was known. */
  compare(standings: readonly ChannelStanding[]): Excess {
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
    const agreed = [...channels.all()].filter((each) => this.#known.has(each.index) && !this.lacks(each));
    return { outdated: [...this.#ahead].flatMap((index) => channels.get(index) ?? []), agreed, unknown };
  }

  /** Whether the tower must be told something about this channel. */
  lacks(channel: LiveChannel): boolean {
    return channel.isEnded ? this.#known.has(channel.index) : this.#lacking(channel).length > 0;
  }

  get lacksAny(): boolean {
    const { channels } = this.#options;
    return this.#needless().length > 0 || [...channels.all()].some((channel) => this.lacks(channel));
  }

  /** Returns how many of the peer's commitments the tower can punish on every funding, and the disk knows as revoked. */
  revocationsOf(channel: LiveChannel): number {
    const counts = this.#fundingsOf(channel).map((funding) => this.#find(channel.index, funding)?.revocations ?? 0);
    return counts.length === 0 ? 0 : Math.min(...counts);
  }

  /** Must be called between turns, so that only what is on disk leaves the node. */
  batch(): Batch {
    const needless = this.#needless();
    const messages = needless.map(([, funding]): OwnMessage => ({ type: 'forget', funding }));
    const covers: [number, ChannelCover][] = [];
    for (const channel of this.#options.channels.all()) {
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
        for (const [index, funding] of needless) this.#drop(index, funding);
        for (const [index, cover] of covers) this.#note(index, cover);
      },
    };
  }

  /** Returns the messages by which the tower forgets all that the disk has too, and confirms that. */
  farewell(): OwnMessage[] {
    const forgets = [...this.#known.values()].flat().map(({ funding }): OwnMessage => ({ type: 'forget', funding }));
    return [...forgets, ...coverMessages([])];
  }

  /** Returns the fundings that the tower is to watch. Once the channel ends on chain, those that it has stay. */
  #fundingsOf({ index, data }: LiveChannel): Funding[] {
    if (isWatchable(data)) return fundingsToCover(data, this.#options.blockHeight());
    return this.#known.get(index)?.map(({ funding }) => funding) ?? [];
  }

  #lacking(channel: LiveChannel): Funding[] {
    const { index, data } = channel;
    if (this.#ahead.has(index)) return [];
    const progress = progressOf(data);
    return this.#fundingsOf(channel).filter((funding) => isBeyond(progress, this.#find(index, funding) ?? NOTHING));
  }

  /** Returns the fundings that the tower may forget, each with the index of its channel. */
  #needless(): [number, Funding][] {
    return [...this.#known].flatMap(([index, known]) => {
      const channel = this.#options.channels.get(index);
      const wanted = channel === undefined ? [] : this.#fundingsOf(channel);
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

/** A channel from a backup has no secrets. One whose funding is spent comes too late: a tower reads no old blocks. */
export const isWatchable = ({ isRecovered, fundingSpend }: ChannelData): boolean =>
  !isRecovered && fundingSpend === undefined;

type Counts = Omit<Progress, 'funding'>;

const NOTHING: Counts = { revocations: 0, ownRevocations: 0 };

/** A node has revoked all of its commitments below the latest. */
const progressOf = ({ remoteRevocations, localCommitmentNumber }: ChannelData): Counts => ({
  revocations: remoteRevocations,
  ownRevocations: localCommitmentNumber,
});

const isBeyond = (one: Counts, other: Counts): boolean =>
  one.revocations > other.revocations || one.ownRevocations > other.ownRevocations;

/**
 * Tells whether the funding is the channel's, or may have been. The row does not keep the attempts that lost against
 * another, nor a splice that a reorg has undone.
 */
const mayHaveHad = (data: ChannelData, funding: Funding): boolean =>
  data.formerFundings !== undefined ||
  data.fundingSpend !== undefined ||
  [data, ...splicesOf(data), ...(data.otherOpenings ?? [])].some((each) => isSameOutpoint(funding, each.funding));

/** A channel keeps its basepoint through all splices, and a stranger cannot name it as it can a funding output. */
const keyOf = ({ revocationBasepoint }: Pick<ChannelStanding, 'revocationBasepoint'>): string =>
  hexOf(revocationBasepoint);

const byKey = (channels: readonly ChannelData[]): Map<string, ChannelData> =>
  new Map(channels.flatMap((data) => (data.funding ? [[keyOf(data.local), data]] : [])));
