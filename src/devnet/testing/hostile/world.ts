/** Holds the parties of a life, its chain and its fee market, and lets blocks come. */
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { sumOf, type Sat } from '../../../../protocols/units.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { Mesh } from '../simulated/mesh.ts';
import { Blocks } from './blocks.ts';
import { Chronicle } from './chronicle.ts';
import { Faults } from './faults/faults.ts';
import type { Opening } from './layouts.ts';
import { FeeMarket } from './market.ts';
import { CROWD, noEffects, type Action, type Effect, type Note } from './moves.ts';
import { Neighbour } from './neighbour.ts';
import { DishonestHook } from './owners/hook.ts';
import type { Member, OwnerName } from './owners/members.ts';
import { Owner } from './owners/owner.ts';
import { Owners } from './owners/owners.ts';
import { Payments } from './payments.ts';
import { Purse } from './purse.ts';
import { Rollback } from './rollback.ts';
import type { Sequence } from './sequence.ts';
import { Signals } from './signals.ts';
import { Suspense } from './suspense.ts';
import { Tactics } from './tactics.ts';
import { LiveChecks } from './verdict/live-checks.ts';
import { Weathers } from './verdict/weather.ts';

/** Blocks come this often. Ten minutes would only add pings and polls. */
export const BLOCK_MS = 5_000;

export class World {
  readonly mesh: Mesh;
  readonly market: FeeMarket;
  readonly blocks: Blocks;
  readonly payments: Payments;
  readonly owners: readonly Owner[];
  readonly honest: readonly Owner[];
  readonly victim: Owner;
  readonly purse: Purse;
  readonly neighbours: Neighbour[] = [];
  readonly tactics: Tactics[] = [];
  readonly deeds: Owners;
  readonly suspense: Suspense;
  readonly chronicle: Chronicle;
  readonly rollback: Rollback;
  readonly faults: Faults;
  readonly hook: DishonestHook | undefined;
  readonly weather: Weathers = new Weathers();
  readonly signals: Signals = new Signals();
  readonly checks: LiveChecks = new LiveChecks(this);
  readonly effects: Record<Effect, number> = noEffects() as Record<Effect, number>;
  deepestReorg = 0;
  readonly #repeated: { readonly act: () => void; readonly lastHeight: number; readonly isEarly: boolean }[] = [];
  readonly #hasTaproot: boolean;
  #script: Uint8Array = new Uint8Array();

  constructor(plan: Sequence, members: readonly Member[], opening: Opening, mesh: Mesh) {
    this.mesh = mesh;
    this.owners = members.map((member) => new Owner(member, mesh, members));
    this.#hasTaproot = plan.taproot !== undefined;
    if (plan.taproot === 'change')
      for (const { self } of this.owners) self.options = { ...self.options, addressType: 'p2tr' };
    this.honest = this.owners.filter(({ member }) => member.isHonest);
    const { self: victim } = (this.victim = this.owners[0] as Owner);
    victim.database = mesh.world.databases.take(opening.database);
    const { note } = this;
    const market = (this.market = new FeeMarket(plan.climate, mesh.random.fork('market'), note));
    mesh.chain.estimator = (target) => market.answerPerKw(target);
    const blocks = (this.blocks = new Blocks(mesh.chain));
    const purse = (this.purse = new Purse(blocks, market));
    purse.refill(mesh.chain.confirmed);
    this.payments = new Payments(mesh, victim, note);
    for (const [name, snapshot] of opening.channels)
      this.add(new Neighbour(name, !plan.dishonest.includes(name), snapshot, mesh, note));
    this.deeds = new Owners(this);
    this.suspense = new Suspense(this);
    this.chronicle = new Chronicle(mesh, this.tactics);
    const rollsBack = plan.moves.some(({ kind }) => kind === 'rollback');
    this.rollback = new Rollback(this, rollsBack);
    this.faults = new Faults(this);
    this.hook = plan.hasHook === true ? new DishonestHook(this) : undefined;
  }

  readonly note: Note = (effect) => void (this.effects[effect] += 1);

  readonly owner = (name: OwnerName): Owner => this.owners.find((each) => each.name === name) as Owner;

  readonly isVictims = (txid: string): boolean => this.victim.self.broadcasts.has(txid);

  readonly victimsEnd = ({ nodeId }: Neighbour): LiveChannel | undefined => this.victim.node.channels.ofPeer(nodeId)[0];

  add(peer: Neighbour): void {
    peer.onNotice = (notice) => this.payments.notice(peer, notice);
    peer.onPreimage = (preimage) => this.payments.reveal(preimage);
    this.neighbours.push(peer);
    this.tactics.push(new Tactics(peer, this));
  }

  named(name: string): Tactics[] {
    return this.tactics.filter(({ peer }) => (name === CROWD ? peer.name.startsWith('sybil') : peer.name === name));
  }

  typeOfDeposit(index: number): 'p2wpkh' | 'p2tr' {
    return this.#hasTaproot && index % 2 === 0 ? 'p2tr' : 'p2wpkh';
  }

  /** Fills the wallets and starts the nodes. */
  async begin(plan: Sequence, opening: Opening): Promise<void> {
    const { mesh, victim, market } = this;
    const { count = 0, sat = 0 } = plan.smallCoins ?? {};
    const coinsSat = [...plan.coinsSat, ...Array<number>(count).fill(sat)].map(BigInt);
    const scripts = opening.scripts.map((each, index) =>
      this.typeOfDeposit(index) === 'p2tr' ? opening.taprootScripts[index] : each,
    );
    const script = (this.#script = scripts[0] as Uint8Array);
    mesh.chain.fund(coinsSat.map((amountSat, index) => ({ script: scripts[index] ?? script, amountSat })));
    this.blocks.noteTip();
    // No reorg reaches below the first height with a fee market, so the blocks that set the nodes up stay.
    if (this.owners.length === 1 && victim.member.coinsSat.length === 0) this.#noteWeather(market.askedPerKw());
    victim.startSat = sumOf(coinsSat);
    await this.deeds.begin();
    this.#noteWeather(market.askedPerKw());
    this.chronicle.begin(plan);
    await this.runFor(1_000);
  }

  /** Lets time pass, and then as much more as the machines need that have failed meanwhile. */
  async runFor(durationMs: number): Promise<void> {
    await this.mesh.runFor(durationMs);
    await this.deeds.recover();
    this.hook?.act();
    for (const owner of this.honest) {
      this.signals.watch(owner);
      if (owner.member.dualFunding) owner.locks.watch(this.blocks, this.signals);
    }
  }

  /** Must be called after moves, and before blocks come that the nodes see together. */
  watch(): void {
    for (const owner of this.honest) {
      owner.watch();
      this.checks.watch(owner);
    }
  }

  /** Makes a move on chain now, and again before each of the blocks for which it repeats. */
  repeat({ repeats = 0, isEarly }: Pick<Action<'pin'>, 'repeats' | 'isEarly'>, act: () => void): void {
    act();
    this.#repeated.push({ act, lastHeight: this.blocks.height + repeats, isEarly: isEarly === true });
  }

  /** The attacker pays many small UTXOs to an address that it has seen on chain, through a miner or the mempool. */
  deposit(count: number, amountSat: Sat, isRelayed: boolean): void {
    const payments = Array.from({ length: count }, () => ({ script: this.#script, amountSat }));
    const transaction = isRelayed ? this.purse.replacingPayment(payments) : this.purse.payment(payments);
    if (transaction === undefined) return;
    if (!(isRelayed ? this.blocks.offer(transaction) : this.blocks.favourIfValid(transaction))) return;
    this.victim.deposits.set(transaction.getId(), BigInt(count) * amountSat);
    this.note('deposit');
  }

  /** Mines so many blocks, or fewer if one has a transaction. Returns their number. */
  async nextBlocks(most: number): Promise<number> {
    const { blocks, market } = this;
    const numMined = blocks.mined.length;
    let count = 0;
    this.watch();
    for (const owner of this.honest) this.signals.measure(owner, this);
    for (; count < most && blocks.mined.length === numMined; count++) this.#mine(() => market.next());
    await this.runFor(200);
    for (const peer of this.neighbours) {
      this.payments.answer(peer);
      if (peer.isHonest) peer.followFeerate(market);
    }
    return count;
  }

  /** Ends all repeated moves, and mines one block that takes all that waits, so that the node pays each fee that it has offered. */
  async emptyMempool(): Promise<void> {
    this.#repeated.length = 0;
    this.market.drain();
    this.watch();
    this.#mine(() => 0);
    await this.runFor(200);
  }

  /** Mines so many blocks that take any feerate, in a mempool that has room. No neighbour acts before them. */
  async calmBlocks(count: number): Promise<void> {
    this.mesh.chain.estimator = () => FLOOR_FEERATE_PER_KW;
    this.watch();
    for (let left = count; left > 0; left--) {
      this.deeds.beforeBlock();
      this.chronicle.block(FLOOR_FEERATE_PER_KW, 0, this.blocks.mine(0));
      for (const each of this.tactics) each.followChain();
    }
    this.mesh.chain.embedded.setFloor(0n);
    await this.runFor(BLOCK_MS);
  }

  /** Replaces the last blocks by as many and one more. They have only what neighbours pay for, such as one commitment. */
  async reorg({ depth, peer, which, isDown }: Action<'reorg'>): Promise<void> {
    const { height } = this.blocks;
    const forkHeight = Math.max(height - depth, this.weather.firstHeight);
    this.watch();
    this.faults.backend.catchUp();
    const numMined = this.blocks.mined.length;
    this.blocks.revertTo(forkHeight);
    if (forkHeight < height) this.note('reorg');
    const circumstances = [
      isDown === true && 'while the node is down',
      this.victim.node.channels.hasFrozen && 'beside a frozen channel',
      this.blocks.mined.length < numMined && 'of transactions',
    ];
    if (forkHeight < height) this.signals.approach(['a reorg', ...circumstances.filter(Boolean)].join(', '), 1);
    this.deepestReorg = Math.max(this.deepestReorg, height - forkHeight);
    this.purse.refill(this.mesh.chain.confirmed);
    for (const each of this.tactics) each.followChain();
    if (which !== undefined) for (const each of this.named(peer)) each.broadcast({ which, to: 'miner' });
    while (this.blocks.height <= height) this.#mine(() => undefined);
    // The neighbours look into the victim when they act. No time has passed since the reorg began, so it has seen nothing.
    if (isDown === true) this.victim.self.crash();
    await this.deeds.recover();
    await this.mesh.everybodySees();
    this.checks.confirmations();
  }

  /** The neighbours and the cheaters act before the market moves on. */
  #mine(ask: () => number | undefined): void {
    const { blocks } = this;
    const repeat = (isEarly: boolean): void => {
      for (const each of this.#repeated) if (each.isEarly === isEarly && blocks.height < each.lastHeight) each.act();
    };
    this.deeds.beforeBlock();
    repeat(false);
    for (const each of this.tactics) each.beforeBlock();
    const askedPerKw = ask();
    const mined = blocks.mine(askedPerKw);
    for (const { transaction } of mined) this.purse.collect(transaction);
    this.#noteWeather(askedPerKw ?? Infinity);
    this.chronicle.block(askedPerKw, this.market.floorPerKw, mined);
    if (mined.length > 0) this.signals.moments.push(blocks.height - this.weather.firstHeight);
    for (const each of this.tactics) each.followChain();
    repeat(true);
  }

  #noteWeather(askedPerKw: number): void {
    this.mesh.chain.embedded.setFloor(4n * BigInt(this.market.floorPerKw));
    this.weather.note(this.blocks.height, askedPerKw, this.market);
  }
}
