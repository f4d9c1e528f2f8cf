import { subjectOf } from '../../../protocols/gossip/subject.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { ChannelGraph } from '../routing/graph/channel-graph.ts';
import { GossipSyncError } from './errors.ts';
import { badReply, WANT } from './sync-messages.ts';

/**
 * A peer may send this many announcements of unexpected nodes. Where funding keys were stolen, it may know a channel
 * with other nodes than we do (see `Disputes`).
 */
const MAX_STRANGERS = 16;

/**
 * Knows which messages may answer a `query_short_channel_ids` (BOLT 7). For each channel in the query, a peer may send
 * the announcement, the updates, and the announcements of the channel's two nodes, each once. The peer may send fewer,
 * or more than the query's flags ask for, but nothing about another channel.
 */
export class ExpectedAnswers {
  /** The messages that may still come about each channel, as query flags. */
  readonly #left = new Map<bigint, bigint>();
  /** The nodes of the channels in the query, as this node knows them or as the peer announces them. */
  readonly #nodes = new Set<NodeId>();
  readonly #toldNodes = new Set<NodeId>();
  #strangers = 0;

  constructor(shortChannelIds: readonly bigint[], graph: ChannelGraph) {
    for (const scid of shortChannelIds) {
      this.#left.set(scid, WANT.announcement | WANT.updates[0] | WANT.updates[1]);
      const known = graph.channel(scid);
      if (known !== undefined) this.#nodes.add(known.nodeId1).add(known.nodeId2);
    }
  }

  /**
   * Tells whether a message can be an answer, and counts it as one. Use this for a link that carries other gossip too.
   */
  isAnswer(bytes: Uint8Array): boolean {
    try {
      return this.admit(bytes);
    } catch (error) {
      if (error instanceof GossipSyncError) return false;
      throw error;
    }
  }

  /**
   * Tells whether a message should be judged. Throws `GossipSyncError` for one that no honest peer sends as an answer.
   */
  admit(bytes: Uint8Array): boolean {
    // Unreadable messages are admitted. The validator decides whether one is a lie, or of a later version.
    const message = subjectOf(bytes);
    switch (message?.type) {
      case 'channel_announcement':
        this.#take(message.shortChannelId, WANT.announcement, message.type);
        this.#nodes.add(message.nodeId1).add(message.nodeId2);
        return true;
      case 'channel_update':
        this.#take(message.shortChannelId, WANT.updates[message.direction], message.type);
        return true;
      case 'node_announcement': {
        const { nodeId } = message;
        // BOLT 7 only advises against sending an announcement twice. On a link with other gossip, the second one is not
        // an answer but news.
        if (this.#toldNodes.has(nodeId)) return false;
        if (this.#nodes.has(nodeId)) {
          this.#toldNodes.add(nodeId);
          return true;
        }
        if (++this.#strangers > MAX_STRANGERS) throw badReply('the peer announces nodes that it was not asked about');
        return false;
      }
      default:
        return true;
    }
  }

  #take(scid: bigint, flag: bigint, type: string): void {
    const left = this.#left.get(scid) ?? 0n;
    if ((left & flag) === 0n)
      throw badReply(`the peer sent a ${type} that this node did not ask for, or sent it twice`);
    this.#left.set(scid, left ^ flag);
  }
}
