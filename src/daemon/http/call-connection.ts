import type { WebSocket } from 'ws';
import type { Answerer, MethodCall } from '../../api/answerer.ts';
import { answerTo } from '../../api/error-answer.ts';
import { ApiError, invalidRequest } from '../../api/errors.ts';
import { isLongMethod } from '../../api/long-calls.ts';
import { jsonBytes, longListsOf, sliced } from '../../api/long-lists.ts';
import type { MethodSpec } from '../../api/method.ts';
import { BODY_LIMIT_BYTES, MAX_CALLS_UNDERWAY } from '../../api/request-limits.ts';
import type { Token } from '../../api/tokens/token.ts';
import { Hangup } from '../../common/hangup.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { contract, type Contract, type MethodName } from '../../features/all/contract.ts';
import { FrameWriter, readFrame, type Item } from '../../sdk/client/frames.ts';
import type { LimitedTokens } from './guard.ts';
import { CLOSE_GRACE_MS } from './http-server.ts';
import { MAX_BUFFERED_BYTES, PING_INTERVAL_MS } from './socket-clients.ts';

const STOPPING = 'the node is stopping';

export interface CallParts {
  readonly answerer: Pick<Answerer<Contract>, 'answer'>;
  readonly limited: LimitedTokens;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** Answers the calls on one WebSocket. */
export class CallConnection {
  readonly caller: Token | undefined;
  readonly #socket: WebSocket;
  readonly #parts: CallParts;
  readonly #send: (frame: string | Uint8Array) => void;
  readonly #writer: FrameWriter;
  readonly #hangup = new Hangup();
  #cancelTimer: () => void;
  #underway = 0;
  #isAlive = true;
  #isStopping = false;

  constructor(socket: WebSocket, caller: Token | undefined, parts: CallParts) {
    this.caller = caller;
    this.#socket = socket;
    this.#parts = parts;
    const intake = new CallIntake(socket, (call, frameBytes) => this.#answer(call, frameBytes));
    // A pong may wait behind calls that are not read yet. So answers that leave count as a sign of life too.
    const onSignOfLife = (): void => {
      this.#isAlive = true;
      intake.proceed();
    };
    this.#send = (frame) => socket.send(frame, { binary: false }, onSignOfLife);
    this.#writer = new FrameWriter((frame) => this.#send(frame));
    this.#cancelTimer = parts.clock.setTimer(PING_INTERVAL_MS, () => this.#ping());
    socket.on('pong', onSignOfLife);
    socket.on('error', (error) => parts.logger.debug({ err: error }, 'stream of calls: client failed'));
    socket.on('close', () => {
      this.#cancelTimer();
      this.#hangup.announce();
    });
  }

  /** Refuses new calls, and gives those under way as long to end as HTTP requests have. */
  stop(): void {
    this.#isStopping = true;
    this.#cancelTimer();
    this.#cancelTimer = this.#parts.clock.setTimer(CLOSE_GRACE_MS, () => this.#socket.terminate());
    this.#closeIfIdle(1001, STOPPING);
  }

  async #answer(call: Item, frameBytes: number): Promise<void> {
    const { answerer, logger } = this.#parts;
    const { id, method } = call;
    this.#underway++;
    try {
      this.#admit();
      const { name, json } = readCall(call, frameBytes);
      const output = await answerer.answer({ name, json, caller: this.caller, hangup: this.#hangup });
      // A token may have queued many such calls before it was revoked.
      if (isLongMethod(name) && this.caller !== undefined) this.#parts.limited.valid(this.caller.id);
      if (longListsOf(output).length === 0) this.#writer.write(JSON.stringify({ id, output }));
      else {
        const bytes = await sliced(jsonBytes(output as object));
        this.#send(Buffer.concat([Buffer.from(`[{"id":${id},"output":`), bytes, Buffer.from('}]')]));
      }
    } catch (error) {
      const { status, body } = answerTo(error, (err) => logger.error({ err, method }, 'internal error'));
      this.#writer.write(JSON.stringify({ id, status, error: body }));
    }
    this.#underway--;
    if (this.#isStopping) this.#closeIfIdle(1001, STOPPING);
  }

  #admit(): void {
    // The token may have been revoked, or have expired, since the stream was opened.
    if (this.caller !== undefined) this.#parts.limited.valid(this.caller.id);
    if (this.#isStopping) throw new ApiError('unavailable', 'node_stopping', STOPPING);
    if (this.#underway <= MAX_CALLS_UNDERWAY) return;
    const message = `this stream has ${MAX_CALLS_UNDERWAY} calls under way, which is the maximum`;
    throw new ApiError('unavailable', 'too_many_calls', message, { hint: 'wait for a response, and call again' });
  }

  #ping(): void {
    const { clock, limited } = this.#parts;
    if (!this.#isAlive) {
      this.#socket.terminate();
      return;
    }
    this.#isAlive = false;
    this.#socket.ping();
    this.#cancelTimer = clock.setTimer(PING_INTERVAL_MS, () => this.#ping());
    if (this.caller !== undefined && !limited.isValid(this.caller))
      this.#closeIfIdle(1008, 'the token is no longer valid');
  }

  #closeIfIdle(code: number, reason: string): void {
    if (this.#underway > 0) return;
    this.#writer.flush();
    this.#socket.close(code, reason);
  }
}

/** A turn of the dispatcher takes no more events than this. Peers are heard between two slices. */
const CALLS_PER_SLICE = 256;

interface Frame {
  /** The calls that have not started, last first. */
  readonly calls: Item[];
  readonly bytes: number;
}

type Start = (call: Item, frameBytes: number) => Promise<void>;

/**
 * Starts the calls of one client in their order, and no faster than it reads the answers. While calls wait, the socket
 * is not read, so that further ones stay with the client.
 */
class CallIntake {
  readonly #socket: WebSocket;
  readonly #start: Start;
  readonly #frames: Frame[] = [];
  #isBetweenSlices = false;
  #isBuildingLong = false;

  constructor(socket: WebSocket, start: Start) {
    this.#socket = socket;
    this.#start = start;
    socket.on('message', (data: Buffer, isBinary) => {
      const calls = isBinary ? undefined : readFrame(data.toString());
      if (calls === undefined)
        socket.close(1008, 'expected text with a JSON list of calls, each with a whole number as id');
      else this.#frames.push({ calls: calls.toReversed(), bytes: data.length });
      this.proceed();
    });
  }

  /** Starts what may start now. The owner calls this whenever answers have left. */
  proceed(): void {
    const socket = this.#socket;
    if (socket.readyState !== socket.OPEN) this.#frames.length = 0;
    if (!this.#isBetweenSlices && socket.bufferedAmount <= MAX_BUFFERED_BYTES) this.#startSlice();
    if (this.#frames.length > 0) socket.pause();
    else if (socket.isPaused) socket.resume();
  }

  async #awaitLong(answered: Promise<void>): Promise<void> {
    this.#isBuildingLong = true;
    await answered;
    this.#isBuildingLong = false;
    this.proceed();
  }

  #startSlice(): void {
    for (let started = 0; started < CALLS_PER_SLICE;) {
      const [frame] = this.#frames;
      if (frame === undefined) return;
      const call = frame.calls.at(-1);
      if (call === undefined) {
        this.#frames.shift();
        continue;
      }
      // A response that is built in slices counts as unread only when it is complete.
      const isLong = isLongMethod(call.method);
      if (isLong && this.#isBuildingLong) {
        if (started === 0) return;
        break;
      }
      frame.calls.pop();
      const answered = this.#start(call, frame.bytes);
      if (isLong) void this.#awaitLong(answered);
      started++;
      // A short call can ask for megabytes. They must count as unread before the next call starts.
      if (isRead(call)) break;
    }
    this.#isBetweenSlices = true;
    setImmediate(() => {
      this.#isBetweenSlices = false;
      this.proceed();
    });
  }
}

const FIELDS = ['id', 'method', 'input'];

const isMethod = (name: unknown): name is MethodName => typeof name === 'string' && Object.hasOwn(contract, name);

/** Tells whether a call only reads. Its answer may be a long list. */
const isRead = ({ method }: Item): boolean => isMethod(method) && contract[method].http.method === 'GET';

/** Returns method and input of a call. Throws `ApiError` where an HTTP request would not reach a method either. */
export function readCall(item: Item, frameBytes: number): Pick<MethodCall<MethodName>, 'name' | 'json'> {
  const { method: name, input: json = {} } = item;
  // A misspelt `input` must not pass for an empty one: `invoice` would leave the amount to the payer.
  const other = Object.keys(item).find((field) => !FIELDS.includes(field));
  if (other !== undefined) throw invalid(`expected a call with ${FIELDS.join(', ')}, got ${other.slice(0, 100)}`);
  if (typeof name !== 'string') throw invalid('expected the name of a method as `method`');
  if (!isMethod(name)) {
    const hint = 'GET /openapi.json has the name of each method as its operationId';
    throw new ApiError('notFound', 'unknown_route', `the API has no method ${name.slice(0, 100)}`, { hint });
  }
  const { bodyLimitBytes: limitBytes = BODY_LIMIT_BYTES } = (contract[name] as MethodSpec).http;
  if (frameBytes > limitBytes && bytesOf(json) > limitBytes) {
    const message = `expected an input of at most ${limitBytes} bytes for ${name}, got more`;
    throw new ApiError('tooLarge', 'request_too_large', message, { details: { maxBytes: limitBytes } });
  }
  return { name, json };
}

function bytesOf(json: unknown): number {
  try {
    return Buffer.byteLength(JSON.stringify(json));
  } catch {
    throw invalid('expected the input of a method, got JSON that is nested thousands of times');
  }
}

const invalid = (message: string): ApiError => invalidRequest([{ field: '', message }]);
