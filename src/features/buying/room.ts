/** Says how much the node's channels can receive, by the rules that decide on each HTLC when it comes. */
import { equals } from 'uint8arrays';
import { inboundIdOf } from '../../../machines/channel/announcement/short-ids.ts';
import { freeSlots, slotKindOf } from '../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { isOpen } from '../../../machines/channel/lifecycle.ts';
import { receivableMsat } from '../../../machines/channel/splice/peer-reserve.ts';
import { isNearExposureLimit } from '../../../machines/channel/updates/fee-exposure.ts';
import { MAX_MSAT, maxOf, minOf, sumOf, toMsat, type Msat } from '../../../protocols/units.ts';
import { hasFunding } from '../../lightning/chain/zero-conf-watch.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { awaitsSplice, exposureMsat } from '../../lightning/channels/splicing/splice-exposure.ts';
import { hasHtlcs } from '../../lightning/fees/htlcs-at-stake.ts';
import { hintedAmong } from '../../lightning/payments/receiving/route-hints.ts';
import type { BuyerParts } from './parts.ts';
import type { Providers } from './providers.ts';
import type { Purchases } from './purchases.ts';
import { idleReceivableMsat, Shortlists } from './shortlist.ts';
import type { Trust } from './trust.ts';

/** The node counts on an open channel for so long after it has stopped taking payments. */
const ABSENCE_MS = 30 * 60_000;
/** It counts on a new channel for so many blocks after its opening, and again after its funding has the needed depth. */
export const WAITING_BLOCKS = 6;
/** A stranger can open one channel after another that never confirms, so the node waits for strangers once in so many blocks. */
const STRANGERS_BLOCKS = 144;
/** Strangers can open unfunded channels for nothing, so only so many are looked for in the mempool. */
const MAX_LOOKS = 4;
/** Open invoices count as at most so many further payments of the same amount, since a visitor can cause any number. */
const PAYMENTS_AHEAD = 2n;

/** These keep a channel from receiving what its peer holds. */
export type Hindrance = 'chain' | 'offline' | 'new' | 'busy' | 'splice' | 'trust' | 'risk';

/** For these a channel fails an HTLC that its peer can afford. */
export type Refusal = 'reserve' | 'unbought' | 'funding' | 'splice' | 'trust' | 'risk' | 'slots';

export interface Room {
  /** A payment of up to this amount arrives now. */
  readonly nowMsat: Msat;
  /** The node counts on this much once the hindrances are over. HTLCs in flight do not lessen it: jamming must not make the node buy. */
  readonly soonMsat: Msat;
  /** No peer forwards less than this. */
  readonly leastMsat: Msat;
  /** The one that holds back most comes first. A channel that the node no longer counts on has its hindrance here too. */
  readonly hindrances: readonly Hindrance[];
}

interface Share extends Omit<Room, 'hindrances'> {
  readonly channel: LiveChannel;
  readonly hindrance: Hindrance | undefined;
  readonly heldBackMsat: Msat;
}

export class Rooms {
  readonly #parts: BuyerParts;
  readonly #purchases: Purchases;
  readonly #providers: Providers;
  readonly #trust: Trust;
  readonly #shortlists: Shortlists;
  /** At this height the node last began to wait for a stranger's funding. */
  #strangersHeight = -Infinity;

  constructor(parts: BuyerParts, purchases: Purchases, providers: Providers, trust: Trust) {
    this.#parts = parts;
    this.#purchases = purchases;
    this.#providers = providers;
    this.#trust = trust;
    this.#shortlists = new Shortlists(parts);
  }

  /**
   * Returns the room for a payment. It stops looking once the room `isEnough`, so the node may have more. An unannounced
   * channel counts for `nowMsat` only if the invoice names it: by one of the ids `hinted`, or as a new invoice would.
   */
  find(
    wantedMsat: Msat = MAX_MSAT,
    hinted?: ReadonlySet<bigint>,
    isEnough: (room: Room) => boolean = ({ nowMsat }) => nowMsat >= wantedMsat,
  ): Room {
    const named = hinted === undefined ? [] : [...hinted].flatMap((id) => this.#parts.channels.withKey(hintIdsOf, id));
    return this.#shortlists.examine((best) => this.#roomIn(new Set([...best, ...named]), wantedMsat, hinted), isEnough);
  }

  #roomIn(channels: Iterable<LiveChannel>, wantedMsat: Msat, hinted: ReadonlySet<bigint> | undefined): Room {
    const shares: Share[] = [];
    for (const channel of channels) {
      if (!this.#isOpen(channel)) continue;
      const share = this.#shareOf(channel);
      const isEnough = share.nowMsat >= wantedMsat && share.leastMsat <= wantedMsat;
      if (isEnough && isAnnounced(channel) && !this.#trust.isOnTrust(channel)) return { hindrances: [], ...share };
      shares.push(share);
    }
    const reached = this.#reached(shares, hinted).filter(({ nowMsat }) => nowMsat > 0n);
    const trusted = reached.filter(({ channel }) => this.#trust.isOnTrust(channel));
    const trustedMsat = sumOf(trusted.map(({ nowMsat }) => nowMsat));
    const untrustedMsat = trustedMsat === 0n ? 0n : maxOf(0n, trustedMsat - this.#trust.leftMsat());
    const hindrances = [...shares, { hindrance: 'trust', heldBackMsat: untrustedMsat } as const]
      .filter(({ heldBackMsat }) => heldBackMsat > 0n)
      .sort((a, b) => Number(b.heldBackMsat - a.heldBackMsat))
      .flatMap(({ hindrance }) => hindrance ?? []);
    return {
      nowMsat: sumOf(reached.map(({ nowMsat }) => nowMsat)) - untrustedMsat,
      soonMsat: sumOf(shares.map(({ soonMsat }) => soonMsat)),
      leastMsat: reached.map(({ leastMsat }) => leastMsat).reduce(minOf, reached[0]?.leastMsat ?? 1n),
      hindrances,
    };
  }

  /**
   * Says why one of the channels would fail its part of a payment, whatever room the others have. The payee does not
   * choose the channel: the payer does, or a peer that has several. And a payer may give up after the payee's refusal.
   */
  refusalOf(amountMsat: Msat): Refusal | undefined {
    const partsIn = (channels: LiveChannel[]): { channel: LiveChannel; amountMsat: Msat }[] =>
      channels
        .filter(({ lifecycle, value }) => lifecycle === 'normal' && value.connection === 'online')
        .map((channel) => ({ channel, amountMsat: minOf(amountMsat, this.#idleMsat(channel)) }));
    const parts = this.#shortlists.examine(partsIn, (all) => sumOf(all.map((part) => part.amountMsat)) >= amountMsat);
    for (const part of parts) {
      const refusal = this.#refusalBy(part.channel, part.amountMsat);
      if (refusal !== undefined) return refusal;
    }
    if (this.#parts.reserve.refusesAny(parts, amountMsat)) return 'reserve';
    // A Runnel peer waits for a slot for HTLCs with an output, so the payment fails only if none becomes free in time.
    const carrying = parts.filter((part) => part.amountMsat > 0n);
    return carrying.length > 0 && carrying.every((part) => lacksSlot(part.channel, part.amountMsat))
      ? 'slots'
      : undefined;
  }

  /** Tells whether a peer has offered an HTLC with this hash, on which the node has not decided yet. */
  isArriving(paymentHash: Uint8Array): boolean {
    for (const { htlcs, lifecycle } of this.#parts.channels.where(hasHtlcs)) {
      if (lifecycle !== 'normal') continue;
      for (const { details, removal } of htlcs.rows())
        if (details.direction === 'received' && removal === undefined && equals(details.paymentHash, paymentHash))
          return true;
    }
    return false;
  }

  /** Tells whether a channel has room on which the node does not count, since it takes no payments. */
  hasDeadChannel(): boolean {
    return [...this.#parts.channels.all()].some((channel) => {
      if (!this.#isOpen(channel)) return false;
      const { soonMsat, heldBackMsat } = this.#shareOf(channel);
      return soonMsat === 0n && heldBackMsat > 0n;
    });
  }

  /** Returns how much of an amount the channels could not receive if the open invoices, other than `own`, were paid first. */
  overbookedMsat(amountMsat: Msat, own?: Uint8Array): Msat {
    const aheadMsat = PAYMENTS_AHEAD * amountMsat;
    const wantedMsat = amountMsat + aheadMsat;
    const { soonMsat } = this.find(wantedMsat, undefined, (room) => room.soonMsat >= wantedMsat);
    if (soonMsat >= wantedMsat) return 0n;
    const openMsat = this.#parts.payments.openInvoicesMsat(soonMsat, own);
    return maxOf(0n, amountMsat + minOf(openMsat, aheadMsat) - soonMsat);
  }

  /** Returns the inbound liquidity of unknown peers' new channels, whose funding transactions are in the mempool. */
  async strangersMsat(): Promise<Msat> {
    const { channels, chain, feed } = this.#parts;
    const isPatient = (): boolean => feed.height < this.#strangersHeight + WAITING_BLOCKS;
    const mayWait = isPatient() || feed.height >= this.#strangersHeight + STRANGERS_BLOCKS;
    if (chain.light !== undefined || !mayWait) return 0n;
    const waiting = channels.where(isConfirming).filter((each) => this.#isStrangers(each) && this.#isRecent(each));
    const rooms = waiting
      .slice(-MAX_LOOKS)
      .map(async (each) => ((await hasFunding(chain, each).catch(() => false)) ? this.#idleMsat(each) : 0n));
    const sumMsat = sumOf(await Promise.all(rooms));
    if (sumMsat > 0n && !isPatient()) this.#strangersHeight = feed.height;
    return sumMsat;
  }

  #isOpen(channel: LiveChannel): boolean {
    return isOpen(channel.lifecycle) && !this.#trust.isUnbought(channel);
  }

  #shareOf(channel: LiveChannel): Share {
    const { channels, channelPolicy, reserve, risk, updates, waking } = this.#parts;
    const { data, htlcs } = channel;
    const idleMsat = this.#idleMsat(channel);
    const leastMsat = maxOf(data.local.htlcMinimumMsat, updates.theirs(channel)?.htlcMinimumMsat ?? 1n);
    if (!channel.takesPayments || channels.isFrozen(channel.index)) {
      const soonMsat = this.#isExpected(channel) ? idleMsat : 0n;
      const hindrance = channel.lifecycle === 'normal' ? 'offline' : 'new';
      return { channel, nowMsat: 0n, soonMsat, leastMsat, hindrance, heldBackMsat: idleMsat };
    }
    let nowMsat = idleMsat;
    let hindrance: Hindrance | undefined;
    const limit = (cause: Hindrance, mostMsat: Msat): void => {
      if (mostMsat < nowMsat) [nowMsat, hindrance] = [maxOf(0n, mostMsat), cause];
    };
    if (waking.isChainOld) limit('chain', 0n);
    if (isNearExposureLimit(negotiated(data), channelPolicy, htlcs)) limit('risk', 0n);
    if (htlcs.size > 0) limit('busy', receivableMsat(negotiated(data), htlcs, channelPolicy));
    if (awaitsSplice(data)) limit('splice', toMsat(reserve.maxUnbackedSat) - exposureMsat(channel));
    const riskMsat = risk.receivableMsat(channel);
    // The amount on trust has a limit for all channels together, which is the one to name if it is lower.
    if (!this.#trust.isOnTrust(channel) || riskMsat < this.#trust.leftMsat()) limit('risk', riskMsat);
    return { channel, nowMsat, soonMsat: idleMsat, leastMsat, hindrance, heldBackMsat: idleMsat - nowMsat };
  }

  #refusalBy(channel: LiveChannel, partMsat: Msat): Refusal | undefined {
    if (partMsat === 0n) return undefined;
    if (!channel.isFunded) return 'funding';
    if (this.#trust.isOnTrust(channel)) {
      if (this.#trust.isUnbought(channel)) return 'unbought';
      if (this.#parts.zeroConfWatch.isAbsent(channel)) return 'funding';
      if (this.#trust.leftMsat() < partMsat) return 'trust';
    }
    const { nowMsat, hindrance } = this.#shareOf(channel);
    return nowMsat < partMsat && (hindrance === 'splice' || hindrance === 'risk') ? hindrance : undefined;
  }

  #idleMsat(channel: LiveChannel): Msat {
    return idleReceivableMsat(channel, this.#parts.channelPolicy);
  }

  /** Tells whether the node still counts on a channel that takes no payment now. */
  #isExpected(channel: LiveChannel): boolean {
    const { channels, clock } = this.#parts;
    if (channels.isFrozen(channel.index) || this.#providers.cheated(channel.nodeId) !== undefined) return false;
    if (channel.lifecycle === 'normal') return clock.now() < (channel.unusableSinceMs ?? Infinity) + ABSENCE_MS;
    return !this.#isStrangers(channel) && this.#isRecent(channel);
  }

  #isRecent({ data: { confirmation, minimumDepth, openedAtHeight } }: LiveChannel): boolean {
    const sinceHeight = confirmation === undefined ? openedAtHeight : confirmation.blockHeight + minimumDepth;
    return this.#parts.feed.height < sinceHeight + WAITING_BLOCKS;
  }

  /** Tells whether only the word of a peer that owes nothing stands for the channel's funding. */
  #isStrangers({ data, index, isFunded }: LiveChannel): boolean {
    if (isFunded || data.isOpener) return false;
    return !this.#purchases.ofChannel(index).some(({ state }) => state === 'confirming');
  }

  /** Returns the channels that a payer can find. A peer that has sent no terms can be in no hint, but can pay by itself. */
  #reached(shares: readonly Share[], hinted: ReadonlySet<bigint> | undefined): Share[] {
    const needsHint = ({ channel }: Share): boolean =>
      channel.lifecycle === 'normal' && !isAnnounced(channel) && this.#parts.updates.theirs(channel) !== undefined;
    const hidden = shares.filter(needsHint);
    const named =
      hinted === undefined
        ? hintedAmong(hidden, ({ channel, nowMsat, heldBackMsat }) => ({
            isUsable: channel.takesPayments,
            receivableMsat: nowMsat + heldBackMsat,
          }))
        : hidden.filter(({ channel }) => hinted.has(inboundIdOf(channel) ?? -1n));
    return [...shares.filter((share) => !needsHint(share)), ...named];
  }
}

const hintIdsOf = (channel: LiveChannel): (bigint | undefined)[] => [inboundIdOf(channel)];
const lacksSlot = ({ data, htlcs }: LiveChannel, amountMsat: Msat): boolean =>
  freeSlots(negotiated(data), htlcs, 'remote', slotKindOf(data.local, amountMsat)) === 0;
const isConfirming = ({ lifecycle }: LiveChannel): boolean => lifecycle === 'confirming';
const isAnnounced = ({ value }: LiveChannel): boolean => value.announcement === 'announced';
