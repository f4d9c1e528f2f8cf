/** Declares a call of lnd's API. gRPC, REST and WebSocket are all served from these declarations. */
import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { z } from 'zod';
import type { CoreContract, NodeApi, Output } from '../../api/contract.ts';
import type { EventType, NodeEvent } from '../../api/events.ts';
import type { Needs } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import type { Hangup } from '../../common/hangup.ts';
import type { Node } from '../../node/node.ts';
import type { Macaroons } from './macaroons.ts';

export type Ask = <Name extends Exclude<keyof NodeApi, 'getinfo'>>(
  name: Name,
  input: z.input<CoreContract[Name]['input']>,
) => Promise<Output<Name>>;

/** One running call. Each of its messages waits for the node's gate, so a handler may read the node directly. */
export interface Call {
  /** Only for reading. Every change goes through `ask`, which enforces rights, limits and budgets. */
  readonly node: Node;
  /** Undefined for a macaroon with full access. */
  readonly caller: Token | undefined;
  /** lnd's permissions that the macaroon names. A baked macaroon has fewer than its token. */
  readonly permissions: ReadonlySet<string>;
  /** Announced when the call ends, for whatever reason. */
  readonly hangup: Hangup;
  /** Resolves once the node takes part in its networks. */
  readonly up: Promise<void>;
  readonly macaroons: Macaroons;
  /** Continues long work after a pause: see `Turns`. */
  readonly schedule: (run: () => void) => void;
  /** Calls Runnel's own API with the caller's token. The input is JSON, so amounts are strings. */
  readonly ask: Ask;
  /** Like `ask`, but does not wait for the end of the payment that the method starts. */
  readonly begin: Ask;
  /** Yields these events: see `queued`. */
  events<Type extends EventType>(types: readonly Type[]): AsyncIterable<Extract<NodeEvent, { type: Type }>>;
  /** Yields after these events, optionally of one payment hash, for a handler that reads the state: see `bursts`. */
  changes(types: readonly EventType[], paymentHash?: string): AsyncIterable<void>;
}

const FUNDS = ['address', 'invoices', 'offchain', 'onchain'] as const;
export const ENTITIES = [...FUNDS, 'info', 'macaroon', 'message', 'peers', 'signer'] as const;
export const ACTIONS = ['read', 'write', 'generate'] as const;
export type Permission = `${(typeof ENTITIES)[number]}:${(typeof ACTIONS)[number]}`;

type OfKind<Kind> = DescMethod & { readonly methodKind: Kind };
type Response<Method extends DescMethod> = MessageInitShape<Method['output']>;
export type FieldOf<Message extends DescMessage> = Exclude<keyof MessageShape<Message>, `$${string}`> & string;

/** A route of lnd's REST API, such as `GET /v1/invoice/{r_hash_str}`. A POST has the request as its body. */
type Route = `${'GET' | 'POST' | 'GET,POST' | 'DELETE'} /${string}` | 'none';

/** The permissions that lnd requires of a macaroon. A call with `none` needs no macaroon. */
type Required = Permission | readonly Permission[] | 'none';

interface Spec<Field extends string = string> {
  /** The rights of which a restricted token needs one. By default, `read` for a call that only reads, and else `all`. */
  readonly needs?: Needs;
  /**
   * The fields that the handler honours, or that lnd ignores too. A request that sets any other is refused by that
   * field's name, which the reference lists. The handler checks a nested message with `allowOnly`.
   */
  readonly fields?: readonly Field[];
  /** A `uint64` that lnd has removed, but that released clients still send. It joins the list that has replaced it. */
  readonly removed?: { readonly number: number; readonly name: string; readonly replacedBy: Field };
}

type Request<Method extends DescMethod, Field> = Pick<
  MessageShape<Method['input']>,
  Field & keyof MessageShape<Method['input']>
>;

type Handler<Method extends DescMethod, Field extends FieldOf<Method['input']>, Result> = Spec<Field> & {
  run(request: Request<Method, Field>, call: Call): Result;
};

type DuplexHandler<Method extends DescMethod, Field extends FieldOf<Method['input']>> = Spec<Field> & {
  run(requests: AsyncIterable<Request<Method, Field>>, call: Call): AsyncIterable<Response<Method>>;
};

export interface Served extends Spec {
  readonly method: DescMethod;
  readonly route: Route;
  readonly permissions: readonly Permission[];
  readonly needs: Needs;
  run(request: never, call: Call): Promise<object> | AsyncIterable<object>;
}

function declare(method: DescMethod, route: Route, required: Required, handler: Spec & Pick<Served, 'run'>): Served {
  const permissions = required === 'none' ? [] : [required].flat();
  const needs = permissions.every((each) => each.endsWith(':read')) ? (['read'] as const) : 'all';
  return { method, route, permissions, needs, ...handler };
}

/** Declares a call with one response. */
export const unary: <Method extends OfKind<'unary'>, const Field extends FieldOf<Method['input']> = never>(
  ...call: [Method, Route, Required, Handler<Method, Field, Promise<Response<Method>>>]
) => Served = declare;

/** Declares a call with a stream of responses. The next one is asked for only when the client has room for it. */
export const stream: <Method extends OfKind<'server_streaming'>, const Field extends FieldOf<Method['input']> = never>(
  ...call: [Method, Route, Required, Handler<Method, Field, AsyncIterable<Response<Method>>>]
) => Served = declare;

/**
 * Declares a call with a stream of requests and a stream of responses. The handler starts before the first request, and
 * the call lasts until its responses end. `requests` ends when the client half-closes or the call ends. It never throws:
 * a request that is refused ends the call with its error.
 */
export const duplex: <Method extends OfKind<'bidi_streaming'>, const Field extends FieldOf<Method['input']> = never>(
  ...call: [Method, Route, Required, DuplexHandler<Method, Field>]
) => Served = declare;

export const isDuplex = ({ method }: Served): boolean => method.methodKind === 'bidi_streaming';
