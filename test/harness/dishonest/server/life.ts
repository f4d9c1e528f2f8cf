/** Plays the moves of a dishonest server against the real payer, with the buyer's node or with a purse. */
import { vi } from 'vitest';
import { spendableMsat } from '../../../../machines/stream/terms.ts';
import { parsePurse } from '../../../../protocols/stream/purse.ts';
import { maxOf, minOf, type Msat } from '../../../../protocols/units.ts';
import { payer, PayError, type Payer, type PayerNode } from '../../../../src/sdk/pay/payer.ts';
import { closeChannel } from '../../../../src/sdk/pay/stream/close-channel.ts';
import { fundingFor } from '../../../../src/sdk/pay/stream/funding.ts';
import { streamOfferOf } from '../../../../src/sdk/pay/stream/stream-offer.ts';
import { makePurse } from '../../pay/fake-payee.ts';
import type { Model, Plan, Tally } from '../seeds.ts';
import { turns, type World } from '../world.ts';
import { Books } from './books.ts';
import { drawPlan, type Move, type Route, type Setting } from './moves.ts';
import { ORIGIN, priceOf, Server, type Till } from './server.ts';

const PAYEE = `${ORIGIN}/cheap`;
const STEP_MS = 50;
const PATIENCE_MS = 10 * 60_000;

export const dishonestServer = (world: World, tally: Tally): Model<Setting, Move> => ({
  draw: drawPlan,
  play: (plan) => world.afresh(() => new Life(world, tally, plan).play()),
});

/** One run of the buyer's program. After its end it reaches neither server nor node. */
interface Program {
  readonly payer: Payer;
  readonly end: AbortController;
}

class Life {
  readonly #world: World;
  readonly #tally: Tally;
  readonly #setting: Setting;
  readonly #moves: readonly Move[];
  readonly #server: Server;
  readonly #books: Books;
  readonly #faults: string[] = [];
  #purse: string | undefined;
  #program!: Program;
  #beforeMsat: Msat = 0n;
  #refundedMsat: Msat = 0n;
  /** So many calls wait for a node. Meanwhile the program's clock stands still. */
  #calls = 0;

  constructor(world: World, tally: Tally, { setting, moves }: Plan<Setting, Move>) {
    this.#world = world;
    this.#tally = tally;
    this.#setting = setting;
    this.#moves = moves;
    this.#server = new Server(setting.priceMsat, this.#hasNode ? this.#till() : undefined);
    this.#books = new Books(setting);
  }

  async play(): Promise<string[]> {
    this.#beforeMsat = await this.#world.sellerMsat();
    this.#purse = await this.#fund();
    this.#start();
    for (const move of this.#moves) {
      await this.#outcome(this.#move(move));
      const { signedMsat } = this.#server;
      const paidMsat = await this.#paidMsat();
      if (signedMsat > 0n) this.#tally.note('signed');
      if (paidMsat > 0n) this.#tally.note('paid');
      if (this.#purse !== undefined && signedMsat > spendableMsat(parsePurse(this.#purse)))
        this.#faults.push(`the buyer signed more than the channel has: ${signedMsat} msat`);
      this.#faults.push(...this.#books.check(signedMsat, paidMsat));
      if (this.#faults.length > 0) break;
    }
    this.#program.end.abort();
    return this.#faults;
  }

  get #hasNode(): boolean {
    return this.#setting.means.startsWith('node');
  }

  async #fund(): Promise<string | undefined> {
    const { means } = this.#setting;
    if (means === 'node') return undefined;
    if (means !== 'node with channel')
      return makePurse({ payee: PAYEE, capacitySat: means === 'small purse' ? 400n : 20_000n });
    const { terms } = streamOfferOf(await this.#server.answer(new Request(PAYEE)))!;
    const { purse } = await this.#world.buyer.fundstream(fundingFor(PAYEE, terms, 20_000n));
    await this.#world.mesh.mine(1);
    return purse;
  }

  #start(): void {
    const { means, perRequestMsat, dayMsat, isPerHost, creditMsat } = this.#setting;
    const end = new AbortController();
    const options = {
      fetch: this.#whileAlive(end.signal, this.#fetch),
      budget: { perRequestMsat, perDayMsat: 100n * dayMsat, [isPerHost ? 'perHostDayMsat' : 'perDayMsat']: dayMsat },
      ...(means.endsWith('purse') && { purse: this.#purse }),
      ...(this.#hasNode && { node: this.#node(end.signal) }),
      ...(creditMsat !== undefined && { creditMsat }),
    };
    this.#program = { payer: payer(options), end };
    this.#books.programStarts();
  }

  async #move(move: Move): Promise<unknown> {
    const { payer: buyer, end } = this.#program;
    switch (move.do) {
      case 'behave':
        return (this.#server.replies = move.replies);
      case 'fetch':
        for (let round = 0; round < move.rounds; round++) await this.#buy(move.routes);
        return undefined;
      case 'crash': {
        const buying = this.#buy([move.route]);
        await turns(move.afterTurns);
        if (move.who === 'node') return Promise.all([buying, this.#call(this.#world.mesh.restart('buyer'))]);
        end.abort();
        return this.#start();
      }
      case 'restart':
        await buyer.close();
        end.abort();
        return this.#start();
      case 'refund':
        return this.#refund();
      case 'close':
        if (this.#purse === undefined) return undefined;
        return closeChannel(this.#purse, { fetch: this.#fetch, timeoutMs: 60_000 }).catch(this.#expectPayError);
      case 'wait':
        if (this.#hasNode) await this.#call(this.#world.mesh.warp(`${move.seconds} seconds`));
        return vi.setSystemTime(Date.now() + 1_000 * move.seconds);
    }
  }

  async #buy(routes: readonly Route[]): Promise<void> {
    const { priceMsat, perRequestMsat } = this.#setting;
    const { payer: buyer } = this.#program;
    this.#books.asks(routes.map((route) => priceOf(route, priceMsat).partMsat));
    const buyOne = async (route: Route): Promise<void> => {
      const { unit, rateMsat, partMsat } = priceOf(route, priceMsat);
      const beganMs = Date.now();
      const answer = await buyer.fetch(`${ORIGIN}/${route}`);
      if (unit === 'request' || !answer.ok) {
        // A server may change its prices within the budget, if the program is told so.
        if (answer.ok) this.#books.got(minOf(maxOf(partMsat, answer.payment?.msat ?? 0n), perRequestMsat));
        return void (await answer.text());
      }
      this.#books.flows(partMsat);
      let countedMs = beganMs;
      for await (const part of answer.body ?? []) {
        this.#books.got(
          unit === 'byte' ? rateMsat * BigInt(part.length) : (rateMsat * BigInt(Date.now() - countedMs)) / 1_000n,
        );
        countedMs = Date.now();
      }
      this.#tally.note('flowed');
    };
    await Promise.all(routes.map((route) => buyOne(route).catch(this.#expectPayError)));
  }

  async #refund(): Promise<void> {
    const beforeMsat = this.#refundedMsat;
    const said = await this.#program.payer.refund(new URL(ORIGIN).host).catch(this.#expectPayError);
    if (said !== undefined && said.refundedMsat > this.#refundedMsat - beforeMsat)
      this.#faults.push(`the payer believes in a refund that has not come: ${said.refundedMsat} msat`);
  }

  /** The platform's `fetch` throws a `TypeError` for a lost connection. */
  readonly #expectPayError = (error: unknown): undefined => {
    if (error instanceof PayError) this.#tally.note(error.code);
    else if (!(error instanceof TypeError && ['fetch failed', 'terminated'].includes(error.message)))
      this.#faults.push(`the payer threw what is no PayError: ${error instanceof Error ? error.stack : String(error)}`);
    return undefined;
  };

  readonly #fetch: typeof globalThis.fetch = (input, init) => this.#server.answer(new Request(input as string, init));

  #till(): Till {
    const { seller } = this.#world;
    return {
      invoice: async (amountMsat) => {
        // The clock of the nodes is behind that of the program by the time for which requests have waited.
        const { invoice = '', paymentHash } = await this.#call(seller.invoice({ amountMsat, expirySeconds: 86_400 }));
        return { invoice, paymentHash };
      },
      receivedMsat: () => this.#paidMsat(),
      payBack: async (invoice, amountMsat) => {
        const { status } = await this.#call(seller.pay({ invoice, amountMsat }));
        if (status !== 'succeeded') return;
        this.#refundedMsat += amountMsat;
        this.#tally.note('refunded');
      },
    };
  }

  async #paidMsat(): Promise<Msat> {
    return this.#hasNode ? (await this.#call(this.#world.sellerMsat())) - this.#beforeMsat : 0n;
  }

  #node(end: AbortSignal): PayerNode {
    return new Proxy(this.#world.buyer, {
      get: (client, name) =>
        this.#whileAlive(end, (...input: unknown[]) => this.#call(Reflect.get(client, name)(...input))),
    });
  }

  /** A program that was killed sends nothing, and hears nothing. */
  #whileAlive<Input extends unknown[], Result>(end: AbortSignal, call: (...input: Input) => Promise<Result>) {
    const never = new Promise<never>(() => undefined);
    return (...input: Input): Promise<Result> =>
      end.aborted ? never : call(...input).finally(() => (end.aborted ? never : undefined));
  }

  #call<Result>(call: Promise<Result>): Promise<Result> {
    this.#calls++;
    return call.finally(() => this.#calls--);
  }

  /** Lets time pass until the move has ended. */
  async #outcome(moving: Promise<unknown>): Promise<void> {
    const move = { hasEnded: false };
    const ended = moving.finally(() => (move.hasEnded = true));
    ended.catch(() => undefined);
    let waitedMs = 0;
    for (await turns(1); !move.hasEnded || this.#calls > 0; await turns(1)) {
      if (this.#calls > 0) continue;
      vi.advanceTimersByTime(STEP_MS);
      waitedMs += STEP_MS;
      if (waitedMs > PATIENCE_MS) return void this.#faults.push('the payer waits without end');
    }
    await ended;
  }
}
