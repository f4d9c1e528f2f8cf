import { negotiated } from '../../../../../machines/channel/context.ts';
import type { ChannelData, Funding } from '../../../../../machines/channel/data.ts';
import { basepointsOf } from '../../../../../machines/channel/spending.ts';
import { obscuringFactor } from '../../../../../machines/commitment/commitment-number.ts';
import { newSecrets } from '../../../../../machines/tower/revocations.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import {
  coverMessages,
  type ChannelCover,
  type ChannelStanding,
  type OwnMessage,
} from '../../../../../protocols/watchtower/own-messages.ts';
import { outpointKey } from '../../../../bitcoin/sweep/sweep.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import type { CoverOptions } from '../cover-options.ts';

type KnowledgeOptions = Pick<CoverOptions, 'channels' | 'signer' | 'penaltyScript'>;

/** The tower has a channel this far. */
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
  /** The tower watches these open channels, and the disk has never heard of them. */
  readonly unknown: readonly Funding[];
}

/**
 * Remembers how far a tower knows each channel. What it lacks is the difference to the channel's row, which holds all
 * secrets in at most 49 entries. So nothing is queued, and a day's backlog is no larger than a second's.
 */
export class TowerKnowledge {
  readonly #options: KnowledgeOptions;
  /** By the channel's index. A channel stays here after its end, until the tower has been told to forget it. */
  #known = new Map<number, Progress>();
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
    const live = byName([...channels.all()].map(({ data }) => data));
    const onDisk = standings.every((standing) => live.has(nameOf(standing))) ? live : byName(channels.known());
    const outdated: LiveChannel[] = [];
    const unknown: Funding[] = [];
    this.#known = new Map();
    this.#ahead = new Set();
    for (const standing of standings) {
      const data = onDisk.get(nameOf(standing));
      if (data === undefined) {
        if (standing.isOpen) unknown.push(standing.funding);
      } else if (isBeyond(standing, progressOf(data))) {
        this.#ahead.add(data.channelIndex);
        const channel = channels.get(data.channelIndex);
        if (channel !== undefined) outdated.push(channel);
      } else {
        this.#known.set(data.channelIndex, standing);
      }
    }
    return { outdated, unknown };
  }

  /** Whether the tower must be told something about this channel. */
  lacks({ index, data, isEnded }: LiveChannel): boolean {
    if (this.#ahead.has(index)) return false;
    const known = this.#known.get(index);
    if (isEnded) return known !== undefined;
    if (known === undefined)
      return isWatchable(data) && isBeyond(progressOf(data), { revocations: 0, ownRevocations: 0 });
    return isBeyond(progressOf(data), known);
  }

  get lacksAny(): boolean {
    const { channels } = this.#options;
    return this.#ended().length > 0 || [...channels.all()].some((channel) => this.lacks(channel));
  }

  /** Returns how many of the peer's commitments the tower can punish and the disk knows as revoked. */
  revocationsOf({ index }: LiveChannel): number {
    return this.#known.get(index)?.revocations ?? 0;
  }

  /** Must be called between turns, so that only what is on disk leaves the node. */
  batch(): Batch {
    const { channels } = this.#options;
    const ended = this.#ended();
    const messages = ended.map(([, { funding }]): OwnMessage => ({ type: 'forget', funding }));
    const covers = new Map<number, ChannelCover>();
    for (const channel of channels.all()) {
      const { index, data } = channel;
      if (data.funding === undefined || !this.lacks(channel)) continue;
      if (!this.#known.has(index)) messages.push(this.#watch(channel, data.funding));
      const knownRevocations = this.revocationsOf(channel);
      const secrets = newSecrets(data.remoteSecrets, knownRevocations);
      covers.set(index, { funding: data.funding, knownRevocations, secrets, ...progressOf(data) });
    }
    return {
      messages: [...messages, ...coverMessages([...covers.values()])],
      confirm: () => {
        for (const [index] of ended) this.#known.delete(index);
        for (const [index, cover] of covers) this.#known.set(index, cover);
      },
    };
  }

  /** Returns the messages by which the tower forgets all that the disk has too, and confirms that. */
  farewell(): OwnMessage[] {
    const forgets = [...this.#known.values()].map(({ funding }): OwnMessage => ({ type: 'forget', funding }));
    return [...forgets, ...coverMessages([])];
  }

  #ended(): [number, Progress][] {
    return [...this.#known].filter(([index]) => this.#options.channels.get(index) === undefined);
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

/** A node has revoked all of its commitments below the latest. */
const progressOf = ({ remoteRevocations, localCommitmentNumber }: ChannelData): Counts => ({
  revocations: remoteRevocations,
  ownRevocations: localCommitmentNumber,
});

const isBeyond = (one: Counts, other: Counts): boolean =>
  one.revocations > other.revocations || one.ownRevocations > other.ownRevocations;

const nameOf = ({ funding, revocationBasepoint }: Pick<ChannelStanding, 'funding' | 'revocationBasepoint'>): string =>
  `${outpointKey(funding)} ${hexOf(revocationBasepoint)}`;

const byName = (channels: readonly ChannelData[]): Map<string, ChannelData> =>
  new Map(channels.flatMap((data) => (data.funding ? [[nameOf({ ...data.local, funding: data.funding }), data]] : [])));
