import { setTimeout as sleep } from 'node:timers/promises';
import { Answerer } from '../../../api/answerer.ts';
import { ApiError } from '../../../api/errors.ts';
import { eventSchemas, type NodeEvents } from '../../../api/events.ts';
import { outputJson } from '../../../api/output-json.ts';
import { Hangup } from '../../../common/hangup.ts';
import type { Logger } from '../../../common/logging.ts';
import { systemClock } from '../../../common/runtime/clock.ts';
import { contract, type Api, type Contract } from '../../../features/all/contract.ts';
import { readCall } from '../../http/call-connection.ts';
import { parseTypes } from '../../http/event-types.ts';
import type { Request, ToApp, ToThread } from '../messages.ts';
import { failureOf } from './endings.ts';

/** Calls that are under way get as long to end when the node stops as HTTP requests have. */
const GRACE_MS = 5_000;

export interface ThreadServerParts {
  readonly api: Api;
  readonly events: NodeEvents;
  readonly logger: Logger;
  post(message: ToApp): void;
  seedWords(): string;
}

/** Answers the requests of the app, by the rules that the API has for the full-access token. */
export class ThreadServer {
  readonly #parts: ThreadServerParts;
  readonly #answerer: Answerer<Contract>;
  /** Holds what ends each call that is under way, and each subscription. */
  readonly #cancels = new Map<number, () => void>();
  readonly #underway = new Set<Promise<void>>();
  #isStopping = false;

  constructor(parts: ThreadServerParts) {
    this.#parts = parts;
    this.#answerer = new Answerer(contract, parts.api, parts.events, systemClock);
  }

  receive(message: Exclude<ToThread, { type: 'stop' | 'rate' }>): void {
    if (message.type === 'cancel') {
      this.#cancels.get(message.id)?.();
      this.#cancels.delete(message.id);
      return;
    }
    const answered: Promise<void> = this.#answer(message.id, message).then(() => void this.#underway.delete(answered));
    this.#underway.add(answered);
  }

  /** Refuses new requests. Calls that wait for a payment are answered with its present state. */
  async close(): Promise<void> {
    this.#isStopping = true;
    this.#answerer.close();
    await Promise.race([Promise.all(this.#underway), sleep(GRACE_MS)]);
  }

  async #answer(id: number, request: Request): Promise<void> {
    const { post, logger } = this.#parts;
    try {
      post({ type: 'answer', id, json: JSON.stringify(await this.#outputOf(id, request)) });
    } catch (error) {
      const method = request.type === 'call' ? request.method : undefined;
      const failure = failureOf(error, (err) => logger.error({ err }, 'internal error'), method);
      post({ type: 'refusal', id, failure });
    }
  }

  async #outputOf(id: number, request: Request): Promise<unknown> {
    const { events, post, seedWords } = this.#parts;
    if (this.#isStopping) throw new ApiError('unavailable', 'node_stopping', 'the node is stopping');
    if (request.type === 'seedWords') return seedWords();
    if (request.type === 'subscribe') {
      const types = parseTypes(new URLSearchParams(request.query), undefined);
      const unsubscribe = events.subscribe((event) => {
        if (!types.has(event.type)) return;
        post({ type: 'event', id, json: JSON.stringify(outputJson(eventSchemas[event.type], event)) });
      });
      this.#cancels.set(id, unsubscribe);
      return {};
    }
    const { method, input } = request;
    const call = readCall({ id, method, input: JSON.parse(input) }, Buffer.byteLength(input));
    const hangup = new Hangup();
    this.#cancels.set(id, () => hangup.announce());
    return this.#answerer.answer({ caller: undefined, hangup, ...call }).finally(() => this.#cancels.delete(id));
  }
}
