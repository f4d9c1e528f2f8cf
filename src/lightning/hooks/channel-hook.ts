/**
 * Asks the hooks whether a peer may open a channel. The node stores nothing of a channel before `funding_created`, so
 * a request that waits here ends with its connection.
 */
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { ownersText, peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import type { RandomBytes } from '../../common/runtime/clock.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import { HookPoint, type Hook, type HookOptions } from './hook-point.ts';

/** A channel is rejected unless all hooks have accepted it within this time, which is lnd's default too. */
export const ANSWER_MS = 15_000;
export const MAX_REASON_LENGTH = 500;

const REJECTED = peerText`channel rejected`;

export interface ChannelQuestion {
  /** It is random, so that a late answer cannot decide about another request. */
  readonly id: string;
  readonly nodeId: NodeId;
  /** An `open_channel2` appears in the form of an `open_channel`. */
  readonly message: MessageOf<'open_channel'>;
  readonly isDualFunded: boolean;
  /** The number of confirmations that the node will ask for. It is 0 for a zero-conf channel. */
  readonly minimumDepth: number;
}

export interface ChannelAnswer {
  readonly accept: boolean;
  /** What a rejected peer is told. */
  readonly reason?: string | undefined;
}

interface Request {
  readonly nodeId: NodeId;
  /** The hooks that have yet to answer, by the ids of their questions. */
  readonly awaited: Map<string, Hook<ChannelQuestion>>;
  readonly onDecided: (refusal: PeerText | undefined) => void;
  readonly cancelTimer: () => void;
}

export class ChannelHook {
  readonly point: HookPoint<ChannelQuestion>;
  readonly #randomBytes: RandomBytes;
  readonly #timers: Tasks;
  readonly #requests = new Set<Request>();

  constructor(options: HookOptions & { readonly randomBytes: RandomBytes }) {
    this.#randomBytes = options.randomBytes;
    this.#timers = options.tasks.child();
    this.point = new HookPoint('channels', options, (hook, isAttached) => {
      if (isAttached) return;
      for (const request of this.#requests)
        if ([...request.awaited.values()].includes(hook)) this.#end(request).onDecided(REJECTED);
    });
  }

  /** Counts the requests that wait for an answer, of one peer or of all. */
  numWaiting(nodeId?: NodeId): number {
    return nodeId === undefined
      ? this.#requests.size
      : [...this.#requests].filter((each) => each.nodeId === nodeId).length;
  }

  /** Calls `onDecided` at most once: with the reason for the peer, or with undefined if all hooks accept. */
  ask(question: Omit<ChannelQuestion, 'id'>, onDecided: Request['onDecided']): void {
    const { hooks, isRequired } = this.point;
    if (hooks.size === 0) {
      if (isRequired) this.point.reportMissing();
      return onDecided(isRequired ? REJECTED : undefined);
    }
    const request: Request = {
      nodeId: question.nodeId,
      awaited: new Map([...hooks].map((hook) => [hexOf(this.#randomBytes(16)), hook])),
      onDecided,
      cancelTimer: this.#timers.after(ANSWER_MS, () => this.#end(request).onDecided(REJECTED)),
    };
    this.#requests.add(request);
    for (const [id, hook] of request.awaited) hook.ask({ id, ...question });
  }

  /** Returns false if the question is not waiting for an answer. */
  decide(id: string, answer: ChannelAnswer): boolean {
    const request = [...this.#requests].find(({ awaited }) => awaited.has(id));
    if (request === undefined) return false;
    request.awaited.get(id)?.withdraw(id);
    request.awaited.delete(id);
    if (!answer.accept) this.#end(request).onDecided(answer.reason ? ownersText(answer.reason) : REJECTED);
    else if (request.awaited.size === 0) this.#end(request).onDecided(undefined);
    return true;
  }

  peerDisconnected(nodeId: NodeId): void {
    for (const request of this.#requests) if (request.nodeId === nodeId) this.#end(request);
  }

  #end(request: Request): Request {
    this.#requests.delete(request);
    request.cancelTimer();
    for (const [id, hook] of request.awaited) hook.withdraw(id);
    return request;
  }
}
