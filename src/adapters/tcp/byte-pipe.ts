/** The events of a pipe. None is called from within a call to the pipe, and the calls of `onData` are in order. */
export interface PipeEvents {
  onData(chunk: Uint8Array): void;
  /** A pipe that was full can take more. */
  onDrain(): void;
  /** The other side sends no more. What it sent before has been delivered, or waits while this side is paused. */
  onRemoteClose(): void;
  /** The pipe has ended in both directions. Called once. */
  onEnd(detail: string): void;
}

/** Carries bytes in both directions, in order: a stream of libp2p, or a socket. */
export interface BytePipe {
  /** The number of bytes that were sent and have not left yet. */
  readonly queuedBytes: number;
  /** The pipe has enough to send. More should wait until `onDrain`. */
  readonly isFull: boolean;
  listen(events: PipeEvents): void;
  /** Takes the bytes even if the pipe is full. Throws if nothing can be sent any more. */
  send(data: Uint8Array): void;
  /** Delivers nothing until `resume`, so that the other side slows down. */
  pause(): void;
  /** Ends `pause`. It may deliver within this call what has arrived meanwhile. */
  resume(): void;
  /**
   * Sends no more. Resolves once the other side has taken everything and closed its side too, or after `timeoutMs`.
   * Rejects if the connection is lost meanwhile.
   */
  close(timeoutMs: number): Promise<void>;
  /** Ends the pipe at once, and drops what is still being sent. */
  abort(reason: string): void;
}
