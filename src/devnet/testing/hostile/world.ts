/** Holds the parties of a life, its chain and its fee market, and lets blocks come. */
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { sumOf } from '../../../../protocols/units.ts';
import type { Mesh } from '../simulated/mesh.ts';
import { Blocks } from './blocks.ts';
import { Chronicle } from './chronicle.ts';
import { noEffects, type Effects, type Note } from './effects.ts';
import { NEIGHBOURS, type NeighbourName, type Opening } from './layouts.ts';
import { FeeMarket } from './market.ts';
import type { LifePlan } from './moves.ts';
import { Neighbour } from './neighbour.ts';
import type { Member, OwnerName } from './owners/members.ts';
import { Owner } from './owners/owner.ts';
import { Owners } from './owners/owners.ts';
import type { Stage } from './owners/stage.ts';
import { Payments } from './payments.ts';
import { Purse } from './purse.ts';
import type { SpliceDeed } from './splice-moves.ts';
import { Splicing } from './splicing.ts';
import { Suspense } from './suspense.ts';
import { Tactics } from './tactics.ts';
import { Weathers } from './verdict/weather.ts';

/** Blocks come this often. Ten minutes would only add pings and polls. */
export const BLOCK_MS = 5_000;

export class World implements Stage {
  readonly mesh: Mesh;
  readonly market: FeeMarket;
  readonly blocks: Blocks;
  readonly payments: Payments;
  readonly owners: readonly Owner[];
  readonly victim: Owner;
  readonly neighbours: readonly Neighbour[];
  readonly tactics: readonly Tactics[];
  readonly deeds: Owners;
  readonly splicing: Splicing;
  readonly suspense: Suspense;
  readonly chronicle: Chronicle;
  readonly weather: Weathers = new Weathers();
  readonly effects: Effects = noEffects();
  readonly #purse: Purse;

  constructor(plan: LifePlan, members: readonly Member[], opening: Opening, mesh: Mesh) {
    this.mesh = mesh;
    this.owners = members.map((member) => new Owner(member, mesh, members));
    const { self: victim } = (this.victim = this.owners[0] as Owner);
    victim.database = mesh.world.databases.take(opening.database);
    const { note } = this;
    const market = (this.market = new FeeMarket(plan.climate, mesh.random.fork('market'), note));
    mesh.chain.estimator = (target) => market.answerPerKw(target);
    const blocks = (this.blocks = new Blocks(mesh.chain));
    const purse = (this.#purse = new Purse(blocks));
    purse.refill(mesh.chain.confirmed);
    const splicing = (this.splicing = new Splicing(mesh, victim, market));
    const payments = (this.payments = new Payments(mesh, victim, note));
    const arena = {
      blocks,
      market,
      purse,
      payments,
      note,
      isVictims: (txid: string) => victim.broadcasts.has(txid),
      numRevoked: ({ nodeId }: Neighbour) => victim.node.channels.ofPeer(nodeId)[0]?.data.remoteRevocations ?? 0,
      victimsHtlcs: ({ nodeId }: Neighbour) => victim.node.channels.ofPeer(nodeId)[0]?.htlcs.rows() ?? [],
      victimsRow: ({ nodeId }: Neighbour) => victim.node.channels.ofPeer(nodeId)[0]?.data,
      victimsCoin: () => splicing.victimsCoin(blocks),
      tell: (line: string) => mesh.trace(() => line),
    };
    this.tactics = [...opening.channels].map(([name, snapshot]) => {
      const peer = new Neighbour(name, !plan.dishonest.includes(name), snapshot, mesh, note);
      peer.onNotice = (notice) => payments.notice(peer, notice);
      return new Tactics(peer, arena);
    });
    this.neighbours = this.tactics.map(({ peer }) => peer);
    this.deeds = new Owners(this);
    this.suspense = new Suspense(this.owners, blocks, payments, this.tactics);
    this.chronicle = new Chronicle(mesh, this.tactics);
  }

  readonly note: Note = (effect) => void (this.effects[effect] += 1);

  readonly owner = (name: OwnerName): Owner => this.owners.find((each) => each.name === name) as Owner;

  of(name: NeighbourName): Tactics {
    return this.tactics[NEIGHBOURS.indexOf(name)] as Tactics;
  }

  /** Fills the wallets and starts the nodes. */
  async begin(plan: LifePlan, { scripts }: Opening): Promise<void> {
    const { mesh, victim, market } = this;
    const coinsSat = plan.coinsSat.map(BigInt);
    mesh.chain.fund(coinsSat.map((amountSat, index) => ({ script: scripts[index] as Uint8Array, amountSat })));
    this.blocks.noteTip();
    if (this.owners.length === 1) this.#noteWeather(market.askedPerKw());
    victim.startSat = sumOf(coinsSat);
    await this.deeds.begin();
    this.#noteWeather(market.askedPerKw());
    this.chronicle.begin(
      plan,
      this.owners.map(({ member }) => member),
    );
    await mesh.runFor(1_000);
  }

  /** Lets time pass, and then as much more as the machines need that have failed meanwhile. */
  async runFor(durationMs: number): Promise<void> {
    await this.mesh.runFor(durationMs);
    await this.deeds.recover();
    for (const { member, locks, self } of this.owners)
      if (member.isHonest && member.dualFunding && self.isReady) locks.watch(this.blocks);
  }

  /** Mines so many blocks, or fewer if one holds a transaction. Returns their number. */
  async nextBlocks(most: number): Promise<number> {
    const numMined = this.blocks.mined.length;
    let count = 0;
    this.deeds.watch();
    for (; count < most && this.blocks.mined.length === numMined; count++) this.#mine(() => this.market.next());
    await this.runFor(200);
    for (const peer of this.neighbours) {
      this.payments.answer(peer);
      if (peer.isHonest) peer.followFeerate(this.market);
    }
    return count;
  }

  /** Mines one block that takes all that waits, so that the node pays each fee that it has offered. */
  async emptyMempool(): Promise<void> {
    if (this.blocks.isMempoolEmpty) return;
    this.deeds.watch();
    this.#mine(() => 0);
    await this.runFor(200);
  }

  /** Mines so many blocks that take any feerate, in a mempool that has room. No neighbour acts before them. */
  async calmBlocks(count: number): Promise<void> {
    this.mesh.chain.estimator = () => FLOOR_FEERATE_PER_KW;
    this.deeds.watch();
    for (let left = count; left > 0; left--) {
      this.deeds.beforeBlock();
      this.chronicle.block(FLOOR_FEERATE_PER_KW, 0, this.blocks.mine(0));
      for (const each of this.tactics) each.blockMined();
    }
    this.mesh.chain.embedded.setFloor(0n);
    await this.runFor(BLOCK_MS);
  }

  /** Replaces the last blocks of the life by as many and one more, which hold only what neighbours have paid for. */
  async reorg({ depth, peer, which }: Extract<SpliceDeed, { kind: 'reorg' }>): Promise<void> {
    const { height } = this.blocks;
    const forkHeight = Math.max(height - depth, this.weather.firstHeight);
    this.deeds.watch();
    this.blocks.revertTo(forkHeight);
    if (forkHeight < height) this.note('reorg');
    this.#purse.refill(this.mesh.chain.confirmed);
    for (const each of this.tactics) each.blocksRemoved(each.peer.name === peer ? which : undefined);
    while (this.blocks.height <= height) this.#mine(() => undefined);
    await this.mesh.everybodySees();
  }

  /** The neighbours and the cheaters act before the market moves on. */
  #mine(ask: () => number | undefined): void {
    this.deeds.beforeBlock();
    for (const each of this.tactics) each.beforeBlock();
    const askedPerKw = ask();
    const mined = this.blocks.mine(askedPerKw);
    for (const { transaction } of mined) this.#purse.collect(transaction);
    for (const each of this.owners) each.noteBlock(mined);
    this.#noteWeather(askedPerKw ?? Infinity);
    this.chronicle.block(askedPerKw, this.market.floorPerKw, mined);
    for (const each of this.tactics) each.blockMined();
  }

  #noteWeather(askedPerKw: number): void {
    this.mesh.chain.embedded.setFloor(4n * BigInt(this.market.floorPerKw));
    this.weather.note(this.blocks.height, askedPerKw, this.market);
  }
}
