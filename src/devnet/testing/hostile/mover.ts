/** Makes the moves of a sequence. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { maxOf, minOf, toMsat, type Msat, type Sat } from '../../../../protocols/units.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { SpliceOrder } from '../../../lightning/channels/splicing/splicer.ts';
import { ProcessEnded } from '../simulated/process.ts';
import { replacementOrder, spliceOrder } from '../simulated/splices.ts';
import { openChannel } from './crowd.ts';
import { VICTIM } from './layouts.ts';
import type { Action } from './moves.ts';
import type { Neighbour } from './neighbour.ts';
import type { Owner } from './owners/owner.ts';
import { PURSE_OUTPUT } from './purse.ts';
import type { Tactics } from './tactics.ts';
import type { World } from './world.ts';

/** A node without a tower of its own sleeps no longer than this, since a cheater's delay is 144 blocks. */
const UNWATCHED_BLOCKS = 100;
/** So many blocks come together while the victim sleeps. Its tower raises a fee only between them. */
const SLEEP_PORTION = 6;
/** The victim gets no more channels with unknown peers in one run. */
const MAX_CROWD = 30;

type PeerAction = Exclude<Extract<Action, { peer: string } | { from: string } | { to: string }>, { owner: string }>;

export class Mover {
  readonly #world: World;
  #numStrangers = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Makes a move. A node may refuse it, or end in the middle of it. */
  async attempt(what: string, move: Action): Promise<void> {
    try {
      await this.#do(move);
    } catch (error) {
      if (!(error instanceof RunnelError) && this.#world.owners.every(({ self }) => self.isUp)) throw error;
      this.#world.mesh.trace(() => `${what} was refused: ${(error as Error).message}`);
    }
  }

  forceClose(peer: Neighbour): void {
    const { victim, rollback, checks, note } = this.#world;
    const { channels, dispatcher } = victim.node;
    rollback.provoke(peer);
    checks.closedByOwner.add(peer);
    for (const { index: channelIndex, lifecycle } of channels.ofPeer(peer.nodeId)) {
      if (lifecycle === 'normal') note('forceClose');
      dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'forceClose' } });
    }
  }

  /** Without an amount the owner withdraws all. */
  async withdraw(owner: Owner, amountSat: Sat | undefined, feeratePerKw?: number): Promise<void> {
    const amount = amountSat === undefined ? { all: true } : { amountSat };
    const made = await owner.ask((api) => api.withdraw({ address: owner.address, feeratePerKw, ...amount }));
    if (made !== undefined) this.#world.note('withdraw');
  }

  async #do(move: Action): Promise<unknown> {
    const world = this.#world;
    const { market, victim, mesh } = world;
    switch (move.kind) {
      case 'spike':
        return market.spike(move);
      case 'noEstimates':
        return market.loseEstimates(move.blocks);
      case 'wait':
        for (let left = move.minutes; left > 0; left--) await mesh.runFor(60_000);
        return world.note('wait');
      case 'withdraw': {
        const owner = world.owner(move.owner ?? VICTIM);
        const { confirmedSat } = owner.node.wallet.balance();
        return this.withdraw(owner, move.percent === 100 ? undefined : (confirmedSat * BigInt(move.percent)) / 100n);
      }
      case 'restart':
        return move.effect === undefined ? victim.self.crash() : victim.self.crashAfter(move.effect);
      case 'rollback':
        for (const { peer } of world.named(move.offline ?? '')) peer.goOffline();
        return world.rollback.start(move.states);
      case 'deposit':
        return world.deposit(move.count, BigInt(move.sat), move.isRelayed === true);
      case 'crowd':
        for (let left = move.count; left > 0 && this.#numStrangers < MAX_CROWD; left--)
          openChannel(world, `sybil${(this.#numStrangers += 1)}`, move);
        return undefined;
      case 'reorg':
        return world.reorg(move);
      case 'flipBit':
      case 'freeze':
      case 'prune':
      case 'lag':
      case 'reject':
        return world.faults.do(move);
      case 'smallPayment':
        return world.checks.smallPayment();
      case 'appPay':
      case 'claimLink':
      case 'replay':
      case 'garble':
        return world.deeds.do(move);
    }
    if ('owner' in move) return world.deeds.do(move);
    const all = world.named('peer' in move ? move.peer : 'from' in move ? move.from : move.to);
    for (const each of all) await this.#doAs(each, move);
    return undefined;
  }

  #doAs(tactics: Tactics, move: Exclude<PeerAction, { kind: 'reorg' | 'appPay' | 'claimLink' | 'freeze' }>): unknown {
    const world = this.#world;
    const { payments, market, victim, note } = world;
    const { peer, splices } = tactics;
    switch (move.kind) {
      case 'forward': {
        const to = world.named(move.to)[0]?.peer;
        const amountMsat = this.#amountMsat(move, [peer.spendableMsat, to?.receivableMsat ?? 0n]);
        return to && payments.forward(peer, to, amountMsat, move.count, move.expiry, move);
      }
      case 'receive':
        return payments.receive(peer, this.#amountMsat(move, [peer.spendableMsat]), move.count, move.expiry);
      case 'amp':
        return payments.amp(peer, toMsat(BigInt(move.sat)), move);
      case 'junk':
        return payments.junk(peer, toMsat(BigInt(move.sat)), move.count);
      case 'send':
        return payments.send(peer, toMsat(BigInt(move.sat)), move);
      case 'sendBy':
        return payments.sendBy(peer, toMsat(BigInt(move.sat)), move);
      case 'circle': {
        const [back, via = back] = [move.back, move.via ?? ''].map((name) => world.named(name)[0]?.peer);
        if (back === undefined || via === undefined) return undefined;
        const circle = { to: peer, back, via, expiry: world.mesh.chain.height + move.expiry };
        return payments.circle(circle, toMsat(BigInt(move.sat)), move);
      }
      case 'offline':
        return peer.goOffline();
      case 'comeBack':
        return peer.comeBack();
      case 'stall':
      case 'withhold':
        return peer.stall(move);
      case 'deliver':
        return peer.deliver(move);
      case 'repeat':
        return peer.repeat(move.back);
      case 'error':
        return peer.sendError();
      case 'feerate':
        return peer.setFeerate(peer.isHonest ? market.percentPerKw(100) : move.perKw) && note('feerate');
      case 'quiesce':
        return peer.isUsable && [peer.tell({ type: 'quiesce' }), note('quiesce')];
      case 'shutdown': {
        const feeratePerKw = market.percentPerKw(peer.isHonest ? 100 : move.percent);
        return peer.isUsable && peer.tell({ type: 'close', scriptpubkey: PURSE_OUTPUT, feeratePerKw });
      }
      case 'broadcast':
        return world.repeat(move, () => tactics.broadcast(move));
      case 'claim':
        return world.repeat(move, () => tactics.claim(move));
      case 'pin':
        return world.repeat(move, () => tactics.pin(move));
      case 'cycle':
        return world.repeat(move, () => tactics.cycle());
      case 'sleep':
        return this.#sleep(tactics, move);
      case 'forceClose':
        return this.forceClose(peer);
      case 'splice':
        return this.#splice(tactics, (channel) =>
          spliceOrder(victim.node, channel, move.way, BigInt(move.sat), market.percentPerKw(move.percent)),
        );
      case 'bumpSplice':
        victim.noteOrdered([splices.funding]);
        return this.#splice(tactics, (channel) => replacementOrder(channel, market.percentPerKw(move.percent)));
      case 'peerSplice':
        return splices.begin(move, market.percentPerKw(move.percent));
      case 'peerBumpSplice':
        return splices.replace(market.percentPerKw(move.percent));
      case 'join':
        return splices.join(move.input);
      case 'abort':
        return peer.abortAt(move.at);
      case 'doubleSpend':
        return splices.doubleSpend();
      case 'release':
        return splices.release(move);
    }
  }

  /** The owner looks at the preview, and does not wait for the outcome. */
  #splice({ peer, splices }: Tactics, orderFor: (channel: LiveChannel) => SpliceOrder): void {
    const { victim, mesh } = this.#world;
    const { channels, splicer } = victim.node;
    const [channel] = channels.ofPeer(peer.nodeId);
    if (channel === undefined) return;
    const order = orderFor(channel);
    splices.agreedFeeSat = maxOf(splices.agreedFeeSat, splicer.preview(channel, order).feeSat);
    splicer.splice(channel, order).catch((error: unknown) => {
      if (error instanceof RunnelError || error instanceof ProcessEnded) mesh.trace(() => String(error));
      else mesh.world.problem(`a splice threw ${String(error)}`);
    });
  }

  #amountMsat({ sat }: Action<'receive' | 'forward'>, roomsMsat: readonly Msat[]): Msat {
    if (sat !== 'most') return toMsat(BigInt(sat));
    return this.#world.victim.node.reserve.receivableMsat((roomsMsat.reduce(minOf) * 3n) / 4n);
  }

  /** The victim sleeps only while no HTLC depends on it, and for long only if it says that its tower covers it. */
  async #sleep(tactics: Tactics, { blocks, which }: Action<'sleep'>): Promise<void> {
    const world = this.#world;
    const { victim, suspense, mesh } = world;
    const hasHtlcs = [...victim.node.channels.all()].some(
      ({ htlcs, data }) => htlcs.size > 0 && data.fundingSpend === undefined,
    );
    if (hasHtlcs || tactics.isClosed || suspense.isAtStake) return;
    const towers = await victim.ask((api) => api.towers({}));
    const isWatched = victim.member.tower === 'own' && towers?.cover.covered === true;
    const others = [...world.neighbours, ...world.owners.filter((each) => each !== victim)];
    const linked = others.filter(({ nodeId }) => victim.node.peers.isUp(nodeId));
    for (const { nodeId } of linked) mesh.hub.cut(nodeId, victim.nodeId);
    victim.self.isChainAway = true;
    tactics.broadcast({ which, to: 'miner' });
    for (let left = isWatched ? blocks : Math.min(blocks, UNWATCHED_BLOCKS); left > 0;)
      left -= await world.nextBlocks(Math.min(left, SLEEP_PORTION));
    victim.self.isChainAway = false;
    await mesh.everybodySees();
    for (const { nodeId } of linked) mesh.hub.heal(nodeId, victim.nodeId);
    world.note('sleep');
  }
}
