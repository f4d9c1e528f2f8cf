import type { NodeId } from '../../../../protocols/units.ts';
import type { StreamMessage } from '../../../../protocols/wire/messages.ts';
import type { Logger } from '../../../common/logging.ts';
import { isEnded, type Stream } from '../stream.ts';
import { isNodeId } from './peer-link.ts';
import type { PeerPayee } from './peer-payee.ts';
import type { PeerPayer } from './peer-payer.ts';

export interface PeerStreamsOptions {
  readonly payer: PeerPayer;
  readonly payee: PeerPayee;
  readonly logger: Logger;
  /** Asks the node to stay connected to a peer, because we have an outgoing stream channel to that peer. */
  readonly want: (nodeId: NodeId) => void;
  /** Called when our last stream channel to a peer has closed. */
  readonly unwant: (nodeId: NodeId) => void;
}

/** Stream channels between this node and its peers. */
export class PeerStreams {
  readonly #options: PeerStreamsOptions;

  constructor(options: PeerStreamsOptions) {
    this.#options = options;
  }

  /** Connects to the peers that we pay. Call this after networking has started. */
  start(): void {
    for (const nodeId of this.#options.payer.payees()) this.#options.want(nodeId);
  }

  stop(error: Error): void {
    this.#options.payer.stop(error);
  }

  /** Whether we have a live outgoing stream channel to this peer. */
  isPaying(nodeId: NodeId): boolean {
    return this.#options.payer.payees().has(nodeId);
  }

  peerChanged(nodeId: NodeId, isUp: boolean): void {
    const { payer } = this.#options;
    if (isUp) payer.connected(nodeId);
    else payer.disconnected(nodeId);
  }

  /**
   * Sends `offer_stream` again for each stream channel that has not been accepted yet. The payee may have rejected our
   * last offer only because it had not seen the latest blocks.
   */
  blockConnected(): void {
    const { payer } = this.#options;
    for (const nodeId of payer.payees()) payer.offer(nodeId);
  }

  /** Call this after a channel's new state is on disk. */
  changed(stream: Stream, before: Stream | undefined): void {
    const { payer, payee, want, unwant } = this.#options;
    if (stream.role === 'payee') {
      if (!isNodeId(stream.shop)) return;
      if (before !== undefined) payee.stateChanged(stream);
      if (isEnded(stream)) payee.ended(stream);
    } else if (isNodeId(stream.payee)) {
      if (!isEnded(stream)) want(stream.payee);
      else if (!this.isPaying(stream.payee)) unwant(stream.payee);
      if (stream.state === 'open') payer.offer(stream.payee);
      if (isEnded(stream)) payer.ended(stream);
    }
  }

  message(nodeId: NodeId, message: StreamMessage): void {
    const { payer, payee, logger } = this.#options;
    const failed = (error: unknown): void =>
      logger.warn({ peer: nodeId, err: error }, `${message.type} could not be handled`);
    switch (message.type) {
      case 'ask_stream_terms':
        return payee.sendTerms(nodeId);
      case 'offer_stream':
        return void payee.takeOffer(nodeId, message).catch(failed);
      case 'stream_payment':
      case 'close_stream':
        return payee.takePayment(nodeId, message);
      case 'stream_terms':
        return payer.takeTerms(nodeId, message);
      case 'stream_total':
        return void payer.takeTotal(nodeId, message).catch(failed);
      case 'stream_refused':
        return payer.takeRefusal(nodeId, message);
    }
  }
}
