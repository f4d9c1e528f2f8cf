/** Pay for HTTP requests: `import { payer } from 'runnel/pay'`. Runs in Node.js and in browsers. */
import type { Msat } from '../../../protocols/units.ts';
import { CreditPayer, type HostCredit } from './credit-payer.ts';
import { wrongOption } from './errors.ts';
import { paidTools, type PaidToolResult, type ToolClient, type ToolInput } from './mcp.ts';
import type { PayerOptions } from './options.ts';
import { PaidFetch } from './paid-fetch.ts';
import type { PaidResponse } from './payment.ts';
import { LivePlayer, type Player, type PlayOptions } from './play/player.ts';
import type { Refunded } from './refund.ts';
import { Channels } from './stream/channels.ts';
import { dayBudgetOf, limitsOf, termsOf, type Limits } from './terms.ts';

export type { HostCredit } from './credit-payer.ts';
export { PayError, type PayErrorCode } from './errors.ts';
export type { PaidToolResult, ToolClient, ToolInput } from './mcp.ts';
export type { PayerNode } from './node.ts';
export type { Budget, PayerOptions } from './options.ts';
export type { PaidResponse, Payment } from './payment.ts';
export type { AudioElement } from './play/media-feed.ts';
export type { Player, PlayOptions } from './play/player.ts';

/** Pays for requests from one node, within one budget. */
export interface Payer {
  /**
   * Does what the platform's `fetch` does, and pays servers that ask for it. Each call causes one payment at most,
   * and one for each redirect. Rejects with `PayError`, which says what happened to the money, or as the platform's
   * `fetch` does.
   */
  readonly fetch: (input: string | URL | Request, init?: RequestInit) => Promise<PaidResponse>;
  /**
   * Plays live audio or video that costs by the second, in a page. It is paid for only while the element plays: during a
   * pause, the request has ended. To be called when the listener clicks, since browsers start no sound otherwise. Rejects
   * as `fetch` does, and with a `TypeError` if the browser cannot play what still comes.
   */
  play(url: string | URL, options: PlayOptions): Promise<Player>;
  /**
   * Makes the method `callTool` of an MCP client anew, so that it pays for tools within the same budget. The address is
   * that of the server, and `http://localhost` for one that runs on this machine without an address. The function rejects
   * as `fetch` does, or as the client's own.
   */
  tools<Input extends ToolInput, Result extends object>(
    client: ToolClient<Input, Result>,
    server: string | URL,
  ): (...input: Input) => Promise<PaidToolResult<Result>>;
  /** Tells what is left at each host, also from earlier programs with the same token. */
  credits(): Promise<readonly HostCredit[]>;
  /**
   * Has a host pay back what is left there, and resolves with what came back: the server keeps the routing fee. Credit
   * belongs to the token that paid for it, which must also be allowed to make invoices. What a tool of an MCP server did
   * not use comes back once this payer has paid for a call of the tool. Rejects with `PayError` `refund_failed`.
   */
  refund(host: string): Promise<Refunded>;
  /**
   * Resolves once the node knows what is left of each credit, and has got back the part of the day's budget that stream
   * channels have not used. To be called before the program ends.
   */
  close(): Promise<void>;
}

/** Makes a payer. It connects only when a server wants to be paid. Throws `PayError` `option_invalid`. */
export function payer(options: PayerOptions): Payer {
  const limits = limitsOf(options);
  const terms = options.node === undefined && options.purse !== undefined ? undefined : termsOf(options, limits);
  const credit = terms && new CreditPayer(terms);
  const day = terms?.day ?? dayBudgetOf(options, limits);
  const channels = new Channels(day, options.purse, terms);
  const within = (own: Limits, by = channels): PaidFetch => new PaidFetch({ limits: own, channels: by, payer: credit });
  const paid = within(limits);
  return {
    fetch: (input, init) => paid.fetch(input, init),
    async play(url, { audio, maxMsatPerSecond: perSecondMsat }) {
      const tune = (perRequestMsat: Msat): Promise<PaidResponse> =>
        within({ ...limits, perRequestMsat, perSecondMsat }).fetch(url);
      const player = new LivePlayer({ audio, budgetMsat: limits.perPlayMsat, tune });
      await player.start();
      return player;
    },
    tools(client, server) {
      if (credit === undefined) throw wrongOption('node', 'a node, which pays for tools', options.node);
      return paidTools(
        client,
        server,
        (fetch) => within({ ...limits, fetch }, new Channels(day)),
        (url, fetch) => credit.noteTool(url, fetch),
      );
    },
    credits: async () => credit?.credits() ?? [],
    refund: async (host) => credit?.refund(host) ?? { refundedMsat: 0n },
    close: async () => void (await Promise.all([channels.close(), credit?.settled()])),
  };
}
