import type { CircuitData, HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { FailureMessage } from '../../../../protocols/onion/failures.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { CurrentTurn } from './current-turn.ts';
import type { ChannelDirectory } from './directory.ts';

/** An outgoing HTLC that was never offered has no id, and may have no channel. */
export interface WatchedHtlc {
  readonly channelIndex: number | undefined;
  readonly id: bigint | undefined;
  readonly shortChannelId?: bigint;
  readonly amountMsat?: Msat;
  readonly cltvExpiry?: number;
}

/** `failed` is the failure of a later node, and `rejected` our own. */
type Answer =
  | { readonly type: 'fulfilled'; readonly paymentPreimage: Uint8Array }
  | { readonly type: 'failed' }
  | { readonly type: 'rejected'; readonly failure: FailureMessage['type']; readonly lacksBalance?: boolean };

/** A step of a forward has both HTLCs, except for `ended`: the incoming HTLC is then irrevocably resolved. */
export type HtlcStep = { readonly incoming?: WatchedHtlc; readonly outgoing?: WatchedHtlc } & (
  | Answer
  | { readonly type: 'offered' }
  | { readonly type: 'ended'; readonly isPaid: boolean }
);

type CircuitOf = (end: { incoming: HtlcLocation } | { outgoing: HtlcLocation }) => CircuitData | undefined;

/** Reports the steps of HTLCs once they are on disk. Without a listener, it does nothing. */
export class HtlcWatch {
  readonly #listeners = new Set<(step: HtlcStep) => void>();
  readonly #currentTurn: CurrentTurn;
  readonly #directory: ChannelDirectory;
  readonly #circuitOf: CircuitOf;

  constructor(currentTurn: CurrentTurn, directory: ChannelDirectory, circuitOf: CircuitOf) {
    this.#currentTurn = currentTurn;
    this.#directory = directory;
    this.#circuitOf = circuitOf;
  }

  /** The listener must not throw. */
  add(listener: (step: HtlcStep) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  offered(outgoing: HtlcLocation & WatchedHtlc): void {
    if (this.#listeners.size === 0) return;
    const incoming = this.#circuitOf({ outgoing })?.incoming;
    this.tell({ type: 'offered', outgoing, ...(incoming && { incoming }) });
  }

  answered(htlc: HtlcLocation, answer: Answer): void {
    if (this.#listeners.size === 0) return;
    const circuit = this.#circuitOf({ incoming: htlc });
    if (circuit === undefined) return this.tell({ incoming: htlc, ...answer });
    const { incoming, outgoing } = circuit;
    const lacksBalance =
      answer.type === 'rejected' &&
      answer.failure === 'temporary_channel_failure' &&
      outgoing.channelIndex !== undefined &&
      this.#directory.freeMsat(outgoing.channelIndex) < outgoing.amountMsat;
    this.tell({ incoming, outgoing, ...answer, ...(lacksBalance && { lacksBalance }) });
  }

  tell(step: HtlcStep): void {
    if (this.#listeners.size > 0)
      this.#currentTurn.afterCommit(() => this.#listeners.forEach((listener) => listener(step)));
  }
}
