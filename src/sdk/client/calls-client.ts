import type { WebSocket } from 'ws';
import { ApiError, ConnectionError, errorOfAnswer } from '../../api/errors.ts';
import { CALLS_PATH, MAX_CALLS_UNDERWAY, MAX_FRAME_BYTES } from '../../api/request-limits.ts';
import type { MethodName } from '../../features/all/contract.ts';
import { typedMethods, type Carry, type Methods } from './client-methods.ts';
import { fitsInFrame, FrameWriter, readFrame } from './frames.ts';
import { openSocket } from './open-socket.ts';
import type { Calls } from './streams.ts';
import type { ClientOptions } from './transport.ts';

const LOST_HINT = 'the node may have executed calls that got no response: check their results before you repeat them';

/** Rejects with `ApiError` if the node refuses the stream, and with `ConnectionError` if no node answers. */
export async function openCalls(options: ClientOptions): Promise<Calls> {
  const open = await openCallSocket(options);
  return callsOf(
    options.url,
    () => open.close('the stream of calls was closed'),
    (name, input, signal) => open.call(name, input, signal),
  );
}

/** Opens one socket. The signal ends only the opening, and `onEnd` hears when an open stream ends. */
export const openCallSocket = (options: ClientOptions, signal?: AbortSignal, onEnd?: () => void): Promise<OpenCalls> =>
  openSocket(options, CALLS_PATH, (socket) => new OpenCalls(socket, options.url, onEnd), signal);

export function callsOf(url: string, end: () => void, carry: Carry): Calls {
  const methods = typedMethods(url, carry);
  const close = (...args: [] | Parameters<Methods['close']>) => (args.length === 0 ? end() : methods.close(...args));
  return { ...methods, close: close as Calls['close'] };
}

interface Pending {
  readonly resolve: (output: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** Matches answers with their calls. */
export class OpenCalls {
  readonly #socket: WebSocket;
  readonly #url: string;
  readonly #writer: FrameWriter;
  readonly #pending = new Map<number, Pending>();
  /** These pending calls are not sent yet, since the node would refuse so many. */
  readonly #held = new Map<number, string>();
  readonly #onEnd: (() => void) | undefined;
  #nextId = 0;
  #ended: ConnectionError | undefined;

  constructor(socket: WebSocket, url: string, onEnd: (() => void) | undefined) {
    this.#socket = socket;
    this.#onEnd = onEnd;
    this.#url = url;
    this.#writer = new FrameWriter((frame) => socket.send(frame));
    socket.on('message', (data) => this.#receive(String(data)));
    socket.on('close', (code, reason) => {
      this.#end('stream_closed', `the stream of calls ended: ${reason.toString() || `code ${code}`}`);
    });
  }

  call(method: MethodName, input: unknown, signal: AbortSignal | undefined): Promise<unknown> {
    signal?.throwIfAborted();
    if (this.#ended !== undefined) throw this.#ended;
    const id = this.#nextId++;
    const text = JSON.stringify({ id, method, input });
    if (!fitsInFrame(text)) {
      const message = `expected a call of at most ${MAX_FRAME_BYTES} bytes, got more`;
      throw new ApiError('tooLarge', 'request_too_large', message, { hint: 'send it as an HTTP request' });
    }
    if (this.#hasRoom()) this.#writer.write(text);
    else this.#held.set(id, text);
    const answer = new Promise((resolve, reject) => this.#pending.set(id, { resolve, reject }));
    if (signal === undefined) return answer;
    const abort = (): void => {
      this.#pending.get(id)?.reject(signal.reason);
      // A call that was sent counts at the node until it is answered.
      if (this.#held.delete(id)) this.#pending.delete(id);
    };
    signal.addEventListener('abort', abort);
    return answer.finally(() => signal.removeEventListener('abort', abort));
  }

  close(why: string): void {
    this.#end('stream_closed', why);
  }

  #hasRoom(): boolean {
    return this.#pending.size - this.#held.size < MAX_CALLS_UNDERWAY;
  }

  #receive(frame: string): void {
    const answers = readFrame(frame);
    if (answers === undefined) {
      this.#end('bad_answer', `the answer from ${this.#url} is not that of a Runnel node: expected a list of answers`);
      return;
    }
    for (const { id, output, status, error } of answers) {
      const pending = this.#pending.get(id);
      this.#pending.delete(id);
      if (typeof status === 'number') pending?.reject(errorOfAnswer(this.#url, status, error));
      else pending?.resolve(output);
    }
    for (const [id, text] of this.#held) {
      if (!this.#hasRoom()) break;
      this.#held.delete(id);
      this.#writer.write(text);
    }
  }

  #end(code: 'stream_closed' | 'bad_answer', message: string): void {
    this.#ended ??= new ConnectionError(code, this.#url, message, { hint: LOST_HINT });
    for (const { reject } of this.#pending.values()) reject(this.#ended);
    this.#pending.clear();
    this.#held.clear();
    this.#socket.terminate();
    this.#onEnd?.();
  }
}
