/**
 * Bounds what a peer can make libp2p hold below the links. By itself, yamux collects a frame of up to 4 GiB and queues
 * any number of answers to its pings, and the protocols above it read their streams without ever pausing them.
 */
import type { Connection, MessageStream, Stream } from '@libp2p/interface';
import { HOP_PROTOCOL, STOP_PROTOCOL } from '../../../../protocols/circuit-relay.ts';
import { CHANNEL_PROTOCOL, GOSSIP_SYNC_PROTOCOL } from '../../../../protocols/ids.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Budget, Spender } from '../../tcp/budget.ts';
import { abortConnection } from '../disconnect.ts';
import { GOSSIP_PROTOCOL_PREFIX } from '../gossip-topic.ts';
import { StreamPipe } from '../stream-pipe.ts';

export const MAX_CONNECTION_BYTES = 16 * 1024 * 1024;
/** Each piece of a buffer takes about this much memory besides its bytes. */
const PIECE_BYTES = 256;
/** A stream that the peer opens leaves about this much memory behind, until the timers of its opening have ended. */
const STREAM_BYTES = 8 * 1024;
const STREAM_TIMERS_MS = 10_000;
/** A stream to or from a relay is reset beyond this, unless it has become a circuit. Its bytes may be a stranger's. */
const MAX_BYTES_BEFORE_CIRCUIT = 128 * 1024;
/** The flag of a frame that opens a stream (yamux, "Flag Field"). */
const SYN = 1;

/** The members of libp2p's objects that its interfaces do not show. */
interface Pieces {
  readonly byteLength: number;
  readonly bufs: Uint8Array[];
}
interface Buffered {
  readonly readBuffer: Pieces;
  readonly writeBuffer: Pieces;
}
interface Frame {
  readonly header: { readonly flag: number; readonly streamID: number };
  readonly data?: Pieces;
}
type InsideStream = Stream & Buffered & { readonly streamId: number };
interface InsideMuxer {
  /** The encrypted connection. */
  readonly maConn: MessageStream & Buffered;
  readonly decoder: { readonly buffer: Pieces };
  readonly streams: readonly InsideStream[];
  handleFrame(frame: Frame): void;
}
interface InsideConnection {
  /** The transport's connection. One through a relay has the stream that carries it. */
  readonly maConn: MessageStream &
    Pick<Stream, 'readStatus'> & { readonly stream?: Stream; sendPause(): void; sendResume(): void };
  readonly muxer: InsideMuxer;
}

export interface GuardOptions {
  readonly budget: Budget;
  readonly clock: Clock;
  readonly isKept: () => boolean;
}

/** Reads a connection no faster than the budget allows, and ends it if it holds too much. */
export function guardConnection(connection: Connection, options: GuardOptions): void {
  new Guard(connection, options).start();
}

/** The streams that carry circuits, each with a function to call when more has arrived on it. */
const circuits = new WeakMap<Stream, () => void>();

/** Takes what a stream holds off the account of its connection, since it is the traffic of another peer. */
export function chargeElsewhere(stream: Stream, onData: () => void): void {
  circuits.set(stream, onData);
}

export function bufferedBytes(stream: Stream): number {
  const { readBuffer, writeBuffer } = stream as InsideStream;
  return sizeOf(readBuffer) + sizeOf(writeBuffer);
}

class Guard implements Spender {
  readonly isKept: () => boolean;
  readonly #connection: Connection;
  readonly #inside: InsideConnection;
  readonly #options: GuardOptions;
  readonly #taken = new WeakMap<Stream, Taken>();
  /** The streams that the peer has opened since `sinceMs`. */
  #lately = { count: 0, sinceMs: 0 };
  #isEnded = false;

  constructor(connection: Connection, options: GuardOptions) {
    this.isKept = options.isKept;
    this.#connection = connection;
    this.#inside = connection as unknown as InsideConnection;
    this.#options = options;
  }

  start(): void {
    const { muxer, maConn } = this.#inside;
    if (maConn.stream !== undefined) {
      chargeElsewhere(maConn.stream, () => this.#check());
      // libp2p's own two methods throw if the stream has ended meanwhile.
      const carrier = new StreamPipe(maConn.stream);
      maConn.sendPause = () => carrier.pause();
      maConn.sendResume = () => carrier.resume();
    }
    const handle = muxer.handleFrame.bind(muxer);
    muxer.handleFrame = (frame) => {
      if (this.#isEnded) return;
      if (frame.data !== undefined) detach(frame.data);
      handle(frame);
      this.#count(frame);
    };
    // The muxer has listened first, so it has handled the data by now.
    muxer.maConn.addEventListener('message', () => this.#check());
    this.#connection.addEventListener('close', () => this.#end());
  }

  heldBytes(): number {
    const { muxer, maConn } = this.#inside;
    let bytes = sizeOf(muxer.decoder.buffer) + sizeOf(muxer.maConn.writeBuffer) + this.#opened.count * STREAM_BYTES;
    if (maConn.stream !== undefined) bytes += bufferedBytes(maConn.stream);
    for (const stream of muxer.streams) {
      if (circuits.has(stream)) continue;
      bytes += sizeOf(stream.readBuffer);
      // A link counts what it sends. The readers of Runnel's own streams pause them.
      if (stream.protocol !== CHANNEL_PROTOCOL) bytes += sizeOf(stream.writeBuffer);
      if (!isOwn(stream)) bytes += this.#taken.get(stream)?.heldBy(stream) ?? 0;
    }
    return bytes;
  }

  drop(detail: string): void {
    this.#end();
    abortConnection(this.#connection, detail);
  }

  get #opened(): { count: number } {
    const now = this.#options.clock.now();
    if (Math.abs(now - this.#lately.sinceMs) > STREAM_TIMERS_MS) this.#lately = { count: 0, sinceMs: now };
    return this.#lately;
  }

  #count({ header, data }: Frame): void {
    if (header.streamID !== 0 && (header.flag & SYN) !== 0) this.#opened.count += 1;
    const pause = this.#options.budget.spend(this, data?.byteLength ?? 0);
    if (pause !== undefined) this.#pauseUntil(pause);
    if (data === undefined) return;
    const stream = this.#inside.muxer.streams.find(({ streamId }) => streamId === header.streamID);
    if (stream === undefined || isOwn(stream)) return;
    const onCircuitData = circuits.get(stream);
    if (onCircuitData !== undefined) return onCircuitData();
    const taken = this.#taken.get(stream) ?? new Taken();
    this.#taken.set(stream, taken);
    for (const piece of data.bufs) taken.push(piece);
    const isOfRelay = stream.protocol === HOP_PROTOCOL || stream.protocol === STOP_PROTOCOL;
    if (isOfRelay && taken.heldBy(stream) > MAX_BYTES_BEFORE_CIRCUIT)
      stream.abort(new Error('too much before a circuit'));
  }

  #pauseUntil(pause: Promise<void>): void {
    const { maConn } = this.#inside;
    if (maConn.readStatus !== 'readable') return;
    maConn.pause();
    void pause.then(() => {
      if (maConn.readStatus === 'paused') maConn.resume();
    });
  }

  #check(): void {
    if (this.#isEnded) return;
    const bytes = this.heldBytes();
    if (bytes > MAX_CONNECTION_BYTES) this.drop(`${bytes} bytes wait, the limit is ${MAX_CONNECTION_BYTES}`);
    else this.#options.budget.hold(this);
  }

  #end(): void {
    this.#isEnded = true;
    this.#options.budget.release(this);
  }
}

/** Copies short pieces. One byte would otherwise keep the whole buffer in memory in which it arrived. */
function detach({ bufs }: Pieces): void {
  for (const [index, piece] of bufs.entries())
    if (piece.buffer.byteLength > 2 * piece.length + PIECE_BYTES) bufs[index] = new Uint8Array(piece);
}

const sizeOf = ({ byteLength, bufs }: Pieces): number => byteLength + bufs.length * PIECE_BYTES;
const isOwn = ({ protocol }: Stream): boolean => protocol === CHANNEL_PROTOCOL || protocol === GOSSIP_SYNC_PROTOCOL;

/**
 * Counts what one of libp2p's protocols has read from a stream, and may still hold. Most have a stream for each short
 * exchange, so all of it counts. gossipsub keeps its stream, so only its unfinished message counts. Each of its messages
 * follows its length as a varint, as do those that choose the protocol before them.
 */
class Taken {
  #all = 0;
  #unfinished = 0;
  /** The bytes that the current message lacks, or the part of its length that is read so far. */
  #lacking = 0;
  /** The value of the length's next digit, or 0 once the length is read. */
  #digit = 1;

  heldBy({ protocol }: Stream): number {
    return protocol.startsWith(GOSSIP_PROTOCOL_PREFIX) ? this.#unfinished : this.#all;
  }

  push(piece: Uint8Array): void {
    this.#all += piece.length + PIECE_BYTES;
    this.#unfinished += piece.length + PIECE_BYTES;
    for (let at = 0; at < piece.length;) {
      if (this.#digit === 0) {
        const length = Math.min(this.#lacking, piece.length - at);
        this.#lacking -= length;
        at += length;
      } else {
        const byte = piece[at++] ?? 0;
        this.#lacking += (byte & 0x7f) * this.#digit;
        this.#digit = byte < 0x80 ? 0 : Math.min(this.#digit * 0x80, Number.MAX_SAFE_INTEGER);
      }
      if (this.#digit > 0 || this.#lacking > 0) continue;
      this.#digit = 1;
      this.#unfinished = piece.length - at;
    }
  }
}
