/** Sets up the whole nodes of a life with their features, and does their moves. */
import { sumOf, toSatFloor } from '../../../../../protocols/units.ts';
import { OUTSIDE_SCRIPT } from '../../simulated/outside-wallet.ts';
import { MeshTower } from '../../simulated/tower.ts';
import { VICTIM } from '../layouts.ts';
import type { Action } from '../moves.ts';
import { isZeroFee } from '../verdict/evidence.ts';
import type { World } from '../world.ts';
import { Commands, isCommand } from './commands.ts';
import { LinkHolder } from './link-holder.ts';
import { PROVIDER } from './members.ts';
import { PROVIDER_HOT_SAT, type Owner } from './owner.ts';
import { Trade } from './trade.ts';
import { Tricks } from './tricks.ts';
import { WalletApp } from './wallet-app.ts';
import { ZapSender } from './zap-sender.ts';

const OUTSIDE_COIN_SAT = 30_000_000n;
/** The provider opens this channel to the victim, and gives it half. */
const CAPACITY_SAT = 2_000_000n;
/** A daemon's channels are ready at this depth, and its towers forget a channel at the next. */
const [MINIMUM_DEPTH, IRREVOCABLE_DEPTH] = [3, 100];
/** A peer dials again within this time. */
const RECONNECT_MS = 70_000;

export class Owners {
  readonly trade: Trade;
  readonly commands: Commands;
  readonly app: WalletApp;
  readonly zaps: ZapSender;
  readonly holder: LinkHolder;
  readonly #world: World;
  readonly #tricks: readonly Tricks[];
  #tower: MeshTower | undefined;

  constructor(world: World) {
    this.#world = world;
    this.commands = new Commands(world);
    this.app = new WalletApp(world);
    this.zaps = new ZapSender(world);
    this.holder = new LinkHolder(world);
    this.trade = new Trade(world, this.app);
    this.#tricks = world.owners.map((owner) => new Tricks(owner, world));
    const { self, member } = world.owner(VICTIM);
    if (member.appBudgetSat !== undefined) self.options = { ...self.options, nostr: this.app, zapRelays: this.zaps };
  }

  /** Starts the nodes, fills their wallets, and turns their features on. The blocks for that take any transaction. */
  async begin(): Promise<void> {
    const { mesh, owners, owner, note } = this.#world;
    const victim = owner(VICTIM);
    for (const each of owners) {
      await each.start();
      each.startSat += toSatFloor(sumOf([...each.node.channels.all()].map(({ data }) => data.toLocalMsat)));
      if (each.node.options.chain.light !== undefined) note('lightNode');
    }
    if (owners.length > 1 || victim.member.coinsSat.length > 0) await this.#fund();
    const canOpen = ({ member }: Owner): boolean => sumOf(member.coinsSat.map(BigInt)) >= PROVIDER_HOT_SAT;
    if (owners.some((each) => each.name === PROVIDER && canOpen(each))) {
      const provider = owner(PROVIDER);
      const terms = { amountSat: CAPACITY_SAT, pushMsat: CAPACITY_SAT * 500n, private: true };
      await mesh.outcome(mesh.connect(provider.self, victim.self));
      await mesh.outcome(provider.api.open({ nodeId: victim.nodeId, ...terms }));
      for (let depth = 0; depth < MINIMUM_DEPTH; depth++) await this.#mineAll();
      await mesh.until('the provider has its channel', () => provider.channelWith(victim)?.lifecycle === 'normal');
    }
    const { tower, appBudgetSat } = victim.member;
    if (tower !== undefined) await this.#addTower(victim, tower === 'own');
    if (appBudgetSat !== undefined) await this.app.connect(victim, appBudgetSat);
  }

  async do(
    move: Extract<Action, { owner: string }> | Action<'appPay' | 'claimLink' | 'replay' | 'garble'>,
  ): Promise<void> {
    if (move.kind === 'appPay' || move.kind === 'replay') return this.app.do(move);
    if (move.kind === 'claimLink') return this.holder.do(move);
    if (move.kind === 'garble') return this.#garble();
    if ('payer' in move || move.kind === 'cart' || move.kind === 'decide') return this.trade.do(move);
    return isCommand(move)
      ? this.commands.do(move)
      : this.#tricks.find(({ owner }) => owner.name === move.owner)?.do(move);
  }

  /** Lets time pass until each machine that has failed is back. No block comes meanwhile. */
  async recover(): Promise<void> {
    const { mesh, note } = this.#world;
    for (let down; (down = this.#tricks.find(({ downMinutes, owner }) => downMinutes > 0 || !owner.self.isUp));) {
      const isOutage = down.downMinutes > 0;
      await mesh.runFor(down.downMinutes * 60_000);
      down.downMinutes = 0;
      await down.owner.start();
      if (isOutage) await mesh.runFor(RECONNECT_MS);
      else note('restart');
    }
    for (const each of this.#tricks) each.keepCommitments();
  }

  /** No machine fails from now on. */
  spare(): void {
    for (const each of this.#tricks) each.spare();
  }

  /** Must be called before each block. What the victim's tower broadcasts counts as the victim's. */
  beforeBlock(): void {
    const { owner } = this.#world;
    for (const each of this.#tricks) each.beforeBlock();
    for (const txid of this.#tower?.broadcasts ?? []) owner(VICTIM).self.broadcasts.add(txid);
  }

  /** Notes what the nodes have done by themselves. */
  noteAutomatic(): void {
    const { owners, blocks, note } = this.#world;
    for (const { node, member, snapshots } of owners) {
      for (const { data } of snapshots) {
        if (isZeroFee(data) && data.outputs.some(({ kind }) => kind === 'anchor')) note('zeroFeeClose');
        if (!data.isOpener && data.dualFunding?.localContributionSat && data.confirmation) note('contribution');
      }
      for (const { kind, paidAtMs } of node.features.selling.provider.sales.store.list())
        if (paidAtMs !== undefined) note(kind === 'jit' ? 'jitSale' : 'orderedSale');
      for (const { kind, isAutomatic, feePaidMsat } of node.features.buying.buyer.purchases.all())
        if (kind === 'order' && isAutomatic && feePaidMsat > 0n) note('inboundRule');
      if (member.cold !== undefined && node.wallet.cold.receivedSat() > 0n) note('coldMove');
    }
    for (const { isPaid } of this.trade.trials) if (isPaid) note('requestPaid');
    for (const txid of this.#tower?.broadcasts ?? []) if (blocks.find(txid) !== undefined) note('towerPenalty');
  }

  async #fund(): Promise<void> {
    const { mesh, owners, blocks } = this.#world;
    const coins = owners.flatMap(({ member, node }) =>
      member.coinsSat.map((sat, index) => ({
        script: node.wallet.newAddress(this.#world.typeOfDeposit(index)).script,
        amountSat: BigInt(sat),
      })),
    );
    mesh.chain.fund([{ script: OUTSIDE_SCRIPT, amountSat: OUTSIDE_COIN_SAT }, ...coins]);
    const mined = blocks.noteTip();
    this.commands.outsideCoin = mined.find(
      ({ transaction }) => transaction.outs[0]?.value === OUTSIDE_COIN_SAT,
    )?.transaction;
    for (const each of owners) each.startSat += sumOf(each.member.coinsSat.map(BigInt));
    await mesh.everybodySees();
  }

  async #mineAll(): Promise<void> {
    const { mesh, blocks } = this.#world;
    await mesh.runFor(200);
    blocks.mine(0);
    await mesh.everybodySees();
  }

  async #addTower(victim: Owner, isOwn: boolean): Promise<void> {
    const { mesh } = this.#world;
    const tower = (this.#tower = await MeshTower.create(mesh, 'tower', IRREVOCABLE_DEPTH));
    const address = isOwn ? tower.ownAddress : await tower.invite(VICTIM);
    await mesh.outcome(victim.node.towers.add({ address, isOwn, name: tower.name }));
  }

  get isTowerGarbled(): boolean {
    return this.#world.effects.garble > 0;
  }

  /** From now on a third of the messages between the victim and its tower are lost or have a wrong byte. */
  #garble(): void {
    const { mesh, note } = this.#world;
    const random = mesh.random.fork('garbled');
    mesh.world.towers.alter = (message) => {
      if (random.chance(67)) return message;
      note('garble');
      return random.chance(30) ? undefined : message.with(random.below(message.length), random.below(256));
    };
  }
}
