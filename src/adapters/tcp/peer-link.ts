import { concat } from 'uint8arrays/concat';
import { messageOf } from '../../lightning/network/errors.ts';
import { Budget, type Spender } from './budget.ts';
import type { BytePipe } from './byte-pipe.ts';
import type { MessageCodec } from './message-codec.ts';

/**
 * A stranger that dialled this node is not read while more bytes than this wait for it, so it cannot ask for more.
 * Gossip and onion messages stop below this size. The side that dialled always reads on, since two sides that both
 * waited would wait forever.
 */
export const MAX_UNREAD_BYTES = 512 * 1024;
/** So many waiting writes are joined into one, since each takes more memory than a short message has bytes. */
const MAX_WAITING_WRITES = 256;
/** The time that a peer has to accept everything that was sent to it when we disconnect. */
const CLOSE_TIMEOUT_MS = 2_000;

/**
 * A link ended for one of these reasons. `onPeerDisconnected` gets it as `code` or `code: detail`.
 *
 * - `closed_by_peer`, `connection_lost`: the other side or the network ended it
 * - `malformed_frame`: the peer sent bytes that are not a frame
 * - `outgoing_queue_full`: the peer takes less than it is sent
 * - `bad_outgoing_message`, `handler_failed`: this node made a mistake, and no link is better than one that is out of
 *   step
 */
export type LinkEndCode =
  | 'closed_by_peer'
  | 'connection_lost'
  | 'malformed_frame'
  | 'outgoing_queue_full'
  | 'bad_outgoing_message'
  | 'handler_failed';

export interface PeerLinkOptions {
  readonly maxQueuedBytes: number;
  /** The budget that the link shares with the others of its network. By default it has one of its own. */
  readonly budget?: Budget;
  /** Whether the node has a channel with the peer. */
  readonly isKept?: () => boolean;
  /** Whether the peer dialled. */
  readonly inbound?: boolean;
  /**
   * Takes one message. The next one waits while the returned promise is pending. This handler may be replaced at any
   * time.
   */
  onMessage(message: Uint8Array): void | Promise<void>;
  /**
   * Called once, unless this side closed the link. No message comes after it. This handler may be replaced at any time.
   */
  onEnd(code: LinkEndCode, detail: string): void;
}

/**
 * Carries BOLT messages in both directions over one pipe, in the form of its codec.
 *
 * Outgoing messages of one turn leave in one write. While the pipe is full, they wait here, up to a limit. Incoming
 * messages are delivered in order, as many at a time as the budget allows. While the receiver is busy the pipe is
 * paused, so the peer slows down and little waits here. What arrived before the peer closed is still delivered, and then the end is reported.
 */
export class PeerLink {
  onMessage: PeerLinkOptions['onMessage'];
  onEnd: PeerLinkOptions['onEnd'];
  readonly #pipe: BytePipe;
  readonly #codec: MessageCodec;
  readonly #maxQueuedBytes: number;
  readonly #budget: Budget;
  readonly #spender: Spender;
  readonly #inbound: boolean;
  #outgoing: Uint8Array[] = [];
  #outgoingBytes = 0;
  #flushScheduled = false;
  /** Whether the receiver is busy, or other peers have their turn. */
  #waiting = false;
  /** Ends the wait for a stranger that does not read. */
  #wake = (): void => {};
  /** Set when the peer has ended the stream. What it sent before is still being delivered. */
  #peerEnded: { readonly code: LinkEndCode; readonly detail: string } | undefined;
  #ended = false;

  constructor(pipe: BytePipe, codec: MessageCodec, options: PeerLinkOptions) {
    this.#pipe = pipe;
    this.#codec = codec;
    this.#maxQueuedBytes = options.maxQueuedBytes;
    this.#budget = options.budget ?? new Budget();
    this.#inbound = options.inbound ?? false;
    this.#spender = {
      isKept: options.isKept ?? (() => false),
      heldBytes: () => this.queuedBytes,
      drop: (detail) => this.#failSending('outgoing_queue_full', detail),
    };
    this.onMessage = (message) => options.onMessage(message);
    this.onEnd = (code, detail) => options.onEnd(code, detail);
    pipe.listen({
      onDrain: () => {
        this.#flush();
        this.#wake();
      },
      onRemoteClose: () => this.#peerEnds('closed_by_peer', 'the peer closed the stream'),
      onEnd: (detail) => this.#peerEnds('connection_lost', detail),
      onData: (chunk) => {
        // After the end nothing is read, but the peer may still send until it notices.
        if (this.#ended) return;
        this.#codec.push(chunk);
        this.#handOn();
      },
    });
  }

  /** The number of bytes that were sent and have not left yet. */
  get queuedBytes(): number {
    return this.#outgoingBytes + this.#pipe.queuedBytes;
  }

  /** Queues messages. Those of one turn leave together. Does nothing after the end. */
  send(messages: readonly Uint8Array[]): void {
    if (this.#ended || messages.length === 0) return;
    let frames: Uint8Array;
    try {
      frames = this.#codec.encode(messages);
    } catch (error) {
      this.#failSending('bad_outgoing_message', messageOf(error));
      return;
    }
    this.#outgoing.push(frames);
    this.#outgoingBytes += frames.length;
    if (this.queuedBytes > this.#maxQueuedBytes) {
      this.#failSending(
        'outgoing_queue_full',
        `${this.queuedBytes} bytes are queued, the limit is ${this.#maxQueuedBytes}`,
      );
    } else if (!this.#flushScheduled) {
      this.#flushScheduled = true;
      queueMicrotask(() => {
        this.#flushScheduled = false;
        this.#flush();
      });
    }
  }

  /**
   * Disconnects. No more messages are delivered, and the disconnection is not reported.
   *
   * It resolves once the peer has taken everything and closed its side too, or after a while. If one side closes a TCP
   * connection while the other still writes, the other side loses what it has not read yet.
   */
  async close(): Promise<void> {
    if (this.#ended) return;
    this.#ended = true;
    try {
      this.#write();
      // A paused pipe would not notice that the peer has closed its side.
      this.#pipe.resume();
      await this.#pipe.close(CLOSE_TIMEOUT_MS);
    } catch {
      // The peer did not take it in time, or the connection is gone. The link ends either way.
    }
    this.abort('closed');
  }

  /** Ends the link at once. Messages that have not left are lost, nothing more is delivered, and no end is reported. */
  abort(reason: string): void {
    this.#ended = true;
    this.#outgoing = [];
    this.#outgoingBytes = 0;
    this.#budget.release(this.#spender);
    this.#pipe.abort(reason);
  }

  #flush(): void {
    if (this.#ended) return;
    try {
      if (!this.#pipe.isFull || this.#outgoing.length >= MAX_WAITING_WRITES) this.#write();
    } catch (error) {
      this.#peerEnds('connection_lost', messageOf(error));
    }
    if (!this.#ended) this.#budget.hold(this.#spender);
  }

  #write(): void {
    const [first, ...more] = this.#outgoing;
    if (first === undefined) return;
    const data = more.length === 0 ? first : concat(this.#outgoing, this.#outgoingBytes);
    this.#outgoing = [];
    this.#outgoingBytes = 0;
    this.#pipe.send(data);
  }

  #handOn(): void {
    while (!this.#ended && !this.#waiting) {
      if (this.#isUnread) {
        this.#waitFor(this.#drained());
        return;
      }
      let message: Uint8Array | undefined;
      try {
        message = this.#codec.next();
      } catch (error) {
        this.#fail('malformed_frame', error);
        return;
      }
      if (message === undefined) {
        this.#readOn();
        return;
      }
      try {
        const before = this.#outgoingBytes;
        const busy = this.onMessage(message);
        // A short ping may cost a long pong.
        const spent = this.#budget.spend(this.#spender, message.length + Math.max(0, this.#outgoingBytes - before));
        if (busy instanceof Promise) this.#waitFor(busy.then(() => spent));
        else if (spent !== undefined) this.#waitFor(spent);
      } catch (error) {
        this.#fail('handler_failed', error);
      }
    }
  }

  /** Whether the peer has to take what waits for it before it is read again: see `MAX_UNREAD_BYTES`. */
  get #isUnread(): boolean {
    if (!this.#inbound || this.#peerEnded !== undefined) return false;
    return this.queuedBytes > MAX_UNREAD_BYTES && !this.#spender.isKept();
  }

  /** Resolves when the peer has taken enough. A pipe writes some time after its event, hence the turn in between. */
  async #drained(): Promise<void> {
    for (await nextTurn(); !this.#ended && this.#isUnread; await nextTurn())
      await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  #waitFor(busy: Promise<void>): void {
    this.#waiting = true;
    this.#pipe.pause();
    busy.then(
      () => {
        this.#waiting = false;
        this.#handOn();
      },
      (error: unknown) => this.#fail('handler_failed', error),
    );
  }

  /**
   * Continues once everything that was pushed is delivered. It reads more from the pipe, or reports the end if nothing
   * more comes.
   */
  #readOn(): void {
    this.#pipe.resume();
    if (this.#peerEnded !== undefined && !this.#waiting && this.#codec.bufferedBytes === 0) {
      this.#end(this.#peerEnded.code, this.#peerEnded.detail);
    }
  }

  #peerEnds(code: LinkEndCode, detail: string): void {
    if (this.#ended || this.#peerEnded !== undefined) return;
    this.#peerEnded = { code, detail };
    this.#wake();
    if (!this.#waiting) this.#handOn();
  }

  /** The end is reported later, since handlers never run inside a call to the network. */
  #failSending(code: LinkEndCode, detail: string): void {
    const wasClosed = this.#ended;
    this.abort(`${code}: ${detail}`);
    if (!wasClosed) queueMicrotask(() => this.onEnd(code, detail));
  }

  #fail(code: LinkEndCode, error: unknown): void {
    this.#end(code, messageOf(error));
  }

  #end(code: LinkEndCode, detail: string): void {
    if (this.#ended) return;
    this.abort(`${code}: ${detail}`);
    this.onEnd(code, detail);
  }
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}
