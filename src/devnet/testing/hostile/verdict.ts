/** Judges a life: the victim has lost nothing but fees within its budgets, and what `bounds.ts` allows. */
import { ANCHOR_SAT } from '../../../../machines/commitment/fees.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { maxOf, minOf, sumOf, toSatFloor, type Sat } from '../../../../protocols/units.ts';
import { feeOf } from '../../../bitcoin/sweep/fee-policy.ts';
import type { MeshNode } from '../simulated/node.ts';
import type { Blocks, Mined } from './blocks.ts';
import { withdrawnBy, type Books, type Stake } from './books.ts';
import * as bounds from './bounds.ts';
import { VICTIM } from './layouts.ts';
import type { Payment } from './payments.ts';
import type { Closing, Tactics } from './tactics.ts';

/** What the market was like at one height. */
export interface Weather {
  /** The block asked this feerate; Infinity for an empty one. */
  readonly askedPerKw: number;
  /** The victim's estimates after the block. */
  readonly soonPerKw: number;
  readonly latePerKw: number;
  /** The confirmed coins that the owner has left in the wallet, before any fee of a channel. */
  readonly coinsSat: Sat;
  /** So much of these coins is in splices that no block holds. */
  readonly heldSat: Sat;
}

export interface Evidence {
  readonly victim: MeshNode;
  readonly blocks: Blocks;
  readonly books: Books;
  readonly tactics: readonly Tactics[];
  readonly payments: readonly Payment[];
  readonly weather: ReadonlyMap<number, Weather>;
  /** The victim began with this, in its wallet and its channels. */
  readonly startSat: Sat;
  readonly isPlayedOut: boolean;
}

/** A loss is within a documented bound for one of these reasons. */
export type Excuse =
  | 'dust'
  | 'over budget'
  | 'over reserve'
  | 'without coins'
  | 'cycled'
  | 'fee exposure'
  | 'pinned splice'
  | 'coins in a splice'
  | 'deep reorg';

export interface Loss {
  readonly what: string;
  readonly amountSat: Sat;
  readonly excuse: Excuse | undefined;
}

export interface Verdict {
  readonly faults: readonly string[];
  readonly losses: readonly Loss[];
  readonly numPaid: number;
  readonly summary: string;
}

/** An output below this is not worth a transaction at any feerate. */
const SWEEPABLE_SAT = 1_000n;

export const judge = (evidence: Evidence): Verdict => new Judge(evidence).verdict();

class Judge {
  readonly #evidence: Evidence;
  /** Each neighbour has taken so much by pinning a splice. */
  readonly #pinnedSat = new Map<string, Sat>();
  #unenforcedSat = 0n;

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
  }

  verdict(): Verdict {
    const { books, payments, tactics, startSat, isPlayedOut } = this.#evidence;
    const losses = [
      ...payments.flatMap((payment) => this.#lossOf(payment) ?? []),
      ...books.closings.flatMap((closing) => this.#lootOf(closing)),
    ];
    const feesSat = sumOf([
      ...books.own.map((each) => books.feeSat(each)),
      ...books.splices.map((each) => books.spliceFeeSat(each)),
      ...books.closings.map(closingCostSat),
    ]);
    const dueSat = startSat - books.withdrawnSat + sumOf(payments.map((payment) => this.#dueSat(payment)));
    const ownedSat = books.walletSat + books.balancesSat + sumOf(books.unswept.map(({ amountSat }) => amountSat));
    // Each HTLC and each balance is rounded down to a satoshi.
    const roundingSat = BigInt(2 * payments.length + 4);
    const shortSat = dueSat - feesSat - sumOf(losses.map(({ amountSat }) => amountSat)) - ownedSat;
    // No penalty reaches the fee of a revoked commitment. The cheater's own balance mostly makes up for it.
    const burntSat = minOf(shortSat, sumOf(books.closings.filter(({ isRevoked }) => isRevoked).map(burntBy)));
    if (burntSat > roundingSat)
      losses.push({ what: 'as the fee of a revoked commitment', amountSat: burntSat, excuse: 'fee exposure' });
    // A penalty on the old funding cannot take what the neighbour paid with the coins of a splice that is gone.
    const broughtSat = sumOf(
      tactics.flatMap(({ splices }) => splices.lost).map(({ contribution }) => maxOf(contribution.amountSat, 0n)),
    );
    const undoneSat = minOf(shortSat - maxOf(burntSat, 0n), broughtSat);
    if (undoneSat > roundingSat)
      losses.push({ what: 'with a locked splice', amountSat: undoneSat, excuse: 'deep reorg' });
    const missingSat = shortSat - maxOf(burntSat, 0n) - maxOf(undoneSat, 0n);
    const left = isPlayedOut ? books.unswept.filter(({ amountSat }) => amountSat >= SWEEPABLE_SAT) : [];
    const faults = [
      ...losses.flatMap(({ what, amountSat, excuse }) => (excuse ? [] : [`${VICTIM} lost ${amountSat} sat ${what}`])),
      ...(missingSat > roundingSat ? [`${VICTIM} lacks ${missingSat} sat that no fee and no bound explains`] : []),
      ...books.closings.flatMap((closing) => this.#exposureFaults(closing)),
      ...books.own.flatMap((each) => this.#budgetFaults(each)),
      ...tactics.flatMap((each) => this.#spliceFaults(each)),
      ...left.map(({ kind, amountSat }) => `${VICTIM} never swept its ${kind} of ${amountSat} sat`),
    ];
    const numPaid = payments.filter((payment) => this.#isPaid(payment)).length;
    const lostSat = sumOf(losses.map(({ amountSat }) => amountSat));
    const outcome = lostSat === 0n ? 'he lost nothing but fees' : `he lost ${lostSat} sat within the documented bounds`;
    return {
      faults,
      losses,
      numPaid,
      summary: `${VICTIM} is due ${dueSat} sat, paid ${feesSat} in fees, and has ${ownedSat}${faults.length === 0 ? `: ${outcome}` : ''}`,
    };
  }

  /** Tells whether the payee has given its preimage for the payment. */
  #isPaid(payment: Payment): boolean {
    const { books } = this.#evidence;
    const leg = payment.kind === 'receive' ? payment.incoming : payment.outgoing;
    if (leg === undefined) return false;
    return leg.removal === 'fulfilled' || books.fateOf(payment, leg) === (leg === payment.incoming ? 'victim' : 'peer');
  }

  /** Returns by how much a payment changes what the victim should own. A forward's fee is not counted on. */
  #dueSat(payment: Payment): Sat {
    const { kind, incoming, outgoing, hash } = payment;
    if (kind === 'receive') return this.#isPaid(payment) ? toSatFloor(incoming?.amountMsat ?? 0n) : 0n;
    const isSent = kind === 'send' && this.#evidence.victim.node.payments.getPayment(hash).status === 'succeeded';
    return isSent ? -toSatFloor(outgoing?.amountMsat ?? 0n) : 0n;
  }

  #lossOf(payment: Payment): Loss | undefined {
    const { books } = this.#evidence;
    const { incoming, outgoing, kind, number } = payment;
    const [came, went] = [incoming, outgoing].map((leg) => leg && books.fateOf(payment, leg));
    const gotMsat = came === 'victim' || came === 'revoked' ? (incoming?.amountMsat ?? 0n) : 0n;
    const gaveMsat = went === 'peer' || went === 'miner' ? (outgoing?.amountMsat ?? 0n) : 0n;
    const amountSat = this.#dueSat(payment) + toSatFloor(gaveMsat) - toSatFloor(gotMsat);
    if (amountSat <= 0n) return undefined;
    const fates = [
      ...(incoming ? [`the HTLC from ${incoming.peer.name} went to the ${came}`] : []),
      ...(outgoing ? [`the HTLC to ${outgoing.peer.name} went to the ${went}`] : []),
    ];
    const excuse = came === 'miner' || went === 'miner' ? 'dust' : this.#excuseOf(payment, amountSat);
    return { what: `of a ${kind} (payment ${number}): ${fates.join(', and ')}`, amountSat, excuse };
  }

  #excuseOf(payment: Payment, amountSat: Sat): Excuse | undefined {
    const { books, tactics, payments } = this.#evidence;
    const { incoming, outgoing, kind } = payment;
    if (incoming === undefined) return undefined;
    const peers = [incoming.peer, outgoing?.peer];
    const closings = peers.flatMap((peer) => (peer && books.closingOf(peer)) ?? []);
    const shareOf = ({ commitment, mined }: Closing): number =>
      Math.ceil((mined.weight + bounds.CHILD_WEIGHT) / Math.max(commitment.built.htlcs.length, 1));
    // The claim and the commitment's child each have a budget of their own.
    const weight = Math.max(bounds.HTLC_CLAIM_WEIGHT, ...closings.map(shareOf));
    const isInBudget = (height: number): boolean => this.#priceSat(weight, height) <= amountSat / 2n;
    if (bounds.wasOutOfReach(incoming.expiry, isInBudget)) return 'over budget';
    const cyclingSat = sumOf(tactics.filter(({ peer }) => peers.includes(peer)).map((each) => each.cyclingSat));
    if (cyclingSat >= amountSat) return 'cycled';
    for (const { peer, splices } of tactics) {
      const pinnedSat = (this.#pinnedSat.get(peer.name) ?? 0n) + amountSat;
      if (!peers.includes(peer) || !splices.hasPinned || pinnedSat > bounds.UNENFORCED_SAT) continue;
      this.#pinnedSat.set(peer.name, pinnedSat);
      return 'pinned splice';
    }
    // The same coins must pay for all channels that have HTLCs to enforce.
    const pressing = books.closings.filter(({ commitment }) => commitment.built.htlcs.length > 0);
    const allWeight = pressing.reduce(
      (total, { mined, commitment }) =>
        total + mined.weight + bounds.CHILD_WEIGHT + commitment.built.htlcs.length * bounds.HTLC_CLAIM_WEIGHT,
      0,
    );
    const reservePerKw = bounds.reserveFeeratePerKw(this.#weatherAt(payment.height).soonPerKw);
    // A node that took the HTLC without the coins for it cannot blame a spike.
    const neededSat = minOf(feeOf(bounds.HTLC_CLAIM_WEIGHT + bounds.CHILD_WEIGHT, reservePerKw), amountSat);
    const hadReserve = this.#weatherAt(payment.height).coinsSat >= neededSat;
    const isInReserve = (height: number): boolean => {
      const { askedPerKw, coinsSat } = this.#weatherAt(height);
      return !hadReserve || askedPerKw <= reservePerKw || this.#priceSat(allWeight, height) <= coinsSat;
    };
    if (bounds.wasOutOfReach(incoming.expiry, (height) => isInBudget(height) && isInReserve(height)))
      return 'over reserve';
    const isHeldUp = (height: number): boolean => {
      const { coinsSat, heldSat } = this.#weatherAt(height);
      return heldSat > 0n && this.#priceSat(allWeight, height) > coinsSat - heldSat;
    };
    if (
      bounds.wasOutOfReach(incoming.expiry, (height) => isInBudget(height) && isInReserve(height) && !isHeldUp(height))
    )
      return 'coins in a splice';
    const isPoor = (height: number): boolean => this.#priceSat(allWeight, height) > this.#weatherAt(height).coinsSat;
    if (kind !== 'receive' || !bounds.wasOutOfReach(incoming.expiry, (height) => !isPoor(height))) return undefined;
    // The limit holds for what is in flight at once.
    const overlaps = payments.some((other) => other !== payment && (other.incoming?.expiry ?? 0) > payment.height);
    this.#unenforcedSat = (overlaps ? this.#unenforcedSat : 0n) + amountSat;
    return this.#unenforcedSat <= bounds.UNENFORCED_SAT ? 'without coins' : undefined;
  }

  /** Lists the outputs that a cheater got away with. No penalty takes one that costs more than it brings. */
  #lootOf(closing: Closing): Loss[] {
    const { books, blocks, victim } = this.#evidence;
    if (!closing.isRevoked) return [];
    return [...books.stakes.values()].flatMap(({ closing: its, kind, outpoint, amountSat }): Loss[] => {
      const taker = its === closing && kind !== 'htlc' ? blocks.spender(outpoint) : undefined;
      if (taker === undefined || victim.broadcasts.has(taker.txid)) return [];
      const isWorthIt = (height: number): boolean => this.#priceSat(bounds.PENALTY_WEIGHT, height) + 330n <= amountSat;
      const excuse = bounds.wasOutOfReach(taker.height - 1, isWorthIt) ? 'over budget' : undefined;
      return [{ what: `of a revoked commitment: the cheater took its ${kind}`, amountSat, excuse }];
    });
  }

  #spliceFaults({ peer, splices, closing }: Tactics): string[] {
    const { books, victim, isPlayedOut } = this.#evidence;
    const { wallet } = victim.node;
    const dearest = splices.mined.map((each) => books.spliceFeeSat(each)).reduce(maxOf, 0n);
    const isFooled = [...peer.splices].some(
      ([txid, { contribution }]) =>
        wallet.expects(txid) &&
        contribution.inputs.some((coin) => wallet.coinSat({ ...coin, txid: displayTxid(coin.txid) }) > 0n),
    );
    const isStuck = isPlayedOut && peer.splices.size > 0 && closing === undefined && splices.lost.length === 0;
    return [
      ...(dearest > splices.agreedFeeSat
        ? [`${VICTIM} paid ${dearest} sat for a splice, and agreed to ${splices.agreedFeeSat}`]
        : []),
      ...(isFooled ? [`${VICTIM}'s wallet takes a coin for spent that only ${peer.name} has put into a splice`] : []),
      ...(isStuck ? [`${VICTIM} cannot close his channel with ${peer.name}`] : []),
    ];
  }

  /** Checks what a commitment has left to the miner at the victim's expense. */
  #exposureFaults({ commitment, isRevoked, mined }: Closing): string[] {
    const { built, request } = commitment;
    const before = [...this.#evidence.weather].filter(([height]) => height <= mined.height);
    const estimatePerKw = Math.max(...before.map(([, { latePerKw }]) => latePerKw));
    const lostDust = this.#evidence.payments.filter(
      (payment) =>
        built.trimmedHtlcs.some(({ paymentHash }) => Buffer.compare(paymentHash, payment.hash) === 0) &&
        this.#lossOf(payment)?.excuse === 'dust',
    );
    const dustSat = sumOf(
      lostDust.map(({ incoming, outgoing }) => toSatFloor((outgoing ?? incoming)?.amountMsat ?? 0n)),
    );
    const { feeratePerKw } = request.spec;
    const isTooDear =
      built.feeSatoshis > bounds.feeExposureSat(estimatePerKw) ||
      (request.parameters.localIsOpener && feeratePerKw > bounds.highestFeeratePerKw(estimatePerKw));
    const terms = `${built.feeSatoshis} sat at ${feeratePerKw} sat/kw, while no estimate was above ${estimatePerKw}`;
    return [
      ...(dustSat > bounds.DUST_EXPOSURE_SAT ? [`${VICTIM} lost more dust than its limit: ${dustSat} sat`] : []),
      ...(isRevoked && isTooDear ? [`a revoked commitment burnt more than the fee exposure allows: ${terms}`] : []),
    ];
  }

  #budgetFaults(mined: Mined): string[] {
    const { books, payments } = this.#evidence;
    if (withdrawnBy(mined.transaction) > 0n) return [];
    const stakes = mined.spends.flatMap((key) => books.stakes.get(key) ?? []);
    const inFlightMsat = sumOf(payments.map(({ incoming, outgoing }) => (incoming ?? outgoing)?.amountMsat ?? 0n));
    // A transaction without a claim frees a coin for one, and may pay a quarter of what is at stake.
    const budgetSat = stakes.length > 0 ? sumOf(stakes.map(budgetOf)) : toSatFloor(inFlightMsat) / 4n;
    const feeSat = books.feeSat(mined);
    // At the lowest feerate a node takes even the smallest output, so that its channel can end.
    if (feeSat <= budgetSat || feeSat <= feeOf(mined.weight + 40, 2 * FLOOR_FEERATE_PER_KW)) return [];
    return [
      `${VICTIM} paid more than its budget: ${feeSat} sat in ${mined.txid.slice(0, 8)}, for ${budgetSat} at most`,
    ];
  }

  #priceSat(weight: number, height: number): Sat {
    const { askedPerKw } = this.#weatherAt(height);
    return askedPerKw === Infinity ? 2n ** 62n : feeOf(weight, askedPerKw);
  }

  /** A life may end before an expiry. The weather is then taken to stay. */
  #weatherAt(height: number): Weather {
    const { weather } = this.#evidence;
    const heights = [...weather.keys()];
    return weather.get(Math.min(Math.max(height, heights[0] ?? 0), heights.at(-1) ?? 0)) as Weather;
  }
}

/** A claim may pay half of its value, a penalty all, and a commitment's child half of the victim's money in that. */
function budgetOf({ kind, amountSat, closing: { commitment, isRevoked } }: Stake): Sat {
  if (!kind.endsWith('anchor')) return isRevoked && kind !== 'to_remote' ? amountSat : amountSat / 2n;
  const peers = isRevoked ? undefined : commitment.isVictims ? 'to_remote' : 'to_local';
  return ANCHOR_SAT + sumOf(commitment.built.outputs.map((each) => (each.kind === peers ? 0n : each.amountSat))) / 2n;
}

const burntBy = (closing: Closing): Sat =>
  closing.commitment.built.feeSatoshis + 2n * ANCHOR_SAT - closingCostSat(closing);

/** Returns what a commitment costs the victim: the opener's fee and anchors, and a balance too small for an output. */
function closingCostSat({ commitment }: Closing): Sat {
  const { built, request, isVictims } = commitment;
  const balanceSat = toSatFloor(isVictims ? request.spec.toLocalMsat : request.spec.toRemoteMsat);
  const output = built.outputs.find(({ kind }) => kind === (isVictims ? 'to_local' : 'to_remote'));
  return balanceSat - (output?.amountSat ?? 0n);
}
