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
  /** Announced when the call ends, for whatever reason. */
  readonly hangup: Hangup;
  /** Resolves once the node takes part in its networks. */
  readonly up: Promise<void>;
  readonly macaroons: Macaroons;
  /** Calls Runnel's own API with the caller's token. The input is JSON, so amounts are strings. */
  readonly ask: Ask;
  /** Like `ask`, but does not wait for the end of the payment that the method starts. */
  readonly begin: Ask;
  /**
   * Subscribes at once, and yields the events until the call ends. The call fails if its client falls too far behind,
   * so that no event is dropped silently.
   */
  events<Type extends EventType>(types: readonly Type[]): AsyncIterable<Extract<NodeEvent, { type: Type }>>;
  /**
   * Subscribes at once, and yields once now and once after each burst of these events, optionally of one payment hash.
   * It keeps no events, so it suits a handler that reads the present state, however slow its client is.
   */
  changes(types: readonly EventType[], paymentHash?: string): AsyncIterable<void>;
}

export const ENTITIES = [
  'address',
  'info',
  'invoices',
  'macaroon',
  'message',
  'offchain',
  'onchain',
  'peers',
  'signer',
] as const;
export const ACTIONS = ['read', 'write', 'generate'] as const;
export type Permission = `${(typeof ENTITIES)[number]}:${(typeof ACTIONS)[number]}`;

export type FieldOf<Message extends DescMessage> = Exclude<keyof MessageShape<Message>, `$${string}`> & string;

interface Spec<Field extends string = string> {
  /** The routes of lnd's REST API, such as `GET /v1/invoice/{r_hash_str}`. A POST has the request as its body. */
  readonly rest: readonly `${'GET' | 'POST' | 'DELETE'} /${string}`[];
  /** The permissions that lnd requires of a macaroon. A call with `undefined` needs no macaroon. */
  readonly permissions: readonly Permission[] | undefined;
  /** The rights of which a restricted token needs one. */
  readonly needs: Needs;
  /**
   * The fields that the handler honours. A request that sets any other is refused by that field's name. The handler
   * checks the fields of a nested message with `allowOnly`.
   */
  readonly fields: readonly Field[];
  /**
   * Fields that lnd has removed, but that released clients still send, by their numbers and names. Each was one
   * `uint64`, and its value is added to the repeated field that has replaced it.
   */
  readonly removed?: readonly { readonly number: number; readonly name: string; readonly replacedBy: Field }[];
}

type Request<Method extends DescMethod, Field extends FieldOf<Method['input']>> = Pick<
  MessageShape<Method['input']>,
  Field & keyof MessageShape<Method['input']>
>;
type Response<Method extends DescMethod> = MessageInitShape<Method['output']>;

export interface Served extends Spec {
  readonly method: DescMethod;
  run(request: never, call: Call): Promise<object> | AsyncIterable<object>;
}

/** Declares a call with one response. */
export const unary = <
  Method extends DescMethod & { methodKind: 'unary' },
  const Field extends FieldOf<Method['input']> = never,
>(
  method: Method,
  spec: Spec<Field> & { run(request: Request<Method, Field>, call: Call): Promise<Response<Method>> },
): Served => ({ method, ...spec });

/** Declares a call with a stream of responses. The next one is asked for only when the client has room for it. */
export const stream = <
  Method extends DescMethod & { methodKind: 'server_streaming' },
  const Field extends FieldOf<Method['input']> = never,
>(
  method: Method,
  spec: Spec<Field> & { run(request: Request<Method, Field>, call: Call): AsyncIterable<Response<Method>> },
): Served => ({ method, ...spec });
