import type { RunnelError } from '../../../protocols/errors.ts';
import { GossipError } from '../../../protocols/gossip/errors.ts';
import { decodeGossip, isGossip } from '../../../protocols/gossip/gossip-message.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { WireError } from '../../../protocols/wire/errors.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { NetworkError } from '../network/errors.ts';
import type { Network } from '../network/network.ts';
import { asProblem, GossipSyncError } from './errors.ts';
import type { GossipLimits } from './limits.ts';
import { isAnnounced } from './rules.ts';
import type { GossipStore } from './store.ts';
import { isEnd, WANT } from './sync-messages.ts';
import type { GossipValidator } from './validator.ts';
import { CheckerStoppedError } from './verify/errors.ts';

export interface DisputesOptions {
  readonly network: Pick<Network, 'requestSync' | 'distrustGossip'>;
  readonly validator: Pick<GossipValidator, 'validate'>;
  readonly store: GossipStore;
  readonly chainHash: Uint8Array;
  readonly clock: Clock;
  readonly limits: GossipLimits;
  readonly onProblem: (error: RunnelError) => void;
}

/**
 * Says what the peer's answer proves.
 *
 * - `forged`: the peer knows the channel with the same nodes as we do, or gives no valid answer
 * - `double`: the channel was announced twice, and is now forgotten here, or a light node cannot tell which is true
 * - `unknown`: the peer does not answer, or its answer cannot be judged now
 */
type Finding = 'forged' | 'double' | 'unknown';

/** The peer has this long for its whole answer. */
const DEADLINE_MS = 15_000;
/** While a peer is asked, it may send this many more updates with a wrong signature. */
const MAX_WHILE_ASKED = 8;
/** A peer may leave this many disputes unanswered. It may have forgotten the channel just now, or be too busy. */
const UNSETTLED = { burst: 3, perSecond: 1 / 1200 };

/**
 * Finds out why a peer sent an update that the channel's node did not sign. Either the update is forged, or the channel
 * was announced twice: to us with one pair of nodes, and to the peer with another. Somebody with the funding keys can
 * do that to set honest nodes against each other.
 *
 * So this node asks the peer for the announcement that the peer knows. If that is another one, as good as ours, both
 * nodes forget the channel (BOLT 7: its nodes are blacklisted). If it is the same one, the peer made the update up.
 */
export class Disputes {
  readonly #options: DisputesOptions;
  readonly #unsettled: RateLimiter;
  /**
   * The peers that are being asked. The value counts the updates with a wrong signature that came from the peer
   * meanwhile.
   */
  readonly #open = new Map<NodeId, number>();

  constructor(options: DisputesOptions) {
    this.#options = options;
    this.#unsettled = new RateLimiter(options.clock, UNSETTLED, options.limits.maxRateKeys);
  }

  /**
   * Begins a dispute with the peer, unless one is open, and counts a forgery against the peer. Returns false if the
   * peer has sent too many updates with a wrong signature meanwhile.
   */
  open(peer: NodeId, scid: bigint): boolean {
    const meanwhile = this.#open.get(peer);
    if (meanwhile === undefined) {
      this.#open.set(peer, 0);
      void this.#settle(peer, scid);
      return true;
    }
    this.#open.set(peer, meanwhile + 1);
    return meanwhile < MAX_WHILE_ASKED;
  }

  /** Tells whether the peer is still trusted after an update with a wrong signature. The promise never rejects. */
  async isExcused(peer: NodeId, scid: bigint): Promise<boolean> {
    const finding = await this.#ask(peer, scid);
    return finding === 'double' || (finding === 'unknown' && this.#unsettled.take(peer));
  }

  async #settle(peer: NodeId, scid: bigint): Promise<void> {
    try {
      if (!(await this.isExcused(peer, scid))) this.#options.network.distrustGossip(peer);
    } finally {
      this.#open.delete(peer);
    }
  }

  /**
   * Asks the peer for its announcement of the channel. A peer that takes too long counts as one that does not answer.
   */
  #ask(peer: NodeId, scid: bigint): Promise<Finding> {
    return new Promise((resolve) => {
      const cancel = this.#options.clock.setTimer(DEADLINE_MS, () => resolve('unknown'));
      this.#answer(peer, scid)
        .then(resolve, (error: unknown) => resolve(this.#afterError(error)))
        .finally(cancel);
    });
  }

  #afterError(error: unknown): Finding {
    // The answer was not a valid message, which proves a forgery. A lost connection proves nothing.
    if (error instanceof WireError || error instanceof GossipError || error instanceof GossipSyncError) return 'forged';
    if (!(error instanceof NetworkError || error instanceof CheckerStoppedError))
      this.#options.onProblem(asProblem(error));
    return 'unknown';
  }

  async #answer(peer: NodeId, scid: bigint): Promise<Finding> {
    const { network, chainHash } = this.#options;
    const query = encodeMessage({
      type: 'query_short_channel_ids',
      chainHash,
      shortChannelIds: [scid],
      queryFlags: [WANT.announcement],
    });
    let finding: Finding = 'unknown';
    let received = 0;
    for await (const bytes of network.requestSync(peer, query)) {
      if (isEnd(bytes)) return finding;
      // The peer may send only the one message that it was asked for. An answer must not lead to another question.
      if (++received > 1) return 'forged';
      finding = await this.#judge(peer, scid, bytes);
      if (finding === 'forged') return finding;
    }
    return 'unknown';
  }

  async #judge(peer: NodeId, scid: bigint, bytes: Uint8Array): Promise<Finding> {
    const { store, validator } = this.#options;
    const gossip = decodeGossip(bytes);
    if (!isGossip(gossip, 'channel_announcement') || gossip.message.shortChannelId !== scid) return 'forged';
    if (isAnnounced(gossip, store)) return 'forged';
    const isUnchecked = (store.channel(scid)?.evidence ?? 'chain') !== 'chain';
    const { verdict } = await validator.validate(bytes, { from: peer, solicited: true });
    if (verdict === 'reject') return 'forged';
    return isUnchecked || store.channel(scid) === undefined ? 'double' : 'unknown';
  }
}
