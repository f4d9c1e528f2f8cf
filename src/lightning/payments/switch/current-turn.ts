import type { AddHtlcCommand } from '../../../../machines/channel/events.ts';
import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { HtlcRemoval } from '../../../../machines/htlc/htlc.machine.ts';
import type { Turn, TurnEvent } from '../../../common/runtime/turn.ts';

/**
 * Gives access to the current turn. This class is the only way for the payment, invoice and circuit actors to reach
 * channels and the rest of the node.
 */
export class CurrentTurn {
  #turn: Turn | undefined;

  /** Runs `work` with `turn` as the current turn. */
  within<T>(turn: Turn, work: () => T): T {
    const outer = this.#turn;
    this.#turn = turn;
    try {
      return work();
    } finally {
      this.#turn = outer;
    }
  }

  /** Asks a channel to offer an HTLC. The channel responds with `htlcOffered` or `htlcRefused` within the turn. */
  offerHtlc(channelIndex: number, add: Omit<AddHtlcCommand, 'type'>): void {
    this.#now().dispatch({ to: 'channel', channelIndex, event: { type: 'addHtlc', ...add } });
  }

  /** Settles or fails an HTLC that we received. */
  removeHtlc({ channelIndex, id }: HtlcLocation, removal: HtlcRemoval): void {
    this.#now().dispatch({ to: 'channel', channelIndex, event: { type: 'removeHtlc', id, removal } });
  }

  dispatch(event: TurnEvent): void {
    this.#now().dispatch(event);
  }

  /** Runs `action` once the turn is on disk. */
  afterCommit(action: () => void): void {
    this.#now().afterCommit(action);
  }

  #now(): Turn {
    if (this.#turn === undefined) throw new Error('payment actors may run only within a turn');
    return this.#turn;
  }
}
