import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { PeerError } from '../peers/errors.ts';
import type { PeerManager } from '../peers/peer-manager.ts';
import { OnionMessageError } from './errors.ts';
import { DIAL_RATE, LINGER_MS } from './limits.ts';

export interface DiallerOptions {
  readonly peers: Pick<PeerManager, 'connect' | 'disconnect' | 'isApart'>;
  readonly clock: Clock;
  /** Whether the node has come to need the connection for something else. */
  readonly isNeeded: (nodeId: NodeId) => boolean;
}

/** Connects to nodes to which a message has no path, and disconnects once the time for replies has passed. */
export class Dialler {
  readonly #options: DiallerOptions;
  readonly #rate: RateLimiter;
  /** Each connection that was made here has the timer of its end. */
  readonly #timers = new Map<NodeId, () => void>();

  constructor(options: DiallerOptions) {
    this.#options = options;
    this.#rate = new RateLimiter(options.clock, DIAL_RATE, 1);
  }

  /** Throws `OnionMessageError` if no connection comes about. */
  async connect(nodeId: NodeId): Promise<void> {
    const { peers } = this.#options;
    const refusal = (why: string): OnionMessageError =>
      new OnionMessageError('message_no_way', `no path for onion messages leads to ${nodeId}, and ${why}`, { nodeId });
    if (peers.isApart(nodeId)) throw refusal('`runnel disconnect --stay` blocks a connection to it');
    if (!this.#rate.take('all')) throw refusal('this node has made too many connections for messages just now');
    try {
      await peers.connect(nodeId);
    } catch (error) {
      throw error instanceof PeerError ? refusal(`a connection failed (${error.message})`) : error;
    }
    this.#linger(nodeId);
  }

  /** Puts off the end of a connection that a message uses. Returns whether the connection was made here. */
  use(nodeId: NodeId): boolean {
    if (!this.#timers.has(nodeId)) return false;
    this.#linger(nodeId);
    return true;
  }

  stop(): void {
    for (const cancel of this.#timers.values()) cancel();
    this.#timers.clear();
  }

  #linger(nodeId: NodeId): void {
    const { peers, clock, isNeeded } = this.#options;
    this.#timers.get(nodeId)?.();
    const cancel = clock.setTimer(LINGER_MS, () => {
      this.#timers.delete(nodeId);
      if (!isNeeded(nodeId)) void peers.disconnect(nodeId, 'the connection was only for onion messages');
    });
    this.#timers.set(nodeId, cancel);
  }
}
