/** Judges the honest nodes while a run goes on, as their owners would: by what they can see, whatever the attack is. */
import { equals } from 'uint8arrays';
import { affordableMsat } from '../../../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../../../machines/channel/context.ts';
import { minOf, sumOf, toMsat, toSatFloor, type Sat } from '../../../../../protocols/units.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import type { Neighbour } from '../neighbour.ts';
import type { Owner } from '../owners/owner.ts';
import type { Payment } from '../payments.ts';
import type { World } from '../world.ts';
import { SHARE_PERCENT, UNBACKED_SAT } from './bounds.ts';

/** This payment is small, but has an output. It expires after so many blocks, and may wait so many seconds. */
export const SMALL = { sat: 2_000n, blocks: 30, seconds: 35 };
/** Each peer may take its share of what the others leave, so a few more than these can leave nothing. */
const MAX_HOLDING_PEERS = 2;

/** What a node had, and which feerate its fee reserve assumed, when it was last seen with HTLCs. */
interface Means {
  readonly walletSat: Sat;
  readonly feeratePerKw: number;
  readonly isEroded: boolean;
}

/** After a splice, the two ends may differ on the channel reserve, so each is asked for its own balance. */
const hasRoom = (peer: Neighbour, { data, htlcs }: LiveChannel): boolean =>
  minOf(peer.spendableMsat, affordableMsat(negotiated(data), htlcs, 'local')) > 2n * toMsat(SMALL.sat);

export class LiveChecks {
  readonly faults = new Set<string>();
  /** The owner has ordered these channels closed. They look usable until the node's next turn. */
  readonly closedByOwner = new Set<Neighbour>();
  readonly #world: World;
  readonly #means = new Map<Owner, Means>();

  constructor(world: World) {
    this.#world = world;
  }

  /**
   * Checks a node's deposits, and the total of its unbacked HTLCs. Only a smaller wallet, higher feerates or the owner's own payments
   * excuse a total above the limit, and only until the HTLCs of that time have ended.
   */
  watch(owner: Owner): void {
    const { reserve, wallet, channels, payments } = owner.node;
    if (wallet.deposits.all().some(({ txid, isCpfp }) => !isCpfp && !owner.deposits.has(txid)))
      this.faults.add(`${owner.name} shows funds of its own as an unconfirmed deposit`);
    const [walletSat, { feeratePerKw }] = [wallet.availableForFeesSat(), reserve];
    const last = this.#means.get(owner) ?? { walletSat, feeratePerKw, isEroded: false };
    const forwards = payments.acceptedHtlcs().filter(({ outgoing }) => outgoing !== undefined);
    const rows = [...channels.all()].flatMap(({ htlcs }) => [...htlcs.rows()]);
    const pays = rows.filter(({ details }) => details.direction === 'offered').length > forwards.length;
    const isEroded =
      rows.length > 0 && (last.isEroded || walletSat < last.walletSat || feeratePerKw > last.feeratePerKw || pays);
    this.#means.set(owner, { walletSat, feeratePerKw, isEroded });
    if (isEroded || this.#world.rollback.hasHappened) return;
    const unbackedSat = toSatFloor(reserve.enforcement().unbackedMsat);
    this.#world.signals.approach('unbacked HTLCs by their limit', Number(unbackedSat) / Number(UNBACKED_SAT));
    if (unbackedSat > UNBACKED_SAT)
      this.faults.add(
        `${owner.name} has more than ${UNBACKED_SAT} sat in unbacked HTLCs, with the same wallet and fees`,
      );
  }

  /** Checks after a reorg that no wallet counts a UTXO as confirmed whose block is gone. */
  confirmations(): void {
    const { honest, mesh } = this.#world;
    for (const { name, node } of honest.filter(({ self }) => self.isUp && self.tipHash === mesh.chain.tipHash)) {
      const confirmed = node.wallet.listUnspent().filter(({ confirmations }) => confirmations > 0);
      if (confirmed.some(({ txid }) => mesh.chain.embedded.state.locate(txid) === undefined))
        this.faults.add(`${name} counts a UTXO as confirmed that a reorg has undone`);
    }
  }

  /** Lets an honest neighbour pay the victim, and then another honest neighbour through the victim. */
  async smallPayment(): Promise<void> {
    const { neighbours, payments } = this.#world;
    const [from, to] = neighbours.filter((peer) => this.#isIdle(peer));
    if (from === undefined) return;
    const amountMsat = toMsat(SMALL.sat);
    await this.#try([from], `a payment from ${from.name}`, () => payments.receive(from, amountMsat, 1, SMALL.blocks));
    // The owner may switch forwarding off, and a node forwards only if it could pay for two plain force closes.
    if (to === undefined || this.#world.effects.setPolicy > 0) return;
    if (this.#lacksFees) return;
    await this.#try([from, to], `a forward from ${from.name} to ${to.name}`, () =>
      payments.forward(from, to, amountMsat, 1, SMALL.blocks, { answer: 'fulfill', after: 0 }),
    );
  }

  async #try(peers: readonly Neighbour[], what: string, pay: () => unknown): Promise<void> {
    const world = this.#world;
    const { node } = world.victim;
    if (!peers.every((peer) => this.#isIdle(peer)) || this.#mayRefuse()) return;
    const hasFoundDamage = (): boolean =>
      node.alarms.list().some(({ code }) => code === 'rows_damaged' || code === 'storage_repaired');
    const [count, hadFoundDamage] = [world.payments.all.length, hasFoundDamage()];
    await pay();
    const removal = (): string | undefined => world.payments.all[count]?.incoming?.removal;
    for (let left = SMALL.seconds; left > 0 && removal() === undefined; left--) await world.runFor(1_000);
    if (world.victim.node !== node || !peers.every(({ answers }) => answers)) return;
    if (peers.some((peer) => node.channels.isFrozen(world.victimsEnd(peer)?.index ?? -1))) return;
    // An `update_fee` that was under way may have taken the payer's balance.
    if (removal() === undefined && peers[0]?.spendableMsat === 0n) return;
    // HTLCs of an earlier move may have arrived just before this payment.
    if (removal() !== 'fulfilled' && this.#mayRefuse(peers)) return;
    // A channel that the victim was just selling may have taken its last UTXO.
    const isRefused = removal() !== undefined && removal() !== 'fulfilled';
    if (isRefused && peers.length > 1 && this.#lacksFees) return;
    // A write to a damaged row ends the connection, and an HTLC that was not signed yet is then forgotten (BOLT 2,
    // "Message Retransmission"). The payer's next attempt must succeed.
    if (removal() !== 'fulfilled' && !hadFoundDamage && hasFoundDamage()) return this.#try(peers, what, pay);
    world.note('smallPayment');
    if (removal() !== 'fulfilled') this.faults.add(`${world.victim.name} refused ${what} of ${SMALL.sat} sat`);
  }

  get #lacksFees(): boolean {
    return this.#world.victim.node.wallet.availableForFeesSat() < 2n * SMALL.sat;
  }

  #isIdle(peer: Neighbour): boolean {
    const end = this.closedByOwner.has(peer) ? undefined : this.#world.victimsEnd(peer);
    return peer.answers && peer.isUsable && end?.isUsable === true && end.htlcs.size === 0 && hasRoom(peer, end);
  }

  /** These are the cases of docs/operating/jamming.md, "What it does not stop", and a loss. */
  #mayRefuse(payers: readonly Neighbour[] = []): boolean {
    const { victim, payments, rollback } = this.#world;
    this.watch(victim);
    const isInFlight = ({ incoming, hash }: Payment): boolean =>
      incoming !== undefined &&
      !payers.includes(incoming.peer) &&
      [...(this.#world.victimsEnd(incoming.peer)?.htlcs.rows() ?? [])].some(({ details }) =>
        equals(details.paymentHash, hash),
      );
    const held = payments.all.filter(isInFlight);
    const invoicedMsat = sumOf(held.map(({ isInvoiced, incoming }) => (isInvoiced && incoming?.amountMsat) || 0n));
    return (
      rollback.hasHappened ||
      this.#means.get(victim)?.isEroded === true ||
      victim.node.alarms.list().some(({ code }) => code === 'money_lost' || code === 'unbacked_stopped') ||
      new Set(held.map(({ incoming }) => incoming?.peer)).size > MAX_HOLDING_PEERS ||
      invoicedMsat > (toMsat(UNBACKED_SAT) * SHARE_PERCENT) / 100n
    );
  }
}
