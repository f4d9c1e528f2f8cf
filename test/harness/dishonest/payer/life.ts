/** Plays the moves of a dishonest payer against the real paywall and the seller's node. */
import { vi } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { readSessionRequest } from '../../../../protocols/http402/lightning-method.ts';
import {
  formatPaymentCredential,
  parseReceipt,
  type PaymentChallenge,
} from '../../../../protocols/http402/payment-scheme.ts';
import { readStreamRequest, readStreamState, STREAM_METHOD } from '../../../../protocols/http402/stream-method.ts';
import { encodeMessage } from '../../../../protocols/wire/messages.ts';
import { recent, type Model, type Plan, type Tally } from '../seeds.ts';
import { turns, type World } from '../world.ts';
import { Books, type Source } from './books.ts';
import { Channel, COIN, type Coin } from './channel.ts';
import { challengeIn, channelCredential, creditCredential, l402In, type Credit } from './credentials.ts';
import { neededMsat, type Wish } from './goods.ts';
import { drawPlan, EPISODES, type Act, type Credential, type Move, type Setting } from './moves.ts';
import { Shop, type Answer } from './shop.ts';

const COINS = 2 * EPISODES;
/** Blocks are minutes apart, so the paywall has heard from its node in between. They come in runs of at most five. */
const SECONDS_BETWEEN_BLOCKS = 61;
const BLOCKS_AT_ONCE = 5;
const CHEAPEST: Wish = { method: 'GET', tier: 'basic', item: 'rest', isFine: false, key: 0, restMsat: 1n };

interface Stage {
  readonly world: World;
  readonly token: string;
  readonly coins: readonly Coin[];
  readonly tally: Tally;
}

interface Shown {
  readonly authorization: string;
  readonly source: Source;
}

export async function dishonestPayer(world: World, tally: Tally): Promise<Model<Setting, Move>> {
  const { simulation } = world.host;
  simulation.chain.fund(Array.from({ length: COINS }, () => COIN));
  await simulation.everybodySees();
  const txid = simulation.chain.confirmed.at(-1)!.transaction.getHash();
  const coins = Array.from({ length: COINS }, (_, index) => ({ txid, index }));
  const { token } = await world.seller.createtoken({ can: ['invoice', 'refund'] });
  return {
    draw: drawPlan,
    play: (plan) => world.afresh(() => new Life({ world, token, coins, tally }, plan).play()),
  };
}

class Life {
  readonly #stage: Stage;
  readonly #world: World;
  readonly #moves: readonly Move[];
  readonly #shop: Shop;
  readonly #books = new Books();
  readonly #faults: string[] = [];
  readonly #credits: Credit[] = [];
  readonly #shown: Shown[] = [];
  readonly #told: Uint8Array[] = [];
  /** The latest challenge for stream channels. */
  #challenge: PaymentChallenge | undefined;
  #returnInvoice: string | undefined;
  #starting: Promise<void> = Promise.resolve();

  constructor(stage: Stage, { setting, moves }: Plan<Setting, Move>) {
    this.#stage = stage;
    this.#world = stage.world;
    this.#moves = moves;
    this.#shop = new Shop(setting, { url: stage.world.seller.url, token: stage.token });
  }

  async play(): Promise<string[]> {
    const { host } = this.#world;
    const beforeMsat = await this.#world.sellerMsat();
    this.#listen();
    try {
      await this.#shop.start();
      for (const move of this.#moves) {
        await this.#move(move);
        await this.#shop.quiet();
        this.#faults.push(...this.#books.unsigned());
        if (this.#faults.length > 0) return this.#faults;
      }
      await this.#finish();
      return this.#books.uncollected(host.simulation.chain, (await this.#world.sellerMsat()) - beforeMsat);
    } finally {
      await this.#shop.end();
    }
  }

  /** Lets refunds end, and mines until the seller has collected all that it can. */
  async #finish(): Promise<void> {
    const { chain } = this.#world.host.simulation;
    await this.#mine(1);
    await this.#world.mesh.kill('buyer');
    const isOpen = (channel: Channel): boolean =>
      channel.owedMsat > 0n && chain.height < channel.terms.expiryHeight && channel.collectedMsat(chain) === 0n;
    while (this.#books.channels.some(isOpen)) await this.#world.mesh.mine(BLOCKS_AT_ONCE);
    if (this.#books.channels.some((each) => each.collectedMsat(chain) > 0n)) this.#stage.tally.note('collected');
  }

  async #move(move: Move): Promise<unknown> {
    switch (move.do) {
      case 'together':
        return Promise.all(move.acts.map((act) => this.#act(act)));
      case 'buy':
        return this.#buy(move);
      case 'fund':
        return this.#fund(move);
      case 'doubleSpend':
        return this.#doubleSpend(recent(this.#books.channels, move.channel));
      case 'useProof':
        return this.#useProof(move);
      case 'spendRest':
        return this.#spendRest();
      case 'mine':
        return this.#mine(move.blocks);
      case 'wait':
        return this.#wait(move.seconds);
      case 'stopNode':
        return this.#world.mesh.kill('seller');
      default:
        return this.#act(move);
    }
  }

  async #act(act: Act): Promise<unknown> {
    switch (act.do) {
      case 'ask': {
        const shown = await this.#credential(act.credential, act.order);
        return shown && this.#ask(act.order, shown);
      }
      case 'tell':
        if (act.offersFirst)
          await this.#tell(this.#message({ ...act, message: 'offer', total: 'zero', signature: 'right' }));
        return this.#tell(this.#message(act));
      case 'tellAgain':
        return this.#tell(recent(this.#told, act.back));
      case 'crash':
        await turns(act.afterTurns);
        if (act.who === 'paywall') return this.#shop.crash();
        await this.#starting;
        this.#world.host.simulated('seller').crash();
        return this.#needNode();
    }
  }

  // By HTTP.

  async #ask(wish: Wish, shown?: Shown, headers: Record<string, string> = {}): Promise<Answer | undefined> {
    if (shown !== undefined) this.#shown.push(shown);
    const answer = await this.#shop.ask(wish, { ...headers, ...(shown && { authorization: shown.authorization }) });
    if (answer === undefined) return undefined;
    this.#challenge = challengeIn(answer.headers, STREAM_METHOD, 'session') ?? this.#challenge;
    const source = shown?.source ?? 'credit';
    const { tally } = this.#stage;
    if (this.#books.received(source, answer))
      tally.note(source === 'credit' ? 'served on credit' : 'served by channel');
    if (receiptOf(answer)?.refundStatus === 'succeeded') tally.note('refunded');
    if (source !== 'credit') source.toldMsat = BigInt(stateOf(answer)?.spentMsat ?? source.toldMsat);
    return answer;
  }

  async #credential(credential: Credential, wish: Wish): Promise<Shown | undefined> {
    if (credential.by === 'replay') return recent(this.#shown, credential.back);
    if (credential.by === 'channel') {
      const source = recent(this.#books.channels, credential.channel);
      if (source === undefined || this.#challenge === undefined) return undefined;
      const voucher = source.sign(credential, 'http', credential.action === 'close' ? 0n : neededMsat(wish));
      return { source, authorization: channelCredential(this.#challenge, source, credential, voucher) };
    }
    const { form } = credential;
    const [credit, other] = [recent(this.#credits, credential.credit), recent(this.#credits, credential.challenge)];
    if (credit === undefined || other === undefined) return undefined;
    if (form === 'close' || form === 'open') this.#returnInvoice = (await this.#world.buyer.invoice({})).invoice;
    return { source: 'credit', authorization: creditCredential(form, credit, other, this.#returnInvoice) };
  }

  async #buy({ creditMsat, isTopUp, pays }: Extract<Move, { do: 'buy' }>): Promise<void> {
    await this.#needNode();
    const latest = this.#credits.at(-1);
    // The paywall offers to top up a credit that is too small for the request.
    const wish = { ...CHEAPEST, restMsat: isTopUp ? creditMsat : 1n };
    const shown = isTopUp && latest !== undefined ? showing(latest) : undefined;
    const answer = await this.#ask(wish, shown, { prefer: `credit-msat=${creditMsat}` });
    const invoice = answer && l402In(answer.headers)?.invoice;
    if (answer === undefined || invoice === undefined) return;
    const { paymentHash } = readSessionRequest(challengeIn(answer.headers, 'lightning', 'session')!.request);
    const paid = pays ? await this.#world.buyer.pay({ invoice }) : undefined;
    const preimage = paid?.preimage ?? latest?.preimage ?? '00'.repeat(32);
    this.#credits.push({ headers: answer.headers, paymentHash, preimage });
  }

  async #spendRest(): Promise<void> {
    const ways = this.#credits.map(showing);
    for (const channel of this.#books.channels) {
      const voucher = channel.sign({ total: 'same', signature: 'right' }, 'http', 0n);
      const opening = { action: 'open', hasTrueTerms: true } as const;
      ways.push({ source: channel, authorization: channelCredential(this.#challenge!, channel, opening, voucher) });
    }
    for (const shown of ways) {
      const answer = await this.#ask(CHEAPEST, shown);
      const restMsat = BigInt((answer && receiptOf(answer)?.leftMsat) ?? 0);
      if (restMsat > 0n) await this.#ask({ ...CHEAPEST, restMsat }, shown);
    }
  }

  async #useProof({ channel: back, action, order }: Extract<Move, { do: 'useProof' }>): Promise<void> {
    await this.#needNode();
    const source = recent(this.#books.channels, back);
    const made = source && (await this.#world.seller.streamproof({ channel: source.name }).catch(() => undefined));
    if (source === undefined || made === undefined) return;
    let signed = {
      totalMsat: /"\w+Msat": "(\d+)"/.exec(made.proof)?.[1],
      signature: /\b[\da-f]{128}\b/.exec(made.proof)?.[0],
    };
    for (const each of ['voucher', action]) {
      const payload = { action: each, channel: source.name, ...signed };
      const authorization = formatPaymentCredential({ challenge: this.#challenge!, payload });
      const answer = await this.#ask(order, { source, authorization });
      if (answer === undefined) return;
      if (answer.status === 200 && source.keyProof !== undefined)
        this.#faults.push(`a stranger with the proof of a channel got status 200 for the action ${each}`);
      const { totalMsat, signature } = stateOf(answer) ?? signed;
      signed = { totalMsat, signature };
    }
  }

  // As a peer.

  #message(act: Extract<Act, { do: 'tell' }>): Uint8Array | undefined {
    const channel = recent(this.#books.channels, act.channel);
    if (channel === undefined) return undefined;
    const { outpoint, capacitySat: capacitySatoshis, expiryHeight, payerKey, refundKey } = channel.terms;
    const signed = { outpoint, ...channel.sign(act, 'peer', act.amountMsat) };
    if (act.message !== 'offer')
      return encodeMessage({ type: act.message === 'close' ? 'close_stream' : 'stream_payment', ...signed });
    const terms = { capacitySatoshis, expiryHeight, payerKey, refundKey, payeeSalt: channel.payeeSalt };
    return encodeMessage({ type: 'offer_stream', ...terms, ...signed });
  }

  async #tell(message: Uint8Array | undefined): Promise<void> {
    if (message === undefined) return;
    const { host, seller } = this.#world;
    await this.#needNode();
    this.#told.push(message);
    host.simulated('buyer').node.peers.send(seller.nodeId, [message]);
    await host.quiet();
  }

  /** Hears the events of the present process of the seller's node. */
  #listen(): void {
    this.#world.host.simulated('seller').node.options.events.subscribe((event) => {
      if (event.type !== 'streampayment') return;
      this.#books.channels.find(({ name }) => name === event.channel)!.receivedMsat.peer += event.amountMsat;
      this.#stage.tally.note('announced');
    });
  }

  // Chain and time.

  async #fund({ blocks, provesKey }: Extract<Move, { do: 'fund' }>): Promise<void> {
    await this.#needNode();
    await this.#ask(CHEAPEST);
    const { chain } = this.#world.host.simulation;
    const coin = this.#stage.coins[this.#books.channels.length];
    if (coin === undefined || this.#challenge === undefined) return;
    const channel = new Channel(coin, readStreamRequest(this.#challenge.request), chain.height + blocks, provesKey);
    this.#books.channels.push(channel);
    await chain.rpc.call('sendrawtransaction', [hexOf(channel.funding.toBuffer())]);
  }

  async #doubleSpend(channel: Channel | undefined): Promise<void> {
    const { simulation } = this.#world.host;
    if (channel === undefined || [channel.funding, channel.rival].some((each) => simulation.chain.has(each.getHash())))
      return;
    simulation.chain.mineOnly([channel.rival]);
    await simulation.everybodySees();
  }

  /** A seller that is away for many blocks loses what it has earned, so its node runs. */
  async #mine(blocks: number): Promise<void> {
    await this.#needNode();
    for (let left = blocks; left > 0; left -= BLOCKS_AT_ONCE) {
      await this.#wait(SECONDS_BETWEEN_BLOCKS);
      await this.#world.mesh.mine(Math.min(left, BLOCKS_AT_ONCE));
    }
  }

  async #wait(seconds: number): Promise<void> {
    await this.#world.mesh.wait(1_000 * seconds);
    // What is due within a second is done before the rest of the time passes.
    for (const durationMs of [1_000, 1_000 * (seconds - 1)]) {
      vi.advanceTimersByTime(durationMs);
      await this.#shop.quiet();
    }
  }

  #needNode(): Promise<void> {
    const { host, mesh, seller } = this.#world;
    const node = host.simulated('seller');
    if (node.isUp) return this.#starting;
    node.start();
    this.#listen();
    return (this.#starting = (async () => {
      await host.start([node]);
      while (node.isUp && !host.simulated('buyer').node.peers.isUp(seller.nodeId)) await mesh.wait(1_000);
    })());
  }
}

const showing = (credit: Credit): Shown => ({
  source: 'credit',
  authorization: creditCredential('l402', credit, credit, undefined),
});

function receiptOf({ headers }: Answer) {
  const receipt = headers.get('payment-receipt');
  return receipt === null ? undefined : parseReceipt(receipt);
}

const stateOf = ({ status, body }: Answer) =>
  status === 402 && body.length > 0 ? readStreamState(JSON.parse(body.toString())) : undefined;
