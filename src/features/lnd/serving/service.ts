/**
 * Runs the calls of lnd's API for one node. Every transport ends here, so these rules hold for all of them:
 *
 * - A call needs lnd's permissions in its macaroon, and Runnel's rights in the macaroon's token.
 * - No field that lnd acts on is ignored.
 * - No message and no error leaves before the node's gate lets it, and no message after the token's end.
 */
import { create, type DescMethod, type Message } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { RunnelError } from '../../../../protocols/errors.ts';
import { Answerer } from '../../../api/answerer.ts';
import { coreContract, type CoreContract, type NodeApi } from '../../../api/contract.ts';
import { answerTo } from '../../../api/error-answer.ts';
import { errorKinds } from '../../../api/errors.ts';
import { Turns } from '../../../api/long-calls.ts';
import { longListsOf } from '../../../api/long-lists.ts';
import { isAllowed } from '../../../api/rights.ts';
import type { Token } from '../../../api/tokens/token.ts';
import { Hangup } from '../../../common/hangup.ts';
import { during } from '../../../common/runtime/activity.ts';
import { GateClosedError } from '../../../common/runtime/gate.ts';
import type { Node } from '../../../node/node.ts';
import { allowOnly } from '../fields.ts';
import { MAX_CALLS } from '../limits.ts';
import { whileAwaited } from '../long-work.ts';
import { Macaroons } from '../macaroons.ts';
import { isDuplex, type Ask, type Call, type Served } from '../method.ts';
import { Code, failure, StatusError } from '../status.ts';
import { bursts, EventFeeds, queued } from './event-feeds.ts';
import { encoded } from './long-responses.ts';

/** An idle stream ends at most this long after its token was revoked. */
const SWEEP_MS = 5_000;

export interface ServiceOptions {
  readonly node: Node;
  readonly api: NodeApi;
  /** Resolves once the node takes part in its networks. */
  readonly up: Promise<void>;
  /** The key of a test mesh's own macaroon: see `ownerMacaroon`. */
  readonly ownerKey?: Uint8Array;
  /** A test mesh moves its clock while a call is open, and answers only when it is quiet. */
  readonly pace?: { beginWaiting(): () => void; quiet(): Promise<void> };
}

/** One call as its transport sees it. */
export interface Exchange {
  /** In hex. */
  readonly macaroon: string | undefined;
  /** The transport announces this when the client has gone. */
  readonly hangup: Hangup;
  /** Throws unless the call meets this condition, which a holder has added to the macaroon. */
  checkCaveat(caveat: string): void;
  /**
   * Yields the requests, until the call's `end`. Is called only once the macaroon is accepted, so that an unknown client
   * can make the node hold no request.
   */
  read(end: Hangup): AsyncIterable<Message>;
  /** Whether the client takes JSON rather than protobuf. */
  readonly isJson?: true;
  /** Resolves when the client has room for another message. A long response comes encoded. */
  send(response: Message | Uint8Array): Promise<void>;
}

/** There is no token for a mesh's own macaroon, or for a call that needs no macaroon. */
type Access = Pick<Call, 'permissions'> & { readonly token: Token | undefined };

/** Runs a call until `hangup`. `fail` ends it with an error. */
type Run = (hangup: Hangup, fail: (error: unknown) => void) => Promise<void>;

type Table = Omit<CoreContract, 'getinfo' | Exclude<keyof CoreContract, keyof NodeApi>>;

export const pathOf = ({ parent, name }: DescMethod): string => `/${parent.typeName}/${name}`;

export class LndService {
  readonly macaroons: Macaroons;
  readonly node: Node;
  readonly #options: ServiceOptions;
  readonly #answerer: Answerer<Table>;
  readonly #feeds: EventFeeds;
  /** For a caller that has gone, a method returns its payment as soon as the payment has started. */
  readonly #gone = new Hangup();
  /** The open calls by their tokens. Each function ends one with an error. */
  readonly #open = new Map<number | 'owner' | 'nobody', Set<(error: unknown) => void>>();
  readonly #turns = new Turns();
  #isClosed = false;

  constructor(options: ServiceOptions) {
    const { node, api, ownerKey } = (this.#options = options);
    this.node = node;
    this.macaroons = new Macaroons(node, ownerKey);
    this.#answerer = new Answerer<Table>(coreContract, api, node.options.events, node.options.clock);
    this.#feeds = new EventFeeds(node.options.events);
    this.#gone.announce();
    node.tasks.repeat(SWEEP_MS, () => this.#endRevoked());
  }

  /** Resolves when the call has ended well. Rejects with a `StatusError`. */
  async serve(served: Served, exchange: Exchange): Promise<void> {
    const { gate } = this.node;
    try {
      if (this.#isClosed) throw stopping();
      const access = this.#authorize(served, exchange);
      const run: Run = (hangup, fail) => this.#run(served, exchange, access, hangup, fail);
      await this.#whileOpen(served, access.token, run, exchange.hangup);
    } catch (error) {
      // An error can reveal a commit too.
      const reason =
        gate.isOpen || this.#isClosed
          ? error
          : await gate.passed().then(
              () => error,
              (closed) => closed,
            );
      throw this.#statusOf(reason);
    }
  }

  /** Ends all calls with UNAVAILABLE. Payments go on. */
  close(): void {
    this.#isClosed = true;
    for (const calls of this.#open.values()) for (const end of calls) end(stopping());
    this.#feeds.close();
    this.#answerer.close();
  }

  #authorize({ method, permissions, needs }: Served, exchange: Exchange): Access {
    if (permissions.length === 0) return { token: undefined, permissions: new Set() };
    if (exchange.macaroon === undefined) throw failure('expected 1 macaroon, got 0');
    const claim = this.macaroons.verify(exchange.macaroon);
    const token = claim.tokenId === undefined ? undefined : this.node.tokens.valid(claim.tokenId);
    for (const caveat of claim.caveats) exchange.checkCaveat(caveat);
    const isNamed =
      permissions.every((each) => claim.permissions.has(each)) || claim.permissions.has(`uri:${pathOf(method)}`);
    if (!isNamed || !isAllowed(callerOf(token), needs)) throw failure('permission denied');
    return { token, permissions: claim.permissions };
  }

  /** Counts the call against its token's limit while it runs. */
  async #whileOpen(served: Served, token: Token | undefined, run: Run, left: Hangup) {
    const holder = token?.id ?? (served.permissions.length === 0 ? 'nobody' : 'owner');
    const limit = MAX_CALLS[holder === 'nobody' ? 'withoutMacaroon' : callerOf(token) ? 'restricted' : 'fullAccess'];
    const open = this.#open.get(holder) ?? new Set();
    if (open.size >= limit)
      throw new StatusError(
        Code.resourceExhausted,
        `this client has ${limit} calls open: end some before it opens more`,
      );
    const hangup = new Hangup();
    const endWaiting = this.#options.pace?.beginWaiting();
    let end!: (error: unknown) => void;
    try {
      await new Promise<void>((resolve, reject) => {
        this.#open.set(holder, open.add((end = reject)));
        left.listeners.add(resolve);
        run(hangup, reject).then(resolve, reject);
      });
    } finally {
      open.delete(end);
      hangup.announce();
      endWaiting?.();
    }
  }

  async #run(
    served: Served,
    exchange: Exchange,
    { token, permissions }: Access,
    ...[hangup, fail]: Parameters<Run>
  ): Promise<void> {
    const { node, pace, up } = this.#options;
    const caller = callerOf(token);
    const requireValid = (): void => void (token && node.tokens.valid(token.id));
    const requests = checked(served, exchange.read(hangup), requireValid, fail);
    const input = isDuplex(served) ? requests : (await requests.next()).value;
    if (input === undefined) return;
    const asking = (hangup: Hangup): Ask =>
      (async (name, json) => {
        requireValid();
        return this.#answerer.run({ name, json, caller, hangup });
      }) as Ask;
    const { output, methodKind } = served.method;
    const built = new Hangup();
    hangup.listeners.add(() => built.announce());
    let turn: Promise<void> | undefined;
    const call: Call = {
      node,
      caller,
      permissions,
      hangup,
      up,
      macaroons: this.macaroons,
      schedule: (run) => {
        // A call waits for its turn only at its first pause, so short calls never wait.
        // A stream holds one batch at a time, and would never end its turn.
        if (methodKind !== 'unary') return void node.options.schedule(run);
        void (turn ??= this.#turns.take(token?.id, built)).then(() => node.options.schedule(run));
      },
      ask: asking(hangup),
      begin: asking(this.#gone),
      events: (types) => queued(hangup, this.#feeds.sourceOf(types)) as never,
      changes: (types, paymentHash) => bursts(hangup, this.#feeds.sourceOf(types, paymentHash)),
    };
    if (hangup.hasHappened) return;
    const result = during(`lnd call ${served.method.name}`, () => served.run(input as never, call));
    for await (const response of Symbol.asyncIterator in result ? result : [result]) {
      const isLong = methodKind === 'unary' && !hangup.hasHappened && longListsOf(response).length > 0;
      const bytes = isLong ? await whileAwaited(call, encoded(output, response, exchange.isJson === true)) : undefined;
      built.announce();
      if (!node.gate.isOpen) await node.gate.passed();
      if (pace !== undefined) await pace.quiet();
      if (hangup.hasHappened) return;
      requireValid();
      await exchange.send(bytes ?? create(output, response as Message));
    }
  }

  #endRevoked(): void {
    for (const [holder, calls] of this.#open) {
      try {
        if (typeof holder === 'number') this.node.tokens.valid(holder);
      } catch (error) {
        for (const end of calls) end(error);
      }
    }
  }

  /** Never gives the codes 3, 7 or 16, which clients take as proof that a payment was not made. */
  #statusOf(error: unknown): StatusError {
    if (error instanceof StatusError) return error;
    const { status, body } = answerTo(error, (bug) => this.node.options.logger.error({ err: bug }, 'internal error'));
    const isUnavailable = error instanceof GateClosedError || (status === errorKinds.unavailable && isOwnState(error));
    const message = body.hint === undefined ? body.message : `${body.message} (${body.hint})`;
    return new StatusError(isUnavailable ? Code.unavailable : Code.unknown, message);
  }
}

/** Clients take UNAVAILABLE to mean that the node itself cannot be reached, and not that one of its peers is offline. */
const isOwnState = (error: unknown): boolean =>
  error instanceof RunnelError && /^(node_(starting|stopping)|leadership_lost)$/.test(error.code);

const callerOf = (token: Token | undefined): Token | undefined => (token?.hasFullAccess === true ? undefined : token);

const stopping = (): StatusError => new StatusError(Code.unavailable, 'the node is stopping');

/** A refusal ends the call here, since a handler may read its requests in a task that nothing awaits. */
async function* checked(
  served: Served,
  requests: AsyncIterable<Message>,
  requireValid: () => void,
  fail: (error: unknown) => void,
): AsyncGenerator<Message, void> {
  let hasActed = false;
  try {
    for await (const request of requests) {
      allowOnly(served.method.input, withRemoved(served, request), (served.fields ?? []) as never[]);
      requireValid();
      hasActed = true;
      yield request;
    }
  } catch (error) {
    // Clients take INVALID_ARGUMENT as proof that the call has paid nothing.
    const isInvalid = error instanceof StatusError && error.code === Code.invalidArgument;
    fail(hasActed && isInvalid ? failure(error.message) : error);
  }
}

/** Moves the value of a field that lnd has removed to the list that has replaced it. */
function withRemoved({ removed }: Served, request: Message): Message {
  if (removed === undefined || request.$unknown === undefined) return request;
  request.$unknown = request.$unknown.filter(({ no, wireType, data }) => {
    if (no !== removed.number || wireType !== WireType.Varint) return true;
    const value = BigInt(new BinaryReader(data).uint64());
    if (value !== 0n) (Reflect.get(request, removed.replacedBy) as bigint[]).push(value);
    return false;
  });
  return request;
}
