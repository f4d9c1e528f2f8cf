/** Pays for tools of MCP servers (Model Context Protocol). It fits the TypeScript SDK, of which nothing is imported. */
import {
  fromError,
  fromReceiptMeta,
  fromRequiredMeta,
  toRequestMeta,
  type Meta,
} from '../../../protocols/http402/mcp.ts';
import { serverAddress } from './hosts.ts';
import type { PaidFetch } from './paid-fetch.ts';
import type { Payment } from './payment.ts';

/** What is used of the SDK's client. */
export interface ToolClient<Input extends ToolInput, Result extends object> {
  callTool(...input: Input): Promise<Result>;
}

/** The arguments of the SDK's `callTool`: the call, a schema for its result, and options. */
export type ToolInput = readonly [
  params: { readonly name: string; readonly _meta?: Meta | undefined },
  resultSchema?: unknown,
  options?: { readonly signal?: AbortSignal | undefined },
];

/** A tool's result, and what it cost: undefined if it was free. */
export type PaidToolResult<Result> = Result & { readonly payment: Payment | undefined };

/** The SDK's own codes for a connection that was lost, and for an answer that did not come. */
const UNANSWERED: readonly unknown[] = [-32000, -32001];

/**
 * Makes a `callTool` that pays. A call is a request to the server's address with the tool's name at the end of the path,
 * as far as budgets, credit and the node's list of purchases are concerned.
 *
 * `onPaid` gets the address of a call that was paid for, and a function that sends it again with other headers. A
 * paywall answers questions about credit there, such as for a refund, and the tool itself does not run.
 */
export function paidTools<Input extends ToolInput, Result extends object>(
  client: ToolClient<Input, Result>,
  server: string | URL,
  paidFetch: (fetch: typeof globalThis.fetch) => PaidFetch,
  onPaid: (url: string, fetch: typeof globalThis.fetch) => void,
): (...input: Input) => Promise<PaidToolResult<Result>> {
  const base = serverAddress(server);
  return async (...input) => {
    const [params, resultSchema, options] = input;
    const send = async (init: RequestInit | undefined, sendOptions: typeof options): Promise<Response> => {
      const _meta = { ...params._meta, ...toRequestMeta(new Headers(init?.headers)) };
      const call = [{ ...params, _meta }, resultSchema, sendOptions] as unknown as Input;
      return responseOf(await client.callTool(...call));
    };
    let failure: { readonly error: unknown } | undefined;
    const paid = paidFetch(async (_address, init) => {
      failure = undefined;
      try {
        return await send(init, options);
      } catch (error) {
        const { code } = Object(error) as { readonly code?: unknown };
        // All codes of JSON-RPC are negative. Those of transports are not.
        if (!(Number(code) < 0) || UNANSWERED.includes(code)) throw error;
        failure = { error };
        return refusalOf(fromError(error)) ?? new Response(null, { status: 500 });
      }
    });
    const { signal } = options ?? {};
    const url = `${base}/${encodeURIComponent(params.name)}`;
    const response = await paid.fetch(url, {
      method: 'POST',
      ...(signal && { signal }),
    });
    if (failure !== undefined) throw failure.error;
    if (response.payment !== undefined) {
      onPaid(url, (_address, init) => send(init, { signal: init?.signal ?? undefined }));
    }
    return Object.assign((await response.json()) as Result, { payment: response.payment });
  };
}

/** Writes a tool's result as an answer of HTTP. */
function responseOf(result: object): Response {
  const { _meta, isError } = result as { readonly _meta?: Meta; readonly isError?: boolean };
  const receipt = fromReceiptMeta(_meta);
  return (
    refusalOf(fromRequiredMeta(_meta), result) ??
    Response.json(result, {
      status: isError === true ? 500 : 200,
      ...(receipt !== undefined && { headers: { 'payment-receipt': receipt } }),
    })
  );
}

const refusalOf = (challenges: string | undefined, result: object = {}): Response | undefined =>
  challenges === undefined
    ? undefined
    : Response.json(result, { status: 402, headers: { 'www-authenticate': challenges } });
