import { equals } from 'uint8arrays';
import { areNodesInOrder, channelAnnouncementClaims } from '../../../protocols/gossip/channel-announcement.ts';
import { channelUpdateClaims, updateDirection } from '../../../protocols/gossip/channel-update.ts';
import { GossipError } from '../../../protocols/gossip/errors.ts';
import { decodeGossip, isGossip, type Gossip, type GossipOf } from '../../../protocols/gossip/gossip-message.ts';
import { nodeAnnouncementClaims } from '../../../protocols/gossip/node-announcement.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { UnknownMessageError, WireError } from '../../../protocols/wire/errors.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import type { FundingCheck, FundingFault, FundingOutput, UncheckedFunding } from './funding-check.ts';
import type { GossipLimits } from './limits.ts';
import { ACCEPT, ignore, later, REJECT_MALFORMED, REJECT_SIGNATURE, type GossipOutcome } from './outcome.ts';
import { PendingGossip } from './pending.ts';
import { areAddressesSound, isAnnounced, knownUpdateFault, nodeFault, updateFault, type Known } from './rules.ts';
import type { GossipStore } from './store.ts';
import { admit, type LightGossip } from './unchecked.ts';
import type { SignatureChecker } from './verify/signature-checker.ts';

export interface GossipValidatorOptions {
  readonly self: NodeId;
  readonly chainHash: Uint8Array;
  readonly funding: FundingCheck;
  readonly light?: LightGossip | undefined;
  readonly isChosen: (peer: NodeId) => boolean;
  readonly store: GossipStore;
  readonly clock: Clock;
  readonly limits: GossipLimits;
  readonly signatures: SignatureChecker;
  /**
   * Called at once when a message is in the store, so that messages about a channel come after its announcement.
   * `isOwnFirst` marks this node's first update of a channel.
   */
  readonly onAccepted: (gossip: Gossip, from: NodeId, isOwnFirst?: boolean) => void;
  readonly onOutcome: (outcome: GossipOutcome, from: NodeId) => void;
}

/**
 * Says where a message came from. `solicited` means that we asked for the message, made it ourselves or have counted it
 * already, so that it does not count towards its sender's rate.
 */
export interface Provenance {
  readonly from: NodeId;
  readonly solicited: boolean;
}

type Announcement = GossipOf<'channel_announcement'>;

/** Holds an announcement that is being checked, and the peers whose announcements of the same channel wait for it. */
interface Checking {
  readonly announcement: Announcement;
  readonly done: Promise<unknown>;
  readonly waiting: Set<NodeId>;
}

/**
 * Decides what this node believes and passes on, by BOLT 7's rules for receivers.
 *
 * The verdict is 'reject' for messages that no node should have passed on: bytes that are no gossip message, and
 * messages that their origin did not sign. It is 'ignore' for everything that may be early, late, or true on another
 * node's view of the chain, so nobody is punished for it. It is 'later' for messages that this node cannot judge now,
 * because it has no room or the chain does not answer. An accepted message is in the store when the verdict is given.
 */
export class GossipValidator {
  readonly #options: GossipValidatorOptions;
  readonly #pending: PendingGossip;
  readonly #perForwarder: RateLimiter;
  readonly #perOrigin: RateLimiter;
  readonly #perStranger: RateLimiter;
  readonly #blacklist: BoundedMap<NodeId, true>;
  /**
   * The announcements that are being checked. Other messages about their channels wait for them, even if they arrive at
   * the same moment.
   */
  readonly #inFlight = new Map<bigint, Checking>();
  /** The number of blocks that have come since the start. */
  #blocks = 0;

  constructor(options: GossipValidatorOptions) {
    const { clock, limits } = options;
    this.#options = options;
    this.#pending = new PendingGossip(options.self, limits.maxPending);
    this.#perForwarder = new RateLimiter(clock, limits.perForwarder, limits.maxRateKeys);
    this.#perOrigin = new RateLimiter(clock, limits.perOrigin, limits.maxRateKeys);
    this.#perStranger = new RateLimiter(clock, limits.perStranger, limits.maxRateKeys);
    this.#blacklist = new BoundedMap(limits.maxBlacklisted);
  }

  /** Judges one message, and stores it if it is accepted. This never throws, whatever the message holds. */
  async validate(raw: Uint8Array, provenance: Provenance): Promise<GossipOutcome> {
    const outcome = await this.#judge(raw, provenance);
    this.#options.onOutcome(outcome, provenance.from);
    return outcome;
  }

  /** Judges, after a block, the announcements that are now deep enough. Returns the accepted ones. */
  async heightReached(height: number): Promise<Uint8Array[]> {
    this.#blocks++;
    const accepted: Uint8Array[] = [];
    for (const { gossip, from } of this.#pending.takeDeepEnough(height, this.#options.limits.minConfirmations)) {
      const { verdict, released } = await this.validate(gossip.raw, { from, solicited: true });
      if (verdict === 'accept') accepted.push(gossip.raw, ...released);
      // The next block brings another attempt.
      if (verdict === 'later') this.#pending.holdAnnouncement(gossip, from);
    }
    return accepted;
  }

  /** Tells whether a peer may have one more message judged, and counts that message. */
  mayForward(from: NodeId): boolean {
    return this.#perForwarder.take(from);
  }

  async #judge(raw: Uint8Array, provenance: Provenance): Promise<GossipOutcome> {
    let gossip: Gossip;
    try {
      gossip = decodeGossip(raw);
    } catch (error) {
      return this.#undecodable(error);
    }
    if (raw.length > this.#options.limits.maxMessageBytes) return ignore('oversized');
    if (this.#options.store.isFull) return later('storage_unavailable');
    if (isGossip(gossip, 'channel_announcement')) return this.#announcement(gossip, provenance);
    if (isGossip(gossip, 'channel_update')) return this.#update(gossip, provenance);
    return this.#node(gossip, provenance);
  }

  #undecodable(error: unknown): GossipOutcome {
    // BOLT 1's rule "it's ok to be odd" applies here too: a later version may know this message.
    if (error instanceof UnknownMessageError) return error.ignorable ? ignore('unknown_type') : REJECT_MALFORMED;
    if (error instanceof WireError || error instanceof GossipError) return REJECT_MALFORMED;
    throw error;
  }

  /** Judges a channel's announcement (BOLT 7, "The `channel_announcement` Message"). */
  async #announcement(gossip: Announcement, provenance: Provenance): Promise<GossipOutcome> {
    const { chainHash, store, limits, light } = this.#options;
    const { message } = gossip;
    const scid = message.shortChannelId;
    if (!equals(message.chainHash, chainHash)) return ignore('other_chain');
    // Announcements of the same channel are judged one after the other. The first may be a lie, and the next one true.
    for (let other = this.#inFlight.get(scid); other !== undefined; other = this.#inFlight.get(scid)) {
      if (!this.#mayWait(other, provenance)) return later('busy');
      await other.done;
    }
    const evidence = light?.isTrusted(provenance.from) === true ? 'trusted_peer' : 'stranger';
    if (isAnnounced(gossip, store)) {
      const isConfirmed = evidence === 'trusted_peer' && store.channel(scid)?.evidence === 'stranger';
      if (isConfirmed && store.countOf(evidence) < limits.maxUnchecked[evidence]) store.setTrusted(scid);
      return ignore('duplicate');
    }
    if (this.#isBlacklisted(message.nodeId1) || this.#isBlacklisted(message.nodeId2)) return ignore('blacklisted');
    if (this.#inFlight.size >= limits.maxChainLookups) return later('busy');
    if (!this.#mayForward(provenance)) return later('rate_limited');
    // lnd and eclair do not check the order, and pass such a message on.
    if (!areNodesInOrder(message)) return ignore('malformed');

    const done = this.#checkAnnouncement(gossip);
    this.#inFlight.set(scid, { announcement: gossip, done, waiting: new Set() });
    let output: Awaited<typeof done>;
    try {
      output = await done;
    } finally {
      this.#inFlight.delete(scid);
    }
    if (output === 'bad_signature') return REJECT_SIGNATURE;
    if (typeof output === 'string') {
      if (output === 'unconfirmed') this.#pending.holdAnnouncement(gossip, provenance.from);
      return output === 'chain_unavailable' ? later(output) : ignore(output);
    }
    const known = store.channel(scid);
    const fundingTxid = 'key' in output ? output.key : output.txid;
    if (known?.fundingTxid === fundingTxid) return this.#equivocation(gossip);
    if ('key' in output) {
      const sender = this.#options.isChosen(provenance.from) ? provenance.from : 'all that have dialled in';
      const refusal = admit(store, limits, scid, { key: output.key, evidence }, () => this.#perStranger.take(sender));
      if (refusal !== undefined) return ignore(refusal);
    } else if (known !== undefined) {
      // A reorg has put another transaction there, which funds another channel.
      store.removeChannel(scid);
    }
    // One of the two nodes may have been blacklisted during the check.
    if (this.#isBlacklisted(message.nodeId1) || this.#isBlacklisted(message.nodeId2)) return ignore('blacklisted');
    const addedAt = this.#nowSeconds();
    const funding = 'key' in output ? ({ evidence, capacitySat: 0n } as const) : { capacitySat: output.amountSat };
    store.addChannel(gossip, { fundingTxid, addedAt, spentHeight: undefined, ...funding });
    this.#options.onAccepted(gossip, provenance.from);
    return { verdict: 'accept', reason: 'new', released: await this.#release(gossip) };
  }

  /**
   * Tells whether an announcement may wait for another one of the same channel. Each peer has one place in the queue,
   * so no misbehaving peer can fill the queue or make others wait indefinitely.
   */
  #mayWait({ waiting }: Checking, { from }: Provenance): boolean {
    if (waiting.has(from) || waiting.size >= this.#options.limits.maxWaitingForChannel) return false;
    waiting.add(from);
    return true;
  }

  /**
   * Checks an announcement's signatures, then its funding output. In this order a forger cannot cause questions to the
   * chain.
   */
  async #checkAnnouncement(
    gossip: Announcement,
  ): Promise<'bad_signature' | FundingOutput | UncheckedFunding | FundingFault> {
    const { funding, signatures } = this.#options;
    if (!(await signatures.areValid(channelAnnouncementClaims(gossip)))) return 'bad_signature';
    for (;;) {
      const blocks = this.#blocks;
      const output = await funding.check(gossip.message);
      // A block may have spent the output during the check. That block came before the channel was known, so the output
      // is checked again.
      if (blocks === this.#blocks) return output;
    }
  }

  /**
   * Blacklists the nodes of two valid announcements of one output, and forgets their channels. BOLT 7: if the two name
   * different nodes, funding keys have leaked. The peer that passed the second one on is not to blame, since it may not
   * have seen the first.
   */
  #equivocation({ message }: Announcement): GossipOutcome {
    const { store, self } = this.#options;
    const known = store.graph.channel(message.shortChannelId);
    const nodeIds = [message.nodeId1, message.nodeId2].map((nodeId) => hexOf(nodeId));
    for (const nodeId of [...nodeIds, known?.nodeId1, known?.nodeId2]) {
      if (nodeId === undefined || nodeId === self) continue;
      this.#blacklist.set(nodeId, true);
      for (const scid of store.graph.channelsOf(nodeId)) store.removeChannel(scid);
    }
    return ignore('equivocation');
  }

  /** Judges an update (BOLT 7, "The `channel_update` Message"). */
  async #update(gossip: GossipOf<'channel_update'>, provenance: Provenance): Promise<GossipOutcome> {
    const { self, store, signatures } = this.#options;
    const { message } = gossip;
    const scid = message.shortChannelId;
    const fault = updateFault(gossip, this.#known);
    if (fault !== undefined) return ignore(fault);
    const announcing = this.#inFlight.get(scid);
    if (announcing !== undefined) await announcing.done;

    const early = knownUpdateFault(gossip, this.#known);
    if (early === 'unknown_channel') this.#pending.holdUpdate(gossip, provenance.from);
    const channel = store.graph.channel(scid);
    if (early !== undefined || channel === undefined) return ignore(early ?? 'unknown_channel');
    if (!this.#mayForward(provenance)) return later('rate_limited');
    const direction = updateDirection(message);
    const nodeId = direction === 0 ? channel.nodeId1 : channel.nodeId2;
    if (!(await signatures.areValid(channelUpdateClaims(gossip, bytesOf(nodeId))))) {
      // After a reorg another channel may be at this place. Its nodes announce it to those who see that chain.
      if (store.channel(scid)?.spentHeight !== undefined) return ignore('spent');
      return REJECT_SIGNATURE;
    }
    // During the check a newer update may have come, or another channel may have taken this channel's place.
    const late = knownUpdateFault(gossip, this.#known);
    if (late !== undefined) return ignore(late);
    const now = store.graph.channel(scid);
    if (now?.nodeId1 !== channel.nodeId1 || now.nodeId2 !== channel.nodeId2) return ignore('unknown_channel');
    // The rate is counted only after the check, so that a forger cannot use up what the real node may send.
    if (!this.#mayPublish(`${scid}/${direction}`, provenance)) return ignore('origin_limited');
    const isOwnFirst = provenance.from === self && store.graph.policy(scid, direction) === undefined;
    store.addUpdate(gossip);
    this.#options.onAccepted(gossip, provenance.from, isOwnFirst);
    return ACCEPT;
  }

  /** Judges a node's announcement (BOLT 7, "The `node_announcement` Message"). */
  async #node(gossip: GossipOf<'node_announcement'>, provenance: Provenance): Promise<GossipOutcome> {
    const { store, signatures } = this.#options;
    const { nodeId } = gossip.message;
    const announcing = this.#announcing(nodeId);
    if (announcing !== undefined) await announcing;

    const early = nodeFault(gossip, this.#known);
    if (early === 'unknown_node') this.#pending.holdNode(gossip, provenance.from);
    if (early !== undefined) return ignore(early);
    if (!this.#mayForward(provenance)) return later('rate_limited');
    if (!(await signatures.areValid(nodeAnnouncementClaims(gossip)))) return REJECT_SIGNATURE;
    if (!areAddressesSound(gossip)) return ignore('bad_addresses');
    const late = nodeFault(gossip, this.#known);
    if (late !== undefined) return ignore(late);
    if (!this.#mayPublish(hexOf(nodeId), provenance)) return ignore('origin_limited');
    store.addNode(gossip);
    this.#options.onAccepted(gossip, provenance.from);
    return ACCEPT;
  }

  /**
   * Judges the messages that had waited for this channel. Returns the accepted ones, which nobody has passed on yet.
   */
  async #release({ message }: Announcement): Promise<Uint8Array[]> {
    const accepted: Uint8Array[] = [];
    for (const {
      gossip: { raw },
      from,
    } of this.#pending.takeFor(message)) {
      const { verdict } = await this.validate(raw, { from, solicited: true });
      if (verdict === 'accept') accepted.push(raw);
    }
    return accepted;
  }

  /** Returns the check of an announcement of one of the node's channels, if one is under way. */
  #announcing(nodeId: Uint8Array): Promise<unknown> | undefined {
    for (const {
      announcement: { message },
      done,
    } of this.#inFlight.values()) {
      if (equals(message.nodeId1, nodeId) || equals(message.nodeId2, nodeId)) return done;
    }
    return undefined;
  }

  #isBlacklisted(nodeId: Uint8Array): boolean {
    return this.#blacklist.has(hexOf(nodeId));
  }

  #mayForward({ from, solicited }: Provenance): boolean {
    return solicited || this.mayForward(from);
  }

  /**
   * Tells whether the rate of an origin allows one more message. Only the messages of others count, since the announcer
   * spaces out our own.
   */
  #mayPublish(origin: string, { from }: Provenance): boolean {
    return from === this.#options.self || this.#perOrigin.take(origin);
  }

  get #known(): Known {
    const { store, chainHash, limits } = this.#options;
    return { store, chainHash, limits, nowSeconds: this.#nowSeconds() };
  }

  #nowSeconds(): number {
    return Math.floor(this.#options.clock.now() / 1000);
  }
}
