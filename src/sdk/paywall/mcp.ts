/** Paid tools of MCP servers (Model Context Protocol). They fit its TypeScript SDK, of which nothing is imported. */
import { fromRequestMeta, toReceiptMeta, toRequiredMeta, type Meta } from '../../../protocols/http402/mcp.ts';
import type { Answer } from './admission/answer.ts';
import { PaywallError } from './errors.ts';
import type { Gate } from './http/gate.ts';
import { connectionOf, type PaidRequest, type Proxies } from './http/paid-request.ts';
import { tariffFinder, type Price } from './prices.ts';
import { Served } from './visit/served.ts';
import type { Meter } from './visit/visit.ts';

/** A tool's result is sent as a whole, so no time or size of it can cost something. */
export type ToolPrice = Extract<
  Price,
  { readonly msat: unknown } | { readonly price: unknown } | { readonly maxMsat: unknown }
>;

/** What the SDK tells a tool beside the arguments. */
export interface ToolExtra {
  readonly _meta?: Meta | undefined;
  /** Present if the call came by HTTP. */
  readonly requestInfo?: { readonly headers: Readonly<Record<string, unknown>>; readonly url?: URL } | undefined;
}

export interface ToolResult {
  readonly content?: readonly object[];
  readonly isError?: boolean | undefined;
  readonly _meta?: { [key: string]: unknown } | undefined;
}

/** Any callback of a tool with arguments fits. One that charges by itself gets the meter as a third argument. */
export type ToolHandler<Args, Extra extends ToolExtra, Result extends ToolResult> = (
  args: Args,
  extra: Extra,
  meter: Meter,
) => Result | Promise<Result>;

export type ToolPriceOf<Args> = ToolPrice | ((args: Args) => ToolPrice | Promise<ToolPrice>);

/** A kept result is marked by this type, so that it is told from other answers of the paywall. */
const RESULT_TYPE = 'application/vnd.runnel.tool-result+json';

/** Makes the callback of a tool that serves paid calls only. The result of all others asks for a payment. */
export function paidTool<Args, Extra extends ToolExtra, Result extends ToolResult>(
  { cashier, proxies }: Gate,
  name: string,
  price: ToolPriceOf<Args>,
  handler: ToolHandler<Args, Extra, Result>,
): (args: Args, extra: Extra) => Promise<Result> {
  const findTariff = tariffFinder(price);
  return async (args, extra) => {
    // The SDK leaves out the arguments if the tool has no schema for them.
    if (extra === undefined)
      throw new PaywallError('paywall_option', `the tool ${name} has no inputSchema: give it {}`);
    const tariff = await findTariff(args);
    if (tariff.unit === 'second' || tariff.unit === 'byte') {
      throw new PaywallError('paywall_price', 'the price is wrong: a tool costs either msat or at most maxMsat');
    }
    const served = await cashier.admit(new ToolCall(name, args, extra, proxies), tariff);
    if (!(served instanceof Served)) return resultOf(served) as Result;
    let result: Result;
    try {
      result = await handler(args, extra, served.meter);
    } catch (error) {
      served.cancel();
      throw error;
    }
    if (result.isError === true) {
      served.cancel();
      return result;
    }
    const begun = await served.begin(() => ({
      status: 200,
      headers: { 'content-type': RESULT_TYPE },
      body: JSON.stringify(result),
    }));
    if ('answer' in begun) return resultOf(begun.answer) as Result;
    await served.finish();
    return withReceipt(result, begun.receipt);
  };
}

/** A tool call, as the paywall reads it. */
class ToolCall implements PaidRequest {
  readonly method = 'POST';
  /** The name and all arguments. */
  readonly target: string;
  readonly mayHaveBody = false;
  readonly route: string;
  readonly #headers: Headers;
  readonly #info: ToolExtra['requestInfo'];
  readonly #proxies: Proxies;

  constructor(name: string, args: unknown, { _meta, requestInfo }: ToolExtra, proxies: Proxies) {
    this.route = `tool ${name}`;
    this.target = JSON.stringify([name, args]);
    this.#headers = fromRequestMeta(_meta);
    this.#info = requestInfo;
    this.#proxies = proxies;
  }

  get host(): string {
    return this.#info?.url?.host ?? '';
  }

  header(name: string): string | undefined {
    return this.#headers.get(name) ?? undefined;
  }

  get address(): string | undefined {
    return this.#proxies.addressOf(undefined, textOf(this.#info?.headers['x-forwarded-for']));
  }

  /** Without an address, the server is a process that its client has started. Nobody is between the two. */
  get isSecure(): boolean {
    const { url, headers } = this.#info ?? {};
    return url === undefined || this.#proxies.isSecure(connectionOf(url), textOf(headers?.['x-forwarded-proto']));
  }
}

const textOf = (header: unknown): string | undefined => (header === undefined ? undefined : String(header));

/** Turns an answer that the paywall gives by itself into a tool's result. */
function resultOf({ status, headers, body }: Answer): ToolResult {
  const text = typeof body === 'string' ? body : new TextDecoder().decode(body);
  const { 'www-authenticate': challenges = [], 'payment-receipt': receipt } = headers;
  if (headers['content-type'] === RESULT_TYPE) return withReceipt(JSON.parse(text) as ToolResult, textOf(receipt));
  if (status === 200) return withReceipt(textResult(text), textOf(receipt));
  const problem = JSON.parse(text) as { readonly title: string; readonly detail: string };
  return {
    ...textResult(`${problem.title}: ${problem.detail}`),
    isError: true,
    ...(status === 402 && { _meta: toRequiredMeta(String(challenges), problem) }),
  };
}

const textResult = (text: string): ToolResult => ({ content: [{ type: 'text', text }] });

const withReceipt = <Result extends ToolResult>(result: Result, receipt: string | undefined): Result =>
  receipt === undefined ? result : { ...result, _meta: { ...result._meta, ...toReceiptMeta(receipt) } };
