/** Does the moves of a life. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { toMsat, type Sat } from '../../../../protocols/units.ts';
import { ProcessEnded } from '../simulated/process.ts';
import { VICTIM, type NeighbourName } from './layouts.ts';
import type { Deed } from './moves.ts';
import type { Neighbour } from './neighbour.ts';
import type { Owner } from './owners/owner.ts';
import type { World } from './world.ts';

/** A node without a tower of its own sleeps no longer than this, since a cheater's delay is 144 blocks. */
const UNWATCHED_BLOCKS = 100;
/** So many blocks come together while the victim sleeps. Its tower raises a fee only between them. */
const SLEEP_PORTION = 6;

export class Mover {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Does a move. A node may refuse it, or end in the middle of it. */
  async attempt(what: string, move: Deed): Promise<void> {
    try {
      await this.#do(move);
    } catch (error) {
      if (!(error instanceof RunnelError || error instanceof ProcessEnded)) throw error;
      this.#world.mesh.trace(() => `${what} was refused: ${error.message}`);
    }
  }

  forceClose({ nodeId }: Neighbour): void {
    const { channels, dispatcher } = this.#world.victim.node;
    for (const { index: channelIndex, lifecycle } of channels.ofPeer(nodeId)) {
      if (lifecycle === 'normal') this.#world.note('forceClose');
      dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'forceClose' } });
    }
  }

  /** Without an amount the owner withdraws all. */
  async withdraw(owner: Owner, amountSat: Sat | undefined, feeratePerKw?: number): Promise<void> {
    const amount = amountSat === undefined ? { all: true } : { amountSat };
    const made = await owner.ask((api) => api.withdraw({ address: owner.address, feeratePerKw, ...amount }));
    if (made !== undefined) this.#world.note('withdraw');
  }

  async #do(move: Deed): Promise<unknown> {
    const world = this.#world;
    const { payments, market, victim } = world;
    const peer = (name: NeighbourName): Neighbour => world.of(name).peer;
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
      case 'error':
        return peer(move.peer).sendError();
      case 'feerate':
        peer(move.peer).insists = move.insists === true;
        return this.#setFeerate(peer(move.peer), move.perKw, move.thenBack);
      case 'forgedFeerate':
        return peer(move.peer).forgeFeerate(move.perKw);
      case 'broadcast':
        return world.of(move.peer).broadcast(move);
      case 'pin':
        return (world.of(move.peer).pin = move.pin);
      case 'cycle':
        return (world.of(move.peer).cyclesCommitments = true);
      case 'spike':
        return market.spike(move);
      case 'noEstimates':
        return market.loseEstimates(move.blocks);
      case 'wait':
        for (let left = move.minutes; left > 0; left--) await world.mesh.runFor(60_000);
        await world.deeds.recover();
        return world.note('wait');
      case 'sleep':
        return this.#sleep(move);
      case 'forceClose':
        return this.forceClose(peer(move.peer));
      case 'withdraw': {
        const owner = world.owner(move.owner ?? VICTIM);
        const { coinsSat } = owner.coinsAt(world.blocks.height);
        return this.withdraw(owner, move.percent === 100 ? undefined : (coinsSat * BigInt(move.percent)) / 100n);
      }
      case 'restart':
        victim.self.crash();
        await victim.start();
        return world.note('restart');
      case 'reorg':
        return world.reorg(move);
      case 'bumpSplice':
        victim.noteOrdered([world.of(move.peer).splices.funding]);
        return world.splicing.do(move, world.of(move.peer));
      case 'splice':
      case 'peerSplice':
      case 'peerBumpSplice':
      case 'join':
      case 'abort':
      case 'withhold':
      case 'doubleSpend':
      case 'release':
        return world.splicing.do(move, world.of(move.peer));
      default:
        return world.deeds.do(move);
    }
  }

  async #setFeerate(peer: Neighbour, feeratePerKw: number, thenBack: boolean): Promise<void> {
    const before = peer.context.data.feeratePerKw;
    if (peer.setFeerate(feeratePerKw)) this.#world.note('feerate');
    if (!thenBack) return;
    await this.#world.runFor(500);
    peer.setFeerate(before);
  }

  /** The victim sleeps only while no HTLC depends on it, and for long only if it says that its tower covers it. */
  async #sleep({ blocks, peer, which }: Extract<Deed, { kind: 'sleep' }>): Promise<void> {
    const world = this.#world;
    const { victim, suspense, mesh } = world;
    const hasHtlcs = [...victim.node.channels.all()].some(
      ({ htlcs, data }) => htlcs.size > 0 && data.fundingSpend === undefined,
    );
    if (hasHtlcs || world.of(peer).closing !== undefined || suspense.isAtStake) return;
    const towers = await victim.ask((api) => api.towers({}));
    const isWatched = victim.member.tower === 'own' && towers?.cover.covered === true;
    const others = [...world.neighbours, ...world.owners.filter((each) => each !== victim)];
    const linked = others.filter(({ nodeId }) => victim.node.peers.isUp(nodeId));
    for (const { nodeId } of linked) mesh.hub.cut(nodeId, victim.nodeId);
    victim.self.isChainAway = true;
    world.of(peer).broadcast({ kind: 'broadcast', peer, which, minedAfter: 0 });
    for (let left = isWatched ? blocks : Math.min(blocks, UNWATCHED_BLOCKS); left > 0;)
      left -= await world.nextBlocks(Math.min(left, SLEEP_PORTION));
    victim.self.isChainAway = false;
    await mesh.everybodySees();
    for (const { nodeId } of linked) mesh.hub.heal(nodeId, victim.nodeId);
    world.note('sleep');
  }
}
