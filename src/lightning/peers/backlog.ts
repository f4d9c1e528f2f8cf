import type { NodeId } from '../../../protocols/units.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { Shares } from '../../common/runtime/shares.ts';
import type { Turn } from '../../common/runtime/turn.ts';

/** Counts the events of peers that wait in the dispatcher, so that the link of a peer with too many is paused. */
export class Backlog {
  readonly #dispatcher: Pick<Dispatcher, 'run'>;
  readonly #shares: Shares<NodeId>;

  constructor(dispatcher: Pick<Dispatcher, 'run'>, isKept: (nodeId: NodeId) => boolean) {
    this.#dispatcher = dispatcher;
    this.#shares = new Shares(isKept);
  }

  /** Queues work that a peer has caused, and that keeps so many bytes in memory. */
  run(nodeId: NodeId, bytes: number, work: (turn: Turn) => void): void {
    let isCounted = true;
    this.#shares.add(nodeId, bytes);
    this.#dispatcher.run((turn) => {
      // The work runs once more if its turn is discarded.
      if (isCounted) this.#shares.remove(nodeId, bytes);
      isCounted = false;
      work(turn);
    });
  }

  /**
   * Returns a promise if the peer's next message has to wait. It depends only on this node's turns and never on a peer,
   * so two nodes cannot wait for each other.
   */
  waitFor(nodeId: NodeId): Promise<void> | undefined {
    return this.#shares.waitFor(nodeId);
  }
}
