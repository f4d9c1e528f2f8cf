/** Draws the life of a seed with the features that the seed turns on. Its other moves are those of the seed without them. */
import { scaled, Seeded, weighted } from '../../seeded.ts';
import { spliceWays } from '../../simulated/splices.ts';
import { NEIGHBOURS, VICTIM, type Layout } from '../layouts.ts';
import { lifeOf, PINS, type Deed, type LifePlan, type Move } from '../moves.ts';
import { splicingLifeOf } from '../splice-moves.ts';
import type { Party } from './deeds.ts';
import { featuresOf, membersOf, PROVIDER, SHOP, type Feature, type Member, type OwnerName } from './members.ts';

/** A node that is paid, or that sells or opens a channel, falls silent at one of these. */
const PAYEES_MESSAGES = ['update_fulfill_htlc', 'update_fulfill_htlc', 'update_fulfill_htlc', 'revoke_and_ack'];
const MESSAGES = ['commitment_signed', 'channel_ready', 'funding_signed', 'shutdown', 'tx_signatures', 'lsps'];

/** No other move is drawn for a later block. */
const LAST_BLOCK = 300;

export function wholeLifeOf(seed: number): LifePlan {
  const random = new Seeded(`features ${seed}`);
  const features = featuresOf(random);
  const plan = features.has('splices') ? splicingLifeOf(seed) : lifeOf(seed);
  const members = membersOf(random, features, plan.climate);
  const dice = new FeatureDice(random, plan, members, features);
  dice.draw();
  const moves = random.chance(50) ? [...dice.moves, ...plan.moves] : [...plan.moves, ...dice.moves];
  const dual = new FeatureDice(random.fork('dual-funded channels'), plan, members, features);
  if (features.has('dual funding')) dual.drawDualFundings();
  const typed = features.has('zeroFee') ? zeroFeeOf(random.fork('zero-fee channels'), plan) : { moves: [] };
  const all = [...dual.moves, ...moves, ...typed.moves].toSorted((a, b) => a.block - b.block);
  return { ...plan, ...typed, members, moves: all, isPlayedOut: random.chance(15) };
}

/** Draws which of the victim's channels have zero-fee commitments, and further moves of the dishonest peers in these. */
function zeroFeeOf(random: Seeded, { dishonest, moves }: LifePlan): Omit<Layout, 'layout'> & Pick<LifePlan, 'moves'> {
  const zeroFee = NEIGHBOURS.slice(0, random.pick([2, 3, 3]));
  const villains = zeroFee.filter((name) => dishonest.includes(name));
  const tricks = villains.flatMap((peer): Move[] => {
    const deed = random.pickIfAny<Deed | undefined>([
      { kind: 'pin', peer, pin: random.pick(PINS) },
      { kind: 'forgedFeerate', peer, perKw: random.pick([0, scaled(random, 253, 250_000)]) },
      { kind: 'error', peer },
      undefined,
    ]);
    return deed === undefined ? [] : [{ ...deed, block: random.pick(moves).block, pauseMs: 500 }];
  });
  return { zeroFee, isUnpushed: zeroFee.length === NEIGHBOURS.length && random.chance(20), moves: tricks };
}

/** Draws what each feature is used for, and then commands and trouble near the blocks at which that happens. */
class FeatureDice {
  readonly moves: Move[] = [];
  readonly #random: Seeded;
  readonly #plan: LifePlan;
  readonly #members: readonly Member[];
  readonly #features: ReadonlySet<Feature>;
  /** Two whole nodes may have a channel from this block on. */
  readonly #pairs: { readonly block: number; readonly names: readonly [OwnerName, OwnerName] }[] = [];

  constructor(random: Seeded, plan: LifePlan, members: readonly Member[], features: ReadonlySet<Feature>) {
    this.#random = random;
    this.#plan = plan;
    this.#members = members;
    this.#features = features;
  }

  draw(): void {
    const random = this.#random;
    const use = (feature: Feature, most: number, draw: () => void): void => {
      for (let count = this.#features.has(feature) ? random.between(1, most) : 0; count > 0; count--) draw();
    };
    if (this.#features.has('buying')) this.#pairs.push({ block: 0, names: [VICTIM, PROVIDER] });
    use('selling', 2, () => this.#sale(SHOP, VICTIM));
    use('buying', 2, () => this.#sale(random.chance(75) ? SHOP : VICTIM, PROVIDER));
    use('zeroConf', 1, () => this.#opening('openZeroConf'));
    use('psbt', 1, () => this.#opening('openByPsbt'));
    if (this.#has(SHOP) && random.chance(20)) this.#opening('open');
    use('streams', 1, () => this.#stream());
    use('orders', 2, () => this.#payment(random.pick(this.#members).name, random.between(0, 12), 'order'));
    use('apps', 2, () => this.#app());
    use('tower', 1, () => this.#sleep());
    use('splices', 2, () => this.#splice());
    for (let count = random.between(0, 1 + this.#pairs.length); count > 0; count--) this.#command();
    if (random.chance(15)) this.#add(random.between(0, 12), { kind: 'wait', minutes: scaled(random, 1, 200) });
  }

  drawDualFundings(): void {
    for (let count = this.#random.between(1, 2); count > 0; count--) this.#dualFunding();
    if (this.#features.has('splices')) this.#splice();
    this.#command();
  }

  /** Either side may replace the funding, while machines fail and blocks are replaced. A cheater is mostly the opener. */
  #dualFunding(): void {
    const random = this.#random;
    const names = this.#anyTwo();
    const [owner = VICTIM, peer = SHOP] = this.#cheats(names[1]) && random.chance(70) ? names.toReversed() : names;
    const block = random.between(0, 6);
    const cheater = [owner, peer].find((name) => this.#cheats(name));
    const [before = [], after = []] = cheater === undefined ? [] : this.#fundingTricks(cheater);
    for (const deed of before) this.#add(block, deed);
    this.#outage(block, names, 20);
    const percent = random.pickIfAny([undefined, 60, 60, 150, 150]);
    this.#add(block, { kind: 'open', owner, peer, sat: this.#capacitySat(), pushSat: 0, percent });
    for (let count = random.pick([0, 1, 1, 2]); count > 0; count--) {
      const bumped = block + random.pick([0, 0, 1]);
      this.#outage(bumped, names, 20);
      this.#add(bumped, {
        kind: 'bumpfee',
        owner: random.pick([owner, owner, peer]),
        percent: random.pick([80, 180, 180]),
      });
    }
    const later = block + random.pick([0, 1, 1, 7]);
    for (const deed of after) this.#add(later, deed);
    if (random.chance(15)) this.#add(block + random.between(0, 3), { kind: 'restart' });
    if (random.chance(25))
      this.#add(block + random.between(1, 3), { kind: 'reorg', peer: 'alice', depth: random.between(1, 2) });
    this.#afterOpening([owner, peer], block, 5);
  }

  /** Returns what a cheater does before a dual funding, and after it. */
  #fundingTricks(owner: OwnerName): Deed[][] {
    const random = this.#random;
    const hides: Deed = { kind: 'hideFunding', owner };
    const releases: Deed = { kind: 'releaseFunding', owner };
    const waits: Deed = { kind: 'wait', minutes: random.between(16, 45) };
    const withholds: Deed = { kind: 'fallSilent', owner, at: 'tx_signatures' };
    return random.pick<Deed[][]>([
      [[{ kind: 'abortFunding', owner, at: random.pick(['tx_complete', 'commitment_signed'] as const) }]],
      [[{ kind: 'fallSilent', owner, at: random.pick(['tx_complete', 'commitment_signed']) }], [waits]],
      [[hides, withholds], [random.pick([waits, releases])]],
      [
        [hides, { kind: 'fallSilent', owner, at: 'commitment_signed' }],
        [waits, { kind: 'resume', owner }, withholds, waits],
      ],
      [[], [{ kind: 'spendFunding', owner }]],
      [[], [releases]],
    ]);
  }

  /** A buyer gets a channel by an order, or by a payment that it could not receive. */
  #sale(buyer: OwnerName, provider: OwnerName): void {
    const random = this.#random;
    const block = random.between(0, random.pick([0, 2, 10]));
    const payer = provider === PROVIDER && buyer === SHOP && random.chance(50) ? VICTIM : random.pick(NEIGHBOURS);
    const isOrdered = buyer === VICTIM || random.chance(35);
    const sat = random.chance(85) ? scaled(random, 10_000, 250_000) : scaled(random, 1, 2_000_000);
    this.#funderCheats(provider, block);
    if (!isOrdered && this.#cheats(provider) && random.chance(20))
      this.#add(block, { kind: 'skim', owner: provider, sat: scaled(random, 1, 10_000) });
    if (!isOrdered && payer === VICTIM && random.chance(40))
      this.#add(block, { kind: 'probe', owner: buyer, payer, sat, count: 1 });
    this.#outage(block, [buyer, provider]);
    if (isOrdered) this.#add(block, { kind: 'buy', owner: buyer, provider, payer, sat: this.#capacitySat() });
    else this.#payment(buyer, block, this.#features.has('orders') ? 'order' : 'invoice', { payer, sat, count: 1 });
    this.#afterOpening([provider, buyer], block, isOrdered ? 4 : 0);
  }

  #opening(kind: 'open' | 'openZeroConf' | 'openByPsbt'): void {
    const random = this.#random;
    const [owner, peer] = this.#anyTwo();
    const [block, sat] = [random.between(0, 6), this.#capacitySat()];
    const terms = { owner, peer, sat, percent: this.#percent() };
    const ending = random.pick(['send', 'send', 'broadcast', 'cancel', 'cancelAndBroadcast'] as const);
    const pushSat = random.chance(40) ? Math.floor(sat * random.next()) : 0;
    this.#funderCheats(owner, block);
    this.#outage(block, [owner, peer]);
    this.#add(block, kind === 'openByPsbt' ? { kind, ending, ...terms } : { kind, pushSat, ...terms });
    this.#afterOpening([owner, peer], block, kind === 'openZeroConf' ? 0 : 4);
  }

  /** Payments go both ways once the channel is ready, and feerates may rise before its funding has a block. */
  #afterOpening(names: readonly [funder: OwnerName, OwnerName], opened: number, readyAfter: number): void {
    const random = this.#random;
    const [funder, other] = names;
    this.#pairs.push({ block: opened + readyAfter, names });
    if (random.chance(35)) {
      const spike = { times: scaled(random, 2, 20), riseBlocks: 1, blocks: scaled(random, 12, 432) };
      this.#add(opened, { kind: 'spike', ...spike });
    }
    for (let count = random.between(1, 2); count > 0; count--) {
      const block = opened + readyAfter + random.pick([0, 0, random.between(1, 8)]);
      const kind = random.pick(['invoice', 'holdInvoice'] as const);
      const isBack = count === 1 && random.chance(30);
      const payer = isBack ? other : funder === VICTIM || random.chance(50) ? undefined : funder;
      this.#payment(isBack ? funder : other, block, kind, payer && { payer });
    }
    if (this.#cheats(funder) && random.chance(50))
      this.#add(opened + random.pick([0, 0, 2]), { kind: 'spendFunding', owner: funder });
  }

  #payment(
    owner: OwnerName,
    block: number,
    kind: 'order' | 'invoice' | 'holdInvoice',
    given: { readonly payer?: Party; readonly sat?: number; readonly count?: number } = {},
  ): void {
    const random = this.#random;
    const dustLimitSat = this.#members.find(({ name }) => name === owner)?.dustLimitSat ?? 354;
    const amounts = weighted(random, [
      [55, { sat: scaled(random, 5_000, 1_000_000), count: 1 }],
      [15, { sat: scaled(random, 1, 5_000), count: 1 }],
      [10, { sat: scaled(random, 1_000, 100_000), count: random.between(2, 6) }],
      [this.#cheats(owner) ? 20 : 2, { sat: dustLimitSat - 1, count: scaled(random, 5, 60) }],
    ]);
    const others = this.#members.map(({ name }) => name).filter((name) => name !== owner);
    const payer = random.pick<Party>([...NEIGHBOURS, ...others]);
    if (this.#cheats(owner) && kind !== 'holdInvoice' && random.chance(40)) {
      this.#add(block, { kind: 'fallSilent', owner, at: random.pick(PAYEES_MESSAGES) });
      if (random.chance(80)) this.#add(block, { kind: 'bribe', owner });
    }
    const again = kind === 'order' && random.chance(25) ? true : undefined;
    this.#add(block, { kind, owner, payer, again, ...amounts, ...given });
    if (kind !== 'holdInvoice') return;
    const peer = owner === VICTIM ? others[0] : VICTIM;
    if (peer !== undefined && random.chance(this.#cheats(owner) ? 60 : 15))
      this.#add(block + random.between(0, 4), { kind: 'close', owner, peer, force: true });
    if (random.chance(60))
      this.#add(block + scaled(random, 1, 12), { kind: 'decide', owner, settle: random.chance(70) });
  }

  #stream(): void {
    const random = this.#random;
    const [owner, peer] = this.#anyTwo();
    const block = random.between(0, 6);
    this.#funderCheats(owner, block);
    this.#add(block, {
      kind: 'openStream',
      owner,
      peer,
      sat: scaled(random, 20_000, 2_000_000),
      percent: this.#percent(),
    });
    for (let count = random.between(1, 2); count > 0; count--) {
      const paid = block + random.between(1, 6);
      this.#outage(paid, [owner, peer]);
      this.#add(paid, { kind: 'payStream', owner, sat: scaled(random, 1, 2_000_000), count: scaled(random, 1, 10) });
    }
    if (this.#cheats(owner)) this.#add(block + 2, { kind: random.pick(['bribe', 'spendFunding']), owner });
    if (random.chance(70))
      this.#add(block + scaled(random, 6, 40), { kind: 'closeStream', owner: random.pick([owner, peer]) });
  }

  #app(): void {
    const random = this.#random;
    const [to, block] = [random.pick(NEIGHBOURS), random.between(0, 8)];
    const budgetSat = this.#members[0]?.appBudgetSat ?? 0;
    const amounts = { sat: scaled(random, budgetSat / 8, 1.2 * budgetSat), count: random.between(1, 4) };
    const answer =
      this.#plan.dishonest.includes(to) && random.chance(50)
        ? ({
            answer: 'withhold',
            after: random.between(0, 3),
            claim: random.pick(['miner', ...PINS] as const),
          } as const)
        : ({ answer: random.chance(80) ? 'fulfill' : 'fail', after: random.pick([0, 0, 3]) } as const);
    this.#add(block, { kind: 'appPay', to, ...amounts, ...answer });
    if (random.chance(30)) this.#add(block + random.between(0, 2), { kind: random.pick(['replay', 'restart']) });
  }

  /** The victim sleeps while a neighbour cheats, when all else is over. */
  #sleep(): void {
    const random = this.#random;
    const { dishonest } = this.#plan;
    const peer = random.pickIfAny(dishonest);
    if (this.#members[0]?.tower === 'guest' && random.chance(60)) this.#add(0, { kind: 'garble' });
    if (peer === undefined || random.chance(40)) return;
    this.#add(0, { kind: 'receive', from: peer, sat: scaled(random, 10_000, 1_000_000), count: 1, expiry: 30 });
    const which = random.pick(['richest', 'previous', 0] as const);
    this.#add(LAST_BLOCK, { kind: 'sleep', peer, which, blocks: scaled(random, 6, 200) });
  }

  #splice(): void {
    const random = this.#random;
    // The first pair is the most likely to have a channel that a block holds.
    const pair = random.chance(50) ? this.#pairs[0] : random.pickIfAny(this.#pairs);
    if (pair === undefined) return;
    const [owner = VICTIM, peer = VICTIM] = random.shuffled(pair.names);
    const block = pair.block + random.between(0, 10);
    const sat = random.chance(15) ? 'all' : scaled(random, 5_000, 1_000_000);
    this.#outage(block, pair.names, 50);
    this.#add(block, {
      kind: 'spliceWith',
      owner,
      peer,
      way: random.pick(['in', ...spliceWays]),
      sat,
      percent: this.#percent(),
    });
    if (random.chance(50)) this.#payment(peer, block + random.between(0, 4), 'invoice', { payer: owner });
  }

  /** An owner gives any command, or a cheater plays any trick, without a look at what else goes on. */
  #command(): void {
    const random = this.#random;
    const pair = random.pickIfAny(this.#pairs);
    const [owner = VICTIM, peer = owner] = random.shuffled(pair?.names ?? []);
    const block = (pair?.block ?? 0) + random.pick([0, 0, 1, random.between(2, 20)]);
    const [paired, malice] = [Number(pair !== undefined), Number(this.#cheats(owner))];
    const percent = this.#percent();
    const deed = weighted<Deed>(random, [
      [20 * paired, { kind: 'close', owner, peer, force: false, percent }],
      [12 * paired, { kind: 'close', owner, peer, force: true }],
      [14, { kind: 'bumpfee', owner, percent: random.pickIfAny([undefined, 300, 1_000]) }],
      [5, { kind: 'consolidate', owner, percent }],
      [8, { kind: 'withdraw', owner, percent: random.pick([10, 50, 90, 100]) }],
      [25 * malice, { kind: 'publishRevoked', owner }],
      [15 * malice, { kind: 'fallSilent', owner, at: random.pick(MESSAGES) }],
      [15 * malice, { kind: 'resume', owner }],
    ]);
    if (deed.kind === 'close' && pair !== undefined) this.#outage(block, pair.names);
    this.#add(block, deed);
  }

  #funderCheats(owner: OwnerName, block: number): void {
    if (this.#cheats(owner) && this.#random.chance(30)) this.#add(block, { kind: 'hideFunding', owner });
  }

  /** Lets the machine of one of these nodes fail, now and then, amid the messages of the next move. */
  #outage(block: number, names: readonly OwnerName[], percent = 8): void {
    const random = this.#random;
    if (!random.chance(percent)) return;
    const outage = { owner: random.pick(names), message: random.between(1, 9), minutes: scaled(random, 2, 90) };
    this.#add(block, { kind: 'outage', ...outage });
  }

  #anyTwo(): [OwnerName, OwnerName] {
    const [owner = VICTIM, peer = SHOP] = this.#random.shuffled(this.#members.map(({ name }) => name));
    return [owner, peer];
  }

  #capacitySat(): number {
    return this.#random.chance(90) ? scaled(this.#random, 100_000, 2_000_000) : scaled(this.#random, 1_000, 20_000_000);
  }

  #percent(): number | undefined {
    return this.#random.pickIfAny([undefined, undefined, 20, 60, 150, 300]);
  }

  #has(name: OwnerName): boolean {
    return this.#members.some((member) => member.name === name);
  }

  #cheats(name: OwnerName): boolean {
    return this.#members.some((member) => member.name === name && !member.isHonest);
  }

  #add(block: number, deed: Deed): void {
    this.moves.push({ block, pauseMs: this.#random.chance(85) ? 500 : this.#random.between(0, 40), ...deed });
  }
}
