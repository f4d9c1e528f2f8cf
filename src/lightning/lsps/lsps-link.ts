import { hexOf } from '../../../protocols/hex.ts';
import { LSPS_CODES, LspsError, LspsRefusal } from '../../../protocols/lsps/errors.ts';
import {
  readFrame,
  readParams,
  readResult,
  writeRefusal,
  writeRequest,
  writeResult,
  type RequestId,
  type RpcRequest,
  type RpcResponse,
} from '../../../protocols/lsps/json-rpc.ts';
import type { LspsMethod, LspsParams, LspsResult } from '../../../protocols/lsps/methods.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import type { PeerLog } from '../peers/peer-log.ts';
import type { PeerManager } from '../peers/peer-manager.ts';

/** bLIP 50, "Disconnection Handling", lets a client wait for minutes. Callers for whom a person waits give up sooner. */
const ANSWER_MS = 60_000;
/** A provider drops requests beyond this rate. Node ids cost nothing, so strangers also share a rate. */
const OF_EACH = { burst: 100, perSecond: 10 };
const OF_STRANGERS = { burst: 1_000, perSecond: 200 };
const MAX_PEERS = 10_000;
/** These requests carry the client's token (bLIP 51 and bLIP 52). */
const WITH_TOKEN: ReadonlySet<LspsMethod> = new Set(['lsps1.create_order', 'lsps2.get_info']);

/** A handler resolves once all that its answer promises is on disk. It refuses by throwing `LspsRefusal`. */
export type LspsHandlers = {
  readonly [M in LspsMethod]: (nodeId: NodeId, params: LspsParams<M>) => LspsResult<M> | Promise<LspsResult<M>>;
};

export interface LspsLinkOptions {
  readonly peers: Pick<PeerManager, 'isUp' | 'send'>;
  readonly isKept: (nodeId: NodeId) => boolean;
  readonly peerLog: PeerLog;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  /** Each token goes to its provider alone. No caller sees it, so none can show it. */
  readonly providerTokens?: ReadonlyMap<NodeId, string>;
}

interface Call {
  readonly nodeId: NodeId;
  readonly resolve: (response: RpcResponse | undefined) => void;
}

/** A refusal may quote the token, and its words go into logs, alarms and answers of the API. */
function withoutToken(response: RpcResponse, token: string): RpcResponse {
  if (!('error' in response)) return response;
  const { code, message, data } = response.error;
  return { ...response, error: { code, message: (data?.message ?? message).replaceAll(token, '[token]') } };
}

/** Calls the methods of liquidity providers, and answers the calls of clients if this node is a provider (bLIP 50). */
export class LspsLink {
  readonly #options: LspsLinkOptions;
  readonly #calls = new Map<RequestId, Call>();
  readonly #ofEach: RateLimiter;
  readonly #ofStrangers: RateLimiter;
  #handlers: LspsHandlers | undefined;

  constructor(options: LspsLinkOptions) {
    this.#options = options;
    this.#ofEach = new RateLimiter(options.clock, OF_EACH, MAX_PEERS);
    this.#ofStrangers = new RateLimiter(options.clock, OF_STRANGERS, 1);
  }

  serve(handlers: LspsHandlers): void {
    this.#handlers = handlers;
  }

  /** Asks a connected peer. Rejects with `LspsRefusal` or `LspsError`. */
  async call<M extends LspsMethod>(
    nodeId: NodeId,
    method: M,
    params: LspsParams<M>,
    patienceMs: number = ANSWER_MS,
  ): Promise<LspsResult<M>> {
    const { peers, clock, randomBytes, providerTokens } = this.#options;
    if (!peers.isUp(nodeId)) throw new LspsError('provider_unreachable', 'the LSP is not connected');
    const id = hexOf(randomBytes(16));
    const token = providerTokens?.get(nodeId);
    const request = writeRequest(
      id,
      method,
      token !== undefined && WITH_TOKEN.has(method) ? { ...params, token } : params,
    );
    const answer = new Promise<RpcResponse | undefined>((resolve) => this.#calls.set(id, { nodeId, resolve }));
    this.#send(nodeId, request);
    const response = await answerWithin(clock, patienceMs, answer);
    this.#calls.delete(id);
    if (response === undefined) throw new LspsError('provider_unreachable', `the LSP did not answer ${method}`);
    return readResult(method, token === undefined ? response : withoutToken(response, token));
  }

  /** Takes the payload of a peer's message. No response is ever answered, or two providers could do so for ever. */
  receive(nodeId: NodeId, payload: Uint8Array): void {
    const isAdmitted = this.#ofEach.take(nodeId) && (this.#options.isKept(nodeId) || this.#ofStrangers.take('all'));
    if (!isAdmitted && this.#callsTo(nodeId).length === 0) return;
    const frame = readFrame(payload);
    if (frame === undefined) {
      this.#options.peerLog(nodeId)?.warn({ peer: nodeId }, 'the peer sent an LSPS message that is not JSON-RPC 2.0');
      if (isAdmitted && this.#handlers !== undefined)
        this.#send(nodeId, writeRefusal(null, new LspsRefusal(LSPS_CODES.parseError, peerText`Parse error`)));
    } else if (!('method' in frame)) {
      const call = this.#calls.get(frame.id ?? '');
      if (call?.nodeId === nodeId) call.resolve(frame);
    } else if (isAdmitted && frame.id !== undefined) {
      void this.#answer(nodeId, frame.id, frame).then((answer) => this.#send(nodeId, answer));
    }
  }

  peerDisconnected(nodeId: NodeId): void {
    for (const { resolve } of this.#callsTo(nodeId)) resolve(undefined);
  }

  async #answer(nodeId: NodeId, id: RequestId, { method, params }: RpcRequest): Promise<Uint8Array> {
    const handlers = this.#handlers;
    if (handlers === undefined || !Object.hasOwn(handlers, method))
      return writeRefusal(id, new LspsRefusal(LSPS_CODES.methodNotFound, peerText`Method not found`));
    const handle = async <M extends LspsMethod>(name: M): Promise<Uint8Array> =>
      writeResult(id, name, await handlers[name](nodeId, readParams(name, params)));
    try {
      return await handle(method as LspsMethod);
    } catch (error) {
      if (error instanceof LspsRefusal) return writeRefusal(id, error);
      this.#options.peerLog(nodeId)?.error({ err: error, peer: nodeId }, `${method} could not be answered`);
      return writeRefusal(id, new LspsRefusal(LSPS_CODES.internalError, peerText`Internal error`));
    }
  }

  #callsTo(nodeId: NodeId): Call[] {
    return [...this.#calls.values()].filter((call) => call.nodeId === nodeId);
  }

  #send(nodeId: NodeId, payload: Uint8Array): void {
    this.#options.peers.send(nodeId, [encodeMessage({ type: 'lsps', payload })]);
  }
}
