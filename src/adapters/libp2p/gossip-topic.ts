import { createHash } from 'node:crypto';
import { TopicValidatorResult, gossipsub, type GossipSub, type GossipSubComponents } from '@libp2p/gossipsub';
import { createTopicScoreParams } from '@libp2p/gossipsub/score';
import { toString as bytesToString } from 'uint8arrays/to-string';
import type { NodeId } from '../../../protocols/units.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import { MAX_BOLT_MESSAGE_BYTES, messageTooLarge } from '../../lightning/network/errors.ts';
import type { NetworkLimits } from '../../lightning/network/limits.ts';
import type { MisbehavingPeers } from '../../lightning/network/misbehaving-peers.ts';
import type { GossipVerdict } from '../../lightning/network/network.ts';
import { isNeighbour } from '../tcp/inbound-rate.ts';
import { nodeIdOf } from './node-ids.ts';
import { limitRecipients, openStreamsInParallel } from './patches/gossip-peers.ts';
import { forgetSeen, limitMemory } from './patches/seen-messages.ts';

export const GOSSIP_PROTOCOL_PREFIX = '/meshsub/';

/** The largest size of one RPC of gossipsub, and of everything that waits to be sent to one peer. */
const MAX_RPC_BYTES = 4 * 1024 * 1024;
const MAX_OUTBOUND_BYTES = 8 * 1024 * 1024;
/** A message that waits for its verdict keeps its whole RPC in memory. All such RPCs together may have this size. */
const MAX_WAITING_BYTES = 32 * 1024 * 1024;
/** BOLT 1, "Lightning Message Format": every message starts with its 2-byte type. */
const MIN_MESSAGE_BYTES = 2;
/** The decay of peer scores, which gossipsub applies once per second. Its counters halve in a minute. */
const HALF_LIFE_OF_A_MINUTE = 0.5 ** (1 / 60);
/** gossipsub ignores everything that a peer with a lower score sends. */
const GRAYLIST_THRESHOLD = -80;
/**
 * gossipsub would keep the score of every past visitor for an hour, and count it against the peers of the same host.
 * `MisbehavingPeers` remembers those that matter.
 */
const RETAIN_SCORE_MS = 60_000;

/**
 * Sets up gossipsub for BOLT 7's messages. They carry their own signatures, so gossipsub does not sign them again, and
 * it identifies a message by the hash of its content.
 */
export function gossipService(
  topic: string,
  misbehavingPeers: Pick<MisbehavingPeers, 'isDistrusted'>,
  { maxGossipPeersPerHost }: Pick<NetworkLimits, 'maxGossipPeersPerHost'>,
): (components: GossipSubComponents) => GossipSub {
  return gossipsub({
    globalSignaturePolicy: 'StrictNoSign',
    msgIdFn: ({ data }) => contentHash(data),
    msgIdToStrFn: idText,
    fastMsgIdFn: ({ data }) => messageId(data ?? new Uint8Array()),
    allowedTopics: [topic],
    // Only libp2p's pruning of connections reads the tags.
    tagMeshPeers: false,
    fallbackToFloodsub: false,
    allowPublishToZeroTopicPeers: true,
    ignoreDuplicatePublishError: true,
    maxInboundDataLength: MAX_RPC_BYTES,
    maxOutboundBufferSize: MAX_OUTBOUND_BYTES,
    scoreThresholds: { graylistThreshold: GRAYLIST_THRESHOLD },
    scoreParams: {
      appSpecificScore: (peer) => {
        const nodeId = nodeIdOf(peer);
        return nodeId !== undefined && misbehavingPeers.isDistrusted(nodeId) ? 2 * GRAYLIST_THRESHOLD : 0;
      },
      appSpecificWeight: 1,
      retainScore: RETAIN_SCORE_MS,
      // gossipsub distrusts all peers of an address that has more than ten. Those behind one router, proxy or container
      // bridge would hear nothing.
      IPColocationFactorThreshold: maxGossipPeersPerHost,
      IPColocationFactorWhitelist: new NearHosts(),
      // A peer under load may now and then not deliver what it promised.
      behaviourPenaltyThreshold: 6,
      topics: {
        [topic]: createTopicScoreParams({
          topicWeight: 1,
          timeInMeshWeight: 0.01,
          timeInMeshQuantum: 1_000,
          timeInMeshCap: 100,
          firstMessageDeliveriesWeight: 0.01,
          firstMessageDeliveriesDecay: HALF_LIFE_OF_A_MINUTE,
          firstMessageDeliveriesCap: 100,
          // A peer is not at fault if a topic is quiet.
          meshMessageDeliveriesWeight: 0,
          meshFailurePenaltyWeight: 0,
          // The count is squared, so one rejected message costs a peer its place in the mesh.
          invalidMessageDeliveriesWeight: -12,
          invalidMessageDeliveriesDecay: HALF_LIFE_OF_A_MINUTE,
        }),
      },
    },
  });
}

/** The addresses that any number of peers may share. gossipsub asks for them through `Set`. */
class NearHosts extends Set<string> {
  /** gossipsub asks about every peer each second. */
  readonly #known = new BoundedMap<string, boolean>(10_000);

  override has(address: string): boolean {
    const isNear = this.#known.get(address) ?? (isThisMachine(address) || isNeighbour(address));
    if (!this.#known.has(address)) this.#known.set(address, isNear);
    return isNear;
  }
}

export interface GossipTopicOptions {
  readonly pubsub: GossipSub;
  readonly topic: string;
  readonly limits: NetworkLimits;
  readonly misbehavingPeers: Pick<MisbehavingPeers, 'recordInvalid' | 'isDistrusted'>;
  isKept(nodeId: NodeId): boolean;
  onGossip(message: Uint8Array, from: NodeId): Promise<GossipVerdict>;
}

/**
 * The gossip topic of one chain.
 *
 * Each new message goes through `onGossip` before it is passed on, and only some at a time. If too many messages of the
 * peer, or of all peers, wait already, the message is left for later: gossipsub cannot slow a peer down. The message
 * comes again from another peer or with the next sync.
 */
export class GossipTopic {
  readonly #options: GossipTopicOptions;
  readonly #turns: (() => void)[] = [];
  readonly #pendingOf = new Map<NodeId, number>();
  /** The number of waiting messages in each RPC. */
  readonly #pendingIn = new Map<ArrayBufferLike, number>();
  #pendingBytes = 0;
  #pending = 0;
  #running = 0;

  constructor(options: GossipTopicOptions) {
    this.#options = options;
  }

  start(): void {
    const { pubsub, topic, misbehavingPeers } = this.#options;
    pubsub.topicValidators.set(topic, async (peer, { data }) => {
      limitMemory(pubsub);
      const from = nodeIdOf(peer.toString());
      if (from === undefined) return TopicValidatorResult.Reject;
      const verdict = await this.#validate(data, from);
      if (verdict === 'reject') misbehavingPeers.recordInvalid(from);
      // Otherwise one peer could keep a message from us, by sending it first at a moment when we have no room for it.
      if (verdict === 'later') forgetSeen(pubsub, messageId(data));
      return verdicts[verdict];
    });
    limitRecipients(pubsub);
    openStreamsInParallel(pubsub);
    pubsub.subscribe(topic);
  }

  /**
   * Publishes a message, even one that was received before. A message that came too early was ignored and went no
   * further, so it is published when its time has come. gossipsub itself does not publish what it has seen.
   * @throws NetworkError `message_too_large`
   */
  async publish(message: Uint8Array): Promise<void> {
    if (message.length > MAX_BOLT_MESSAGE_BYTES) throw messageTooLarge(message.length);
    forgetSeen(this.#options.pubsub, messageId(message));
    await this.#options.pubsub.publish(this.#options.topic, message);
  }

  /** Strangers get no more room once half of it is taken. */
  #hasRoom(from: NodeId): boolean {
    const { limits, isKept } = this.#options;
    if ((this.#pendingOf.get(from) ?? 0) >= limits.maxGossipQueuePerPeer) return false;
    const taken = Math.max(this.#pending / limits.maxGossipQueue, this.#pendingBytes / MAX_WAITING_BYTES);
    return taken < 0.5 || (taken < 1 && isKept(from));
  }

  async #validate(message: Uint8Array, from: NodeId): Promise<GossipVerdict> {
    // gossipsub checks a peer's score only now and then, and accepts many messages in between.
    if (this.#options.misbehavingPeers.isDistrusted(from)) return 'later';
    if (message.length < MIN_MESSAGE_BYTES || message.length > MAX_BOLT_MESSAGE_BYTES) return 'reject';
    const { limits, misbehavingPeers, onGossip } = this.#options;
    if (!this.#hasRoom(from)) return 'later';
    this.#count(from, message, 1);
    if (this.#running < limits.gossipConcurrency) {
      this.#running += 1;
    } else {
      // A finished call passes its place on to the next one.
      await new Promise<void>((resolve) => {
        this.#turns.push(resolve);
      });
    }
    try {
      // An earlier message may have shown meanwhile that the peer lies.
      if (misbehavingPeers.isDistrusted(from)) return 'later';
      // The message is copied, since the data is a view into the buffer that it arrived in.
      return await onGossip(new Uint8Array(message), from);
    } finally {
      this.#count(from, message, -1);
      const next = this.#turns.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }

  #count(from: NodeId, { buffer }: Uint8Array, change: 1 | -1): void {
    this.#pending += change;
    addTo(this.#pendingOf, from, change);
    if (this.#pendingIn.has(buffer)) this.#pendingBytes -= buffer.byteLength;
    addTo(this.#pendingIn, buffer, change);
    if (this.#pendingIn.has(buffer)) this.#pendingBytes += buffer.byteLength;
  }
}

function addTo<Key>(counts: Map<Key, number>, key: Key, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}

const verdicts: Record<GossipVerdict, TopicValidatorResult> = {
  accept: TopicValidatorResult.Accept,
  reject: TopicValidatorResult.Reject,
  ignore: TopicValidatorResult.Ignore,
  later: TopicValidatorResult.Ignore,
};

const idText = (hash: Uint8Array): string => bytesToString(hash, 'base64');
const messageId = (data: Uint8Array): string => idText(contentHash(data));

function contentHash(data: Uint8Array): Uint8Array {
  return new Uint8Array(createHash('sha256').update(data).digest());
}
