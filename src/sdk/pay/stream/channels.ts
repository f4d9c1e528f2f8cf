import { parsePurse } from '../../../../protocols/stream/purse.ts';
import { toMsat, type Msat } from '../../../../protocols/units.ts';
import type { DayBudget } from '../day-budget.ts';
import { wrongOption } from '../errors.ts';
import type { DayLimits } from '../node.ts';
import type { Terms } from '../terms.ts';
import { Channel } from './channel.ts';
import { fundingFor } from './funding.ts';
import type { StreamOffer } from './stream-offer.ts';

/** From this sum on, a server is worth the two transactions of a channel, which cost some 700 sat at 2 sat/vB. */
const WORTH_MSAT: Msat = 10_000_000n;
/** A node that knows no allowances does not say what the fees are. They are counted as these. */
const USUAL_FEES_MSAT: Msat = 700_000n;
/** The node is asked no more often for a channel to the same server. */
const ASK_AGAIN_MS = 60_000;

/** The stream channels of one payer: that of its purse, and those of its node. */
export class Channels {
  readonly #budget: DayBudget;
  readonly #terms: Terms | undefined;
  /** All channels that this program has used, by their name. */
  readonly #known = new Map<string, Channel>();
  /** The latest channel to each origin. */
  readonly #channels = new Map<string, Channel>();
  readonly #asked = new Map<string, { readonly ended: Promise<void>; readonly againMs: number }>();
  /** The origins for which the node was told to lock coins, and has not answered well. */
  readonly #opened = new Set<string>();

  constructor(budget: DayBudget, purse?: string, terms?: Terms) {
    this.#budget = budget;
    this.#terms = terms;
    if (purse !== undefined) this.#add(purse);
  }

  /** Gives back the part of the day's budget that was not signed. */
  async close(): Promise<void> {
    await Promise.all([...this.#known.values()].map((channel) => channel.close()));
  }

  get all(): readonly Channel[] {
    return [...this.#channels.values()];
  }

  /** Returns the channel to an origin, if there is one that can pay now. */
  usable(origin: string): Channel | undefined {
    const channel = this.#channels.get(origin);
    return channel?.refusal === undefined ? channel : undefined;
  }

  /**
   * Resolves with the channel that can pay a server which takes them. The node is asked if this payer knows none. If it
   * has none either and that is worth it, the node opens one, which can pay later.
   */
  async find(url: URL, offer: StreamOffer): Promise<Channel | undefined> {
    const { origin } = url;
    let asked = this.#asked.get(origin);
    if (this.#paying(origin, offer) === undefined && Date.now() > (asked?.againMs ?? 0)) {
      // Credit pays if the node does not answer. An older one knows no stream channels.
      const ended = this.#ask(url, offer).catch(() => undefined);
      asked = { ended, againMs: Date.now() + ASK_AGAIN_MS };
      this.#asked.set(origin, asked);
    }
    await asked?.ended;
    return this.#paying(origin, offer);
  }

  #paying(origin: string, { price }: StreamOffer): Channel | undefined {
    const channel = this.usable(origin);
    return channel !== undefined && channel.meter.leftMsat >= price.entryMsat ? channel : undefined;
  }

  async #ask(url: URL, offer: StreamOffer): Promise<void> {
    const { origin } = url;
    const stream = (await this.#terms?.node.findstream?.({ payee: origin }))?.stream;
    if (stream !== undefined && this.#add(stream.purse)) return;
    const known = this.#channels.get(origin);
    // One that waits for a block, or that the server does not take, is no reason for another one.
    const isUsedUp = known !== undefined && known.meter.leftMsat < offer.price.entryMsat;
    if (stream === undefined || isUsedUp) void this.#open(url, offer);
  }

  /** Lets a channel pay its server from now on. Returns false if it is known: what it has counted must stay. */
  #add(purse: string): boolean {
    const channel = channelOf(purse, this.#budget);
    if (this.#known.has(channel.name)) return false;
    this.#known.set(channel.name, channel);
    this.#channels.set(channel.origin, channel);
    return true;
  }

  async #open({ origin, host, pathname }: URL, { terms: request, price }: StreamOffer): Promise<void> {
    const { node, streamSat } = this.#terms ?? {};
    if (node?.fundstream === undefined || streamSat === undefined || this.#opened.has(origin)) return;
    if (streamSat < BigInt(request.minCapacitySat) || 2n * price.entryMsat > toMsat(streamSat)) return;
    try {
      const { sums = [] } = await node.purchases({ by: 'host', host });
      if ((sums[0]?.amountMsat ?? 0n) < WORTH_MSAT) return;
      const limits = await this.#limitsForFees(origin);
      this.#opened.add(origin);
      const funding = { ...fundingFor(origin + pathname, request, streamSat), ...(limits && { limits }) };
      const { purse } = await node.fundstream(funding).catch((error: unknown) => {
        // Nothing was locked, and the budget may have enough later.
        if ((error as { readonly code?: unknown }).code === 'budget_exceeded') this.#opened.delete(origin);
        throw error;
      });
      this.#add(purse);
      this.#opened.delete(origin);
    } catch {
      // If only the answer was lost, the node finds the channel when it is asked again. If it has too little money,
      // credit goes on to pay.
    }
  }

  /**
   * Returns the limits against which the node is to count the fees of a new channel. If it cannot, they are counted here.
   * Rejects with `PayError` if the budget has too little left for that.
   */
  async #limitsForFees(url: string): Promise<DayLimits | undefined> {
    const budget = this.#budget;
    const id = crypto.randomUUID();
    // The answer shows whether the node knows allowances.
    await budget.allow({ id, url, amountMsat: 0n, leastMsat: 0n });
    if (budget.isAtNode) return budget.limits;
    await budget.allow({ id, url, amountMsat: USUAL_FEES_MSAT, leastMsat: USUAL_FEES_MSAT });
    return undefined;
  }
}

function channelOf(purse: string, budget: DayBudget): Channel {
  try {
    return new Channel(parsePurse(purse), budget);
  } catch (error) {
    throw wrongOption(
      'purse',
      'the text from `runnel stream purse`',
      `an invalid spending key: ${(error as Error).message}`,
    );
  }
}
