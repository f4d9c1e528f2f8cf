/** Reads and writes the JSON-RPC 2.0 objects in the message `lsps` (bLIP 50, "Message Payload Format"). */
import { fromString } from 'uint8arrays';
import { z } from 'zod';
import { harmless, shortened } from '../harmless-text.ts';
import { peerText } from '../wire/peer-text.ts';
import { LSPS_CODES, LspsError, LspsRefusal } from './errors.ts';
import { lspsMethods, type LspsMethod, type LspsParams, type LspsResult } from './methods.ts';

/** An answer repeats the id and the names of unknown parameters. These limits keep it within one message. */
const MAX_TEXT = 300;
const MAX_UNRECOGNIZED = 20;

const jsonrpc = z.literal('2.0');
const id = z.union([z.string().max(MAX_TEXT), z.number()]);
const request = z.object({ jsonrpc, id: id.optional(), method: z.string(), params: z.unknown().optional() });
const success = z.object({ jsonrpc, id, result: z.looseObject({}) });
const failure = z.object({
  jsonrpc,
  id: id.nullish(),
  error: z.object({
    code: z.int(),
    message: z.string(),
    data: z.object({ message: z.string() }).optional().catch(undefined),
  }),
});
const frame = z.union([request, success, failure]);

export type RequestId = z.output<typeof id>;
/** A request without an id is a notification. */
export type RpcRequest = z.output<typeof request>;
export type RpcResponse = z.output<typeof success | typeof failure>;

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Returns undefined for what the bLIP calls a bad message format. */
export function readFrame(payload: Uint8Array): RpcRequest | RpcResponse | undefined {
  try {
    return frame.parse(JSON.parse(utf8.decode(payload)));
  } catch {
    return undefined;
  }
}

/** Throws `LspsRefusal` as bLIP 50, "`-32602` Invalid Parameters Error", and bLIP 51, "2. lsps1.create_order", want it. */
export function readParams<M extends LspsMethod>(method: M, params: unknown): LspsParams<M> {
  const { data, error } = lspsMethods[method].params.safeParse(params ?? {});
  if (error === undefined) return data as LspsParams<M>;
  const unknown = error.issues.flatMap((issue) => (issue.code === 'unrecognized_keys' ? issue.keys : []));
  const unrecognized = unknown.slice(0, MAX_UNRECOGNIZED).map(shown);
  throw new LspsRefusal(LSPS_CODES.invalidParams, peerText`Invalid params`, {
    unrecognized,
    property: firstIssue(error).property,
    message: peerText`this property is missing, unknown or invalid`,
  });
}

/** Throws `LspsRefusal` with the LSP's sanitized message (bLIP 50, "Error Handling"), or `LspsError`. */
export function readResult<M extends LspsMethod>(method: M, response: RpcResponse): LspsResult<M> {
  if ('error' in response) {
    const { code, message, data } = response.error;
    throw new LspsRefusal(code, peerText`Refused`, {}, shown(data?.message ?? message).replaceAll('<', '\ufffd'));
  }
  const { data, error } = lspsMethods[method].result.safeParse(response.result);
  if (error === undefined) return data as LspsResult<M>;
  const { property, message } = firstIssue(error);
  throw new LspsError('provider_bad_answer', `the provider's answer to ${method} has a bad ${property}: ${message}`);
}

export const writeRequest = <M extends LspsMethod>(requestId: string, method: M, params: LspsParams<M>): Uint8Array =>
  write({ id: requestId, method, params: z.encode<z.ZodType>(lspsMethods[method].params, params) });

export const writeResult = <M extends LspsMethod>(requestId: RequestId, method: M, result: LspsResult<M>): Uint8Array =>
  write({ id: requestId, result: z.encode<z.ZodType>(lspsMethods[method].result, result) });

export const writeRefusal = (
  requestId: RequestId | null,
  { rpcCode, peerText: message, details }: LspsRefusal,
): Uint8Array =>
  write({
    id: requestId,
    error: { code: rpcCode, message, ...(Object.keys(details).length > 0 && { data: details }) },
  });

const write = (fields: object): Uint8Array => fromString(JSON.stringify({ jsonrpc: '2.0', ...fields }));

const shown = (text: string): string => harmless(shortened(text, MAX_TEXT));

function firstIssue({ issues: [issue] }: z.ZodError): { property: string; message: string } {
  return { property: issue?.path.join('.') ?? '', message: shown(issue?.message ?? '') };
}
