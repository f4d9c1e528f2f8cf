/** Plays one life: whole nodes with their owners, the victim's three neighbours, and a fee market. */
import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { toMsat } from '../../../../protocols/units.ts';
import type { Outcome, PlayOptions } from '../scenarios/play.ts';
import { stepText, type Step } from '../scenarios/step.ts';
import { auditFiles } from '../simulated/audit-lines.ts';
import { Mesh } from '../simulated/mesh.ts';
import { openingOf, VICTIM, type NeighbourName, type Opening } from './layouts.ts';
import { Mover } from './mover.ts';
import { FULL_PAUSE_MS, WAITING, type Move } from './moves.ts';
import type { Owner } from './owners/owner.ts';
import { isPossible, membersIn, type Sequence } from './sequence.ts';
import type { Tactics } from './tactics.ts';
import { evidenceOf } from './verdict/evidence.ts';
import { Holdings } from './verdict/holdings.ts';
import { PATIENCE, stuckFaults, waitsForBlocks, waitsForPeers, type Wait } from './verdict/stuck.ts';
import { judge, judgeRollback, type Verdict } from './verdict/verdict.ts';
import { BLOCK_MS, World } from './world.ts';

/** Whatever is contested is decided long before this block. */
const MAX_BLOCKS = 800;
/** A claim without a deadline may wait for low fees for ever. After this block, only the calm blocks confirm it. */
const MAX_HTLC_BLOCKS = 700;
/** The longest exchange of messages, that for a splice with 250 outputs, ends within this time. */
const MAX_EXCHANGE_MS = 20_000;
/** A force close gets so many blocks after the last move, even if nothing is at stake in it. */
const CLOSING_BLOCKS = 8;
/** A life that is played out gets so many calm blocks, in such portions, for its delays and its sweeps. */
const [CALM_BLOCKS, CALM_PORTION] = [400, 24];
/** An honest neighbour for which the victim still waits in the end stays offline for longer than any timer runs. */
const OUTAGE_MS = 61 * 60_000;
/** Honest nodes try their channels with this payment in the end. */
const TRIAL = { sat: 1_000, answer: 'fulfill', after: 0 } as const;

const stepOf = ({ kind, pauseMs, ...fields }: Move): Step => ({ kind, fields, pauseMs });

/** Returns the moves of a life as the steps of a scenario, whose pauses add up to the times of their blocks. */
export const stepsOfLife = ({ moves }: Sequence): Step[] =>
  moves.map((move, index) => ({
    ...stepOf(move),
    pauseMs: move.pauseMs + ((moves[index + 1] ?? move).block - move.block) * BLOCK_MS,
  }));

/** `afterwards` may go on with the world once it is judged, and returns further faults. */
export async function playLife(
  plan: Sequence,
  options: PlayOptions,
  afterwards?: (world: World) => Promise<string[]>,
): Promise<Outcome> {
  const isVictimLight = (options.chainBackend ?? Mesh.usualChainBackend) === 'p2p';
  const members = membersIn(plan).map((each) =>
    isVictimLight && each.name === VICTIM ? { ...each, isLight: true } : each,
  );
  // A light node takes no channel with zero-fee commitments.
  const opening = await openingOf(members[0]?.isLight === true ? { ...plan, zeroFee: [] } : plan);
  const mesh = new Mesh({
    seed: `life ${plan.seed}`,
    nodes: members.map(({ name }) => name),
    chain: opening.chain,
    mempool: plan.mempool,
    startMs: opening.timeMs,
    chainBackend: members.some(({ isLight }) => isLight) ? 'p2p' : 'bitcoind',
    isStrict: false,
    hasBlockNotices: true,
  });
  try {
    const world = new World(plan, members, opening, mesh);
    const outcome = await new Life(plan, opening, world).play(options);
    return { ...outcome, faults: [...outcome.faults, ...((await afterwards?.(world)) ?? [])] };
  } finally {
    mesh.end();
  }
}

class Life {
  readonly #plan: Sequence;
  readonly #opening: Opening;
  readonly #world: World;
  readonly #mover: Mover;

  constructor(plan: Sequence, opening: Opening, world: World) {
    this.#plan = plan;
    this.#opening = opening;
    this.#world = world;
    this.#mover = new Mover(world);
  }

  async play({ only, tellsStory = false, givesAudits }: PlayOptions): Promise<Outcome> {
    const { mesh, deeds, payments, effects, chronicle, signals, rollback } = this.#world;
    const { seed, moves, isPlayedOut } = this.#plan;
    const left = [...moves.entries()].filter(
      ([index, move]) => (only?.includes(index + 1) ?? true) && isPossible(this.#plan, move),
    );
    const numSteps = left.length;
    const faults: string[] = [];
    const verdicts: Verdict[] = [];
    try {
      await this.#begin();
      await this.#live(left.filter(([, { kind }]) => kind !== 'sleep'));
      deeds.spare();
      await this.#world.faults.end();
      if (!rollback.hasHappened) faults.push(...(await this.#waitForAlarms()));
      // A neighbour that has come back may have put money at stake again.
      if (!rollback.hasHappened && this.#world.suspense.isAtStake) await this.#live([]);
      const isWaiting = (): boolean =>
        mesh.chain.hasUnconfirmed ||
        this.#world.honest.some(({ node }) => node.wallet.unconfirmedTransactions().length > 0);
      for (let round = 0; round < CLOSING_BLOCKS && (this.#isClosing || (round < 2 && isWaiting())); round++) {
        await this.#world.emptyMempool();
        await this.#live([]);
      }
      for (const [index, move] of left.filter(([, { kind }]) => kind === 'sleep')) {
        await this.#attempt(index + 1, move);
        await this.#live([]);
      }
      if (isPlayedOut && !rollback.hasHappened) await this.#playOut();
      await this.#world.runFor(BLOCK_MS);
      await mesh.everybodySees();
      // Nothing adds up after a rollback, so only the rule about revoked commitments is checked then.
      if (this.#world.victim.self.mishaps.crashes > 0) verdicts.push(judgeRollback(rollback.losses));
      for (const verdict of verdicts) chronicle.end(VICTIM, verdict);
      for (const owner of rollback.hasHappened ? [] : this.#world.honest) verdicts.push(await this.#judge(owner));
      faults.push(...(await deeds.zaps.faults()));
      deeds.noteAutomatic();
    } catch (error) {
      faults.push(`the run was aborted: ${error instanceof Error ? error.stack : String(error)}`);
    }
    faults.unshift(...mesh.problems, ...this.#world.checks.faults, ...verdicts.flatMap((verdict) => verdict.faults));
    const tolerated = [...new Set(verdicts.flatMap(({ losses }) => losses.flatMap(({ row }) => row ?? [])))];
    for (const limit of verdicts.flatMap(({ limits }) => limits)) signals.strain(limit);
    for (const [effect, count] of Object.entries(effects)) if (count > 0) signals.reach(`effect ${effect}`);
    signals.cost += this.#world.owners.length * (50 + (mesh.clock.now() - this.#opening.timeMs) / 3_000);
    if (verdicts.some(({ losses }) => losses.some(({ htlc, row }) => htlc && row !== 'dust'))) signals.discount();
    for (const row of tolerated) signals.reach(`loss ${row}`);
    const honest = this.#world.honest.map(({ self }) => self);
    return {
      seed,
      faults,
      numSteps,
      numPayments: payments.all.length,
      numPaid: Math.max(0, ...verdicts.map(({ numPaid }) => numPaid)),
      simulatedMs: mesh.clock.now() - this.#opening.timeMs,
      journals: [mesh.chain.tipHash],
      skipped: [],
      tolerated,
      effects,
      guidance: { ...signals },
      ...(givesAudits && { audits: auditFiles(honest, [...this.#world.neighbours, ...mesh.nodes]) }),
      story: faults.length > 0 || tellsStory ? chronicle.text() : '',
    };
  }

  get #isClosing(): boolean {
    return this.#world.honest.some(({ node }) =>
      [...node.channels.all()].some(({ lifecycle }) => lifecycle === 'failed'),
    );
  }

  async #begin(): Promise<void> {
    const { market, victim } = this.#world;
    await this.#world.begin(this.#plan, this.#opening);
    const lowestPerKw = Math.max(market.floorPerKw + 10, FLOOR_FEERATE_PER_KW);
    if (this.#plan.isChangeUnconfirmed) await this.#mover.withdraw(victim, 1_000n, lowestPerKw);
  }

  /** Does the moves, and mines until no honest node can lose anything more. */
  async #live(left: [index: number, Move][]): Promise<void> {
    const world = this.#world;
    const { mesh, suspense } = world;
    const lastBlock = (left.at(-1)?.[1].block ?? -Infinity) + CLOSING_BLOCKS;
    for (let block = 0; mesh.problems.length === 0;) {
      for (let next = left[0]; next !== undefined && next[1].block <= block; next = left[0]) {
        left.shift();
        await this.#attempt(next[0] + 1, next[1]);
      }
      await world.runFor(BLOCK_MS);
      await world.faults.afterBlock();
      if (block > MAX_BLOCKS) throw new Error(`money is still at stake after ${MAX_BLOCKS} blocks`);
      const isClosing = block < lastBlock && this.#isClosing;
      const { blocksLeft } = world.faults;
      const isOpen =
        isClosing ||
        blocksLeft > 0 ||
        suspense.isAtStake ||
        (this.#plan.isPlayedOut && block < MAX_HTLC_BLOCKS && suspense.hasHtlcs);
      if (!isOpen && !world.blocks.hasFavoured && left.every(([, move]) => isIdle(move))) return;
      block += await world.nextBlocks(
        Math.min(
          isClosing ? 2 : Infinity,
          blocksLeft || Infinity,
          suspense.quietBlocks,
          (left[0]?.[1].block ?? Infinity) - block,
        ),
      );
    }
  }

  async #attempt(number: number, move: Move): Promise<void> {
    const world = this.#world;
    world.mesh.trace(() => `step ${number}: ${stepText(stepOf(move))}`);
    await this.#mover.attempt(`step ${number}`, move);
    const { clock } = world.mesh;
    if (move.pauseMs === FULL_PAUSE_MS)
      await clock.run({ untilMs: clock.now() + MAX_EXCHANGE_MS, until: () => clock.isQuiet });
    await world.runFor(move.pauseMs);
    for (const each of world.tactics) each.noteRivals();
    world.watch();
  }

  /** Gives whatever still waits the time to end or to get an alarm. Returns a fault for each that has done neither. */
  async #waitForAlarms(): Promise<string[]> {
    const world = this.#world;
    const { honest } = world;
    const away = world.tactics.filter(({ peer, isClosed }) => peer.isHonest && !peer.answers && !isClosed);
    if (away.length > 0 && waitsForPeers(world.victim, new Set()).length > 0) await world.runFor(OUTAGE_MS);
    for (const { peer } of away) peer.comeBack();
    if (away.length > 0) await world.runFor(BLOCK_MS);
    for (const owner of honest) {
      for (const { nodeId } of honest.filter((peer) => owner.channelWith(peer)?.isUsable))
        await owner.ask((api) => api.keysend({ nodeId, amountMsat: toMsat(BigInt(TRIAL.sat)) }));
    }
    const neighbours = world.neighbours.filter(({ answers }) => answers);
    for (const { name: to } of neighbours.filter(({ splices }) => splices.size > 0))
      await this.#mover.attempt('a trial', { kind: 'send', to: to as NeighbourName, ...TRIAL });
    await world.runFor(BLOCK_MS);
    const answering = new Set([...honest, ...neighbours].map(({ nodeId }) => nodeId));
    const lasting = async (list: (owner: Owner) => Wait[], wait: () => Promise<void>): Promise<string[]> => {
      const before = honest.flatMap(list);
      if (before.length === 0) return [];
      const { crashes } = world.victim.self.mishaps;
      await wait();
      // A flipped bit can still stop the victim. A node counts a wait in memory, so its next process begins anew.
      if (world.victim.self.mishaps.crashes > crashes) await wait();
      return stuckFaults(before, honest.flatMap(list));
    };
    const waitForBlocks = async (): Promise<void> => {
      for (let left: number = PATIENCE.blocks; left > 0;)
        left -= await world.nextBlocks(Math.min(left, world.suspense.quietBlocks));
      await world.runFor(BLOCK_MS);
    };
    return [
      ...(await lasting(
        (owner) => waitsForPeers(owner, answering),
        () => world.runFor(PATIENCE.minutes * 60_000),
      )),
      ...(await lasting((owner) => waitsForBlocks(owner, world.blocks), waitForBlocks)),
    ];
  }

  /** Lets fees fall to the lowest feerate, and all delays pass. The victim's owner force closes each channel with a splice. */
  async #playOut(): Promise<void> {
    const world = this.#world;
    const { chain } = world.mesh;
    chain.estimator = () => FLOOR_FEERATE_PER_KW;
    const spliced = (): Tactics[] => world.tactics.filter(({ peer, isClosed }) => peer.splices.size > 0 && !isClosed);
    const isLeft = (): boolean =>
      chain.hasUnconfirmed ||
      spliced().length > 0 ||
      new Holdings(world.victim, world).unswept.some(({ kind }) => !kind.endsWith('anchor')) ||
      this.#world.honest.some(({ node }) => [...node.channels.all()].some(({ data }) => data.outputs.some(isUnswept)));
    for (let count = 0, portion = 0; count < CALM_BLOCKS && isLeft(); count += portion) {
      // The rule for cold storage may splice another channel at any time.
      for (const { peer } of spliced()) {
        const { unverifiedChannels, channels } = world.victim.node;
        // As `runnel close --force` does, the owner vouches for a state that an offline peer has not confirmed.
        unverifiedChannels.end('ownerCloses', channels.ofPeer(peer.nodeId));
        this.#mover.forceClose(peer);
      }
      if (spliced().length > 0) await world.runFor(BLOCK_MS);
      portion = chain.hasUnconfirmed ? 1 : Math.min(CALM_PORTION, world.suspense.quietBlocks);
      await world.calmBlocks(portion);
    }
  }

  async #judge(owner: Owner): Promise<Verdict> {
    const verdict = judge(await evidenceOf(owner, this.#world, this.#plan.isPlayedOut));
    this.#world.chronicle.end(owner.name, verdict);
    return verdict;
  }
}

const isUnswept = ({ kind, outpoint, spend }: OutputRow): boolean =>
  kind !== 'anchor' && kind !== 'htlc' && outpoint !== undefined && spend === undefined;

/** A run does not go on for such a move if nothing is at stake before it. */
const isIdle = ({ kind }: Move): boolean =>
  WAITING.has(kind) || /^(offline|comeBack|spike|noEstimates|claim|cycle|prune|reject)$/.test(kind);
