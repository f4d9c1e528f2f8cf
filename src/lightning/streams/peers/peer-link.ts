import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { encodeMessage, type StreamMessage } from '../../../../protocols/wire/messages.ts';
import { printable, type PeerText } from '../../../../protocols/wire/peer-text.ts';
import type { PeerManager } from '../../peers/peer-manager.ts';

/** Sends stream channel messages to peers, over any transport. */
export class PeerLink {
  readonly #peers: Pick<PeerManager, 'isUp' | 'send'>;

  constructor(peers: Pick<PeerManager, 'isUp' | 'send'>) {
    this.#peers = peers;
  }

  isUp(nodeId: NodeId): boolean {
    return this.#peers.isUp(nodeId);
  }

  send(nodeId: NodeId, message: StreamMessage): void {
    this.#peers.send(nodeId, [encodeMessage(message)]);
  }

  refuse(nodeId: NodeId, outpoint: Outpoint, reason: PeerText): void {
    this.send(nodeId, { type: 'stream_refused', outpoint, data: printable(reason) });
  }
}

/**
 * The all-zero outpoint. A `stream_refused` message uses this placeholder when it rejects `ask_stream_terms`, since no
 * channel exists at that point.
 */
export const NO_CHANNEL: Outpoint = { txid: new Uint8Array(32), outputIndex: 0 };

const NODE_ID = /^0[23][0-9a-f]{64}$/;

/** Whether `peer` is a node id, as opposed to a server's URL or a paywall's name. */
export const isNodeId = (peer: string): peer is NodeId => NODE_ID.test(peer);
