/** Plays one life: a whole node with a daemon's default settings, its three neighbours, and a fee market. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { sumOf, toMsat, toSatFloor, type Sat } from '../../../../protocols/units.ts';
import { walletApi } from '../../../node/api/wallet-api.ts';
import type { Outcome, PlayOptions } from '../scenarios/play.ts';
import { stepText, type Step } from '../scenarios/step.ts';
import { Mesh } from '../simulated/mesh.ts';
import type { MeshNode } from '../simulated/node.ts';
import { Blocks } from './blocks.ts';
import { Books, withdrawnBy } from './books.ts';
import { Chronicle } from './chronicle.ts';
import {
  ELSEWHERE_ADDRESS,
  NEIGHBOURS,
  openingOf,
  VICTIM,
  withDefaults,
  type NeighbourName,
  type Opening,
} from './layouts.ts';
import { FeeMarket } from './market.ts';
import type { LifePlan, Move } from './moves.ts';
import { Neighbour } from './neighbour.ts';
import { Payments } from './payments.ts';
import { Purse } from './purse.ts';
import type { SpliceDeed } from './splice-moves.ts';
import { Splicing } from './splicing.ts';
import { Suspense } from './suspense.ts';
import { Tactics } from './tactics.ts';
import { judge, type Weather } from './verdict.ts';

/** Blocks come this often. Ten minutes would only add pings and polls. */
const BLOCK_MS = 5_000;
/** Whatever is contested is decided long before this block. */
const MAX_BLOCKS = 600;
/** A life that is played out gets so many calm blocks, in such portions, for its delays and its sweeps. */
const [CALM_BLOCKS, CALM_PORTION] = [400, 24];

const stepOf = ({ kind, pauseMs, ...fields }: Move): Step => ({ kind, fields, pauseMs });

/** Returns the moves of a life as the steps of a scenario, whose pauses add up to the times of their blocks. */
export const stepsOfLife = ({ moves }: LifePlan): Step[] =>
  moves.map((move, index) => ({
    ...stepOf(move),
    pauseMs: move.pauseMs + ((moves[index + 1] ?? move).block - move.block) * BLOCK_MS,
  }));

export async function playLife(plan: LifePlan, options: PlayOptions): Promise<Outcome> {
  const opening = await openingOf(plan.layout);
  const { chain, timeMs: startMs } = opening;
  const mesh = new Mesh({
    seed: `life ${plan.seed}`,
    nodes: [VICTIM],
    chain,
    startMs,
    chainBackend: options.chainBackend,
    isStrict: false,
    hasBlockNotices: true,
  });
  try {
    return await new Life(plan, opening, mesh).play(options);
  } finally {
    mesh.end();
  }
}

class Life {
  readonly #plan: LifePlan;
  readonly #opening: Opening;
  readonly #mesh: Mesh;
  readonly #victim: MeshNode;
  readonly #market: FeeMarket;
  readonly #blocks: Blocks;
  readonly #purse: Purse;
  readonly #payments: Payments;
  readonly #tactics: readonly Tactics[];
  readonly #splicing: Splicing;
  readonly #chronicle: Chronicle;
  readonly #weather = new Map<number, Weather>();
  #coinsSat: Sat;

  constructor(plan: LifePlan, opening: Opening, mesh: Mesh) {
    this.#plan = plan;
    this.#opening = opening;
    this.#mesh = mesh;
    const victim = (this.#victim = withDefaults(mesh.named(VICTIM)));
    victim.database = mesh.world.databases.take(opening.database);
    const market = (this.#market = new FeeMarket(plan.climate, mesh.random.fork('market')));
    mesh.chain.estimator = (target) => market.estimatePerKw(target);
    const blocks = (this.#blocks = new Blocks(mesh.chain));
    const purse = (this.#purse = new Purse(blocks));
    purse.refill(mesh.chain.confirmed);
    const splicing = (this.#splicing = new Splicing(mesh, victim, market));
    const payments = (this.#payments = new Payments(mesh, victim));
    this.#coinsSat = sumOf(plan.coinsSat.map(BigInt));
    const arena = {
      blocks,
      market,
      purse,
      payments,
      isVictims: (txid: string) => victim.broadcasts.has(txid),
      numRevoked: ({ nodeId }: Neighbour) => victim.node.channels.ofPeer(nodeId)[0]?.data.remoteRevocations ?? 0,
      victimsHtlcs: ({ nodeId }: Neighbour) => victim.node.channels.ofPeer(nodeId)[0]?.htlcs.rows() ?? [],
      victimsRow: ({ nodeId }: Neighbour) => victim.node.channels.ofPeer(nodeId)[0]?.data,
      victimsCoin: () => splicing.victimsCoin(blocks),
      tell: (line: string) => mesh.trace(() => line),
    };
    this.#tactics = [...opening.channels].map(([name, snapshot]) => {
      const peer = new Neighbour(name, !plan.dishonest.includes(name), snapshot, mesh);
      peer.onNotice = (notice) => payments.notice(peer, notice);
      return new Tactics(peer, arena);
    });
    this.#chronicle = new Chronicle(mesh, victim, this.#tactics);
  }

  async play({ only, tellsStory = false }: PlayOptions): Promise<Outcome> {
    const mesh = this.#mesh;
    const { seed, moves, isPlayedOut } = this.#plan;
    const left = [...moves.entries()].filter(([index]) => only?.includes(index + 1) ?? true);
    const numSteps = left.length;
    const faults: string[] = [];
    let tolerated: string[] = [];
    let numPaid = 0;
    try {
      const startSat = await this.#begin();
      await this.#live(left);
      if (isPlayedOut) await this.#playOut();
      const [victim, blocks, tactics] = [this.#victim, this.#blocks, this.#tactics];
      const books = new Books(victim, mesh.chain, blocks, tactics);
      const payments = this.#payments.all;
      const verdict = judge({
        victim,
        blocks,
        books,
        tactics,
        payments,
        weather: this.#weather,
        startSat,
        isPlayedOut,
      });
      this.#chronicle.end(verdict);
      faults.push(...verdict.faults, ...(victim.node.channels.hasFrozen ? [`a channel of ${VICTIM} is frozen`] : []));
      tolerated = [...new Set(verdict.losses.flatMap(({ excuse }) => excuse ?? []))];
      numPaid = verdict.numPaid;
    } catch (error) {
      faults.push(`the run broke off: ${error instanceof Error ? error.stack : String(error)}`);
    }
    faults.unshift(...mesh.problems);
    return {
      seed,
      faults,
      numSteps,
      numPayments: this.#payments.all.length,
      numPaid,
      simulatedMs: mesh.clock.now() - this.#opening.timeMs,
      journals: [mesh.chain.tipHash],
      skipped: [],
      tolerated,
      story: faults.length > 0 || tellsStory ? this.#chronicle.text() : '',
    };
  }

  /** Starts the victim and fills its wallet. Returns all that it owns then. */
  async #begin(): Promise<Sat> {
    const [mesh, victim, plan] = [this.#mesh, this.#victim, this.#plan];
    this.#chronicle.begin(plan);
    const { scripts } = this.#opening;
    mesh.chain.fund(
      plan.coinsSat.map((sat, index) => ({ script: scripts[index] as Uint8Array, amountSat: BigInt(sat) })),
    );
    this.#blocks.noteTip();
    this.#noteWeather(this.#market.askedPerKw());
    await this.#start();
    const { channels } = victim.node;
    const startSat = this.#coinsSat + toSatFloor(sumOf([...channels.all()].map(({ data }) => data.toLocalMsat)));
    await mesh.runFor(1_000);
    const lowestPerKw = Math.max(this.#market.floorPerKw + 10, FLOOR_FEERATE_PER_KW);
    if (plan.isChangeUnconfirmed) await this.#refusable('the withdrawal', () => this.#withdraw(1_000n, lowestPerKw));
    return startSat;
  }

  async #start(): Promise<void> {
    this.#victim.start();
    await this.#mesh.until('the victim is up', () => this.#victim.isReady);
  }

  /** Does the moves, and mines until the victim can lose nothing more. */
  async #live(left: [index: number, Move][]): Promise<void> {
    const suspense = new Suspense(this.#victim, this.#blocks, this.#payments, this.#tactics);
    for (let block = 0; this.#mesh.problems.length === 0;) {
      for (let next = left[0]; next !== undefined && next[1].block <= block; next = left[0]) {
        left.shift();
        await this.#attempt(next[0] + 1, next[1]);
      }
      await this.#mesh.runFor(BLOCK_MS);
      if (block > MAX_BLOCKS) throw new Error(`money is still at stake after ${MAX_BLOCKS} blocks`);
      const isOpen = suspense.isAtStake || (this.#plan.isPlayedOut && suspense.hasHtlcs);
      if (!isOpen && left.every(([, move]) => isIdle(move))) {
        if (!this.#tactics.some(({ hasPublished }) => hasPublished)) return;
        for (const each of this.#tactics) each.hurry();
      }
      const count = Math.min(suspense.quietBlocks, (left[0]?.[1].block ?? Infinity) - block);
      block += await this.#nextBlocks(count);
    }
  }

  /** Mines so many blocks, or fewer if one holds a transaction. Returns their number. */
  async #nextBlocks(most: number): Promise<number> {
    const numMined = this.#blocks.mined.length;
    let count = 0;
    for (; count < most && this.#blocks.mined.length === numMined; count++) this.#mine(() => this.#market.next());
    await this.#mesh.runFor(200);
    for (const { peer } of this.#tactics) {
      this.#payments.answer(peer);
      if (peer.isHonest) peer.followFeerate(this.#market);
    }
    return count;
  }

  /** The neighbours act before the market moves on. */
  #mine(ask: () => number | undefined): void {
    for (const each of this.#tactics) each.beforeBlock();
    const askedPerKw = ask();
    const mined = this.#blocks.mine(askedPerKw);
    for (const { txid, transaction } of mined) {
      this.#purse.collect(transaction);
      const withdrawnSat = withdrawnBy(transaction);
      if (this.#tactics.some(({ peer }) => peer.splices.has(txid)))
        this.#coinsSat += this.#splicing.gainSat(transaction);
      else if (withdrawnSat > 0n) this.#coinsSat -= withdrawnSat + this.#mesh.chain.feeSat(transaction);
    }
    this.#noteWeather(askedPerKw ?? Infinity);
    this.#chronicle.block(askedPerKw, this.#market.floorPerKw, mined);
    for (const each of this.#tactics) each.blockMined();
  }

  /** Replaces the last blocks of the life by as many and one more, which hold only what neighbours have paid for. */
  async #reorg({ depth, peer, which }: Extract<SpliceDeed, { kind: 'reorg' }>): Promise<void> {
    const { height } = this.#blocks;
    const forkHeight = Math.max(height - depth, Math.min(...this.#weather.keys()));
    this.#blocks.revertTo(forkHeight);
    this.#purse.refill(this.#mesh.chain.confirmed);
    this.#coinsSat = this.#weather.get(forkHeight)?.coinsSat ?? this.#coinsSat;
    for (const each of this.#tactics) each.blocksRemoved(each.peer.name === peer ? which : undefined);
    while (this.#blocks.height <= height) this.#mine(() => undefined);
    await this.#mesh.everybodySees();
  }

  #noteWeather(askedPerKw: number): void {
    const market = this.#market;
    this.#mesh.chain.embedded.setFloor(4n * BigInt(market.floorPerKw));
    const estimate = (target: number): number => Math.max(market.estimatePerKw(target) ?? 2_500, market.floorPerKw);
    const weather = {
      askedPerKw,
      soonPerKw: estimate(6),
      latePerKw: estimate(100),
      coinsSat: this.#coinsSat,
      heldSat: this.#splicing.heldSat,
    };
    this.#weather.set(this.#blocks.height, weather);
  }

  /** Lets fees fall to the lowest feerate, and all delays pass. The owner force closes each channel with a splice. */
  async #playOut(): Promise<void> {
    const { chain } = this.#mesh;
    chain.estimator = () => FLOOR_FEERATE_PER_KW;
    const spliced = this.#tactics.filter(({ peer, closing }) => peer.splices.size > 0 && closing === undefined);
    for (const { peer } of spliced) this.#forceClose(peer);
    if (spliced.length > 0) await this.#mesh.runFor(BLOCK_MS);
    const isLeft = (): boolean =>
      chain.hasUnconfirmed ||
      spliced.some(({ closing }) => closing === undefined) ||
      new Books(this.#victim, chain, this.#blocks, this.#tactics).unswept.some(({ kind }) => !kind.endsWith('anchor'));
    for (let count = 0; count < CALM_BLOCKS && isLeft();) {
      for (const end = count + (chain.hasUnconfirmed ? 1 : CALM_PORTION); count < end; count++) {
        this.#chronicle.block(FLOOR_FEERATE_PER_KW, 0, this.#blocks.mine(0));
        for (const each of this.#tactics) each.blockMined();
      }
      chain.embedded.setFloor(0n);
      await this.#mesh.runFor(BLOCK_MS);
    }
  }

  async #attempt(number: number, move: Move): Promise<void> {
    this.#mesh.trace(() => `step ${number}: ${stepText(stepOf(move))}`);
    await this.#refusable(`step ${number}`, () => this.#do(move));
    await this.#mesh.runFor(move.pauseMs);
  }

  async #refusable(what: string, work: () => unknown): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!(error instanceof RunnelError)) throw error;
      this.#mesh.trace(() => `${what} was refused: ${error.message}`);
    }
  }

  #do(move: Move): unknown {
    const [payments, market] = [this.#payments, this.#market];
    const peer = (name: NeighbourName): Neighbour => this.#of(name).peer;
    switch (move.kind) {
      case 'forward':
        return payments.forward(
          peer(move.from),
          peer(move.to),
          toMsat(BigInt(move.sat)),
          move.count,
          move.expiry,
          move,
        );
      case 'receive':
        return payments.receive(peer(move.from), toMsat(BigInt(move.sat)), move.count, move.expiry);
      case 'send':
        return payments.send(peer(move.to), toMsat(BigInt(move.sat)), move);
      case 'offline':
        return peer(move.peer).goOffline();
      case 'comeBack':
        return peer(move.peer).comeBack();
      case 'stall':
        return peer(move.peer).stallAt(move.at, move.passed);
      case 'feerate':
        return this.#setFeerate(peer(move.peer), move.perKw, move.thenBack);
      case 'broadcast':
        return this.#of(move.peer).broadcast(move);
      case 'pin':
        return (this.#of(move.peer).pin = move.pin);
      case 'cycle':
        return (this.#of(move.peer).cyclesCommitments = true);
      case 'spike':
        return market.spike(move);
      case 'noEstimates':
        return market.loseEstimates(move.blocks);
      case 'forceClose':
        return this.#forceClose(peer(move.peer));
      case 'withdraw':
        return this.#withdraw(move.percent === 100 ? undefined : (this.#coinsSat * BigInt(move.percent)) / 100n);
      case 'restart':
        this.#victim.crash();
        return this.#start();
      case 'reorg':
        return this.#reorg(move);
      default:
        return this.#splicing.do(move, this.#of(move.peer));
    }
  }

  async #setFeerate(peer: Neighbour, feeratePerKw: number, thenBack: boolean): Promise<void> {
    const before = peer.context.data.feeratePerKw;
    peer.setFeerate(feeratePerKw);
    if (!thenBack) return;
    await this.#mesh.runFor(500);
    peer.setFeerate(before);
  }

  #forceClose({ nodeId }: Neighbour): void {
    const { channels, dispatcher } = this.#victim.node;
    for (const { index: channelIndex } of channels.ofPeer(nodeId))
      dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'forceClose' } });
  }

  #withdraw(amountSat: Sat | undefined, feeratePerKw?: number): Promise<unknown> {
    const amount = amountSat === undefined ? { all: true } : { amountSat };
    return this.#mesh.outcome(
      walletApi(this.#victim.node).withdraw({ address: ELSEWHERE_ADDRESS, feeratePerKw, ...amount }),
    );
  }

  #of(name: NeighbourName): Tactics {
    return this.#tactics[NEIGHBOURS.indexOf(name)] as Tactics;
  }
}

/** A life goes on for these moves, even if nothing is at stake before them. */
const EVENTFUL: ReadonlySet<Move['kind']> = new Set([
  'forward',
  'receive',
  'send',
  'broadcast',
  'feerate',
  'splice',
  'peerSplice',
  'bumpSplice',
  'peerBumpSplice',
  'release',
  'doubleSpend',
  'reorg',
]);

const isIdle = ({ kind }: Move): boolean => !EVENTFUL.has(kind);
