/** Follows each payment that the victim's neighbours have seen, and each commitment that they have had mined. */
import { displayTxid, hexOf } from '../../../../../protocols/hex.ts';
import { maxOf, sumOf, toSatFloor, type Sat } from '../../../../../protocols/units.ts';
import { VICTIM } from '../layouts.ts';
import type { Payment } from '../payments.ts';
import type { Closing, Tactics } from '../tactics.ts';
import * as bounds from './bounds.ts';
import type { Evidence, Limit, Loss } from './evidence.ts';
import { lostHtlc } from './lost-htlcs.ts';

/** No peer may have a higher dust limit, and the opener pays no more for an agreement about the fee. */
const MAX_DUST_SAT = 1_000n;

export class NeighbourLosses {
  readonly losses: readonly Loss[];
  readonly #evidence: Evidence;
  readonly #lossOf = new Map<Payment, Loss>();

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
    for (const payment of evidence.payments) {
      const loss = payment.kind === 'onward' ? undefined : this.#findLoss(payment);
      if (loss !== undefined) this.#lossOf.set(payment, loss);
    }
    this.losses = [...this.#lossOf.values(), ...evidence.holdings.closings.flatMap((closing) => this.#lootOf(closing))];
  }

  /** The payments change what the victim should own by this much. */
  get dueSat(): Sat {
    return sumOf(this.#evidence.payments.map((payment) => this.#dueSat(payment)));
  }

  get faults(): string[] {
    return this.#evidence.tactics.flatMap((each) => this.#spliceFaults(each));
  }

  get limits(): Limit[] {
    const { holdings, weather } = this.#evidence;
    const ofCloses = holdings.cooperativeCloses.map(({ mined, costSat, isOpener }): Limit => {
      const highestSat = bounds.feeSat(mined.weight + 200, weather.highestPerKw('nextPerKw', mined.height));
      return {
        name: 'the fee of a cooperative close',
        row: 'cooperative close',
        amountSat: costSat,
        maxSat: MAX_DUST_SAT + (isOpener ? highestSat : 0n),
      };
    });
    return [...holdings.closings.flatMap((closing) => this.#exposureLimits(closing)), ...ofCloses];
  }

  /** Tells whether the payee has given its preimage for the payment. */
  isPaid(payment: Payment): boolean {
    const { holdings } = this.#evidence;
    const leg = payment.kind === 'receive' ? payment.incoming : payment.outgoing;
    if (leg === undefined) return false;
    return (
      leg.removal === 'fulfilled' || holdings.fateOf(payment, leg) === (leg === payment.incoming ? 'victim' : 'peer')
    );
  }

  /** Returns by how much a payment changes what the victim should own. A forward's fee is not counted on. */
  #dueSat(payment: Payment): Sat {
    const { kind, incoming, outgoing, hash } = payment;
    if (kind === 'receive') return this.isPaid(payment) ? toSatFloor(incoming?.amountMsat ?? 0n) : 0n;
    if (kind !== 'send' || outgoing === undefined) return 0n;
    const { owner, faults } = this.#evidence;
    const isSent = faults.disk.hasDamagedRecord
      ? this.isPaid(payment)
      : owner.node.payments.getPayment(payment.amp?.receiptHash ?? hash).status === 'succeeded';
    return isSent ? -toSatFloor(outgoing.amountMsat) : 0n;
  }

  #findLoss(payment: Payment): Loss | undefined {
    const { holdings, owner } = this.#evidence;
    const { incoming, outgoing, kind, number } = payment;
    const [came, went] = [incoming, outgoing].map((leg) => leg && holdings.fateOf(payment, leg));
    const gotMsat = came === 'victim' || came === 'revoked' ? (incoming?.amountMsat ?? 0n) : 0n;
    const gaveMsat = went === 'peer' || went === 'miner' ? (outgoing?.amountMsat ?? 0n) : 0n;
    const amountSat = this.#dueSat(payment) + toSatFloor(gaveMsat) - toSatFloor(gotMsat);
    if (amountSat <= 0n) return undefined;
    const fates = [
      ...(incoming ? [`the HTLC from ${incoming.peer.name} went to the ${came}`] : []),
      ...(outgoing ? [`the HTLC to ${outgoing.peer.name} went to the ${went}`] : []),
    ];
    const what = `of a ${kind} (payment ${number}): ${fates.join(', and ')}`;
    // Each further channel can lose dust again, so the sum at risk covers only what was in flight together.
    const hash = hexOf(payment.hash);
    const arrival = owner.arrivals.get(hash) ?? owner.departures.get(hash);
    if (came === 'miner' || went === 'miner')
      return { what, amountSat, row: 'dust', ...(arrival && { htlc: { hash, arrival, channels: [] } }) };
    // The victim is the payee of a circular payment, so the rules for forwards do not protect it.
    const legs = kind === 'circle' ? [incoming] : [incoming, outgoing];
    const indexes = legs.flatMap((leg) => (leg && holdings.rowOf(leg.peer)?.channelIndex) ?? []);
    return { what, ...lostHtlc(this.#evidence, hash, amountSat, indexes) };
  }

  /** Lists the outputs that a cheater got away with. No penalty takes one that costs more than it brings. */
  #lootOf(closing: Closing): Loss[] {
    const { holdings, blocks, owner, weather } = this.#evidence;
    if (!closing.isRevoked) return [];
    return [...holdings.stakes.values()].flatMap(({ closing: its, kind, outpoint, amountSat }): Loss[] => {
      const taker = its === closing && !/htlc|anchor/.test(kind) ? blocks.spender(outpoint) : undefined;
      if (taker === undefined || owner.self.broadcasts.has(taker.txid)) return [];
      const isWorthIt = (height: number): boolean =>
        weather.priceSat(bounds.PENALTY_WEIGHT, height) + bounds.LEAST_OUTPUT_SAT <= amountSat;
      const row = bounds.wasOutOfReach(taker.height - 1, isWorthIt) ? 'revoked dust' : undefined;
      return [{ what: `of a revoked commitment: the cheater took its ${kind}`, amountSat, row }];
    });
  }

  #spliceFaults({ peer, splices, isClosed }: Tactics): string[] {
    const { holdings, owner, isPlayedOut } = this.#evidence;
    const { wallet } = owner.node;
    // The rule for cold storage splices without a preview, and has a budget of its own.
    const ordered = splices.mined.filter(
      ({ mined }) => !mined.transaction.outs.some(({ script }) => owner.isCold(script)),
    );
    const costliest = ordered.map((each) => holdings.spliceFeeSat(each)).reduce(maxOf, 0n);
    const agreedSat = maxOf(splices.agreedFeeSat, owner.orderedFeeSat);
    const isFooled = [...peer.splices].some(
      ([txid, { contribution }]) =>
        wallet.expects(txid) &&
        contribution.inputs.some((coin) => wallet.utxoSat({ ...coin, txid: displayTxid(coin.txid) }) > 0n),
    );
    const isForbidden = owner.member.splicePeers?.every((name) => name !== peer.name) === true && splices.hasOwnSigned;
    // closing.md, "Fees": the close of an empty zero-fee channel may wait for the peer or for `bumpfee`.
    // Without any UTXO, no zero-fee commitment can confirm.
    const mayWait =
      peer.commitments[0]?.isZeroFee === true &&
      (peer.context.data.toRemoteMsat < 5_000_000n || holdings.walletSat === 0n);
    const isStuck = isPlayedOut && peer.splices.size > 0 && !isClosed && splices.lost.length === 0 && !mayWait;
    return [
      ...(costliest > agreedSat ? [`${VICTIM} paid ${costliest} sat for a splice, and agreed to ${agreedSat}`] : []),
      ...(isFooled ? [`${VICTIM}'s wallet marks a UTXO as spent that only ${peer.name} has put into a splice`] : []),
      ...(isForbidden ? [`${VICTIM} signed a splice that his setting forbids, of ${peer.name}`] : []),
      ...(isStuck ? [`${VICTIM} cannot close his channel with ${peer.name}`] : []),
    ];
  }

  /** Checks what a commitment has left to the miner at the victim's expense. */
  #exposureLimits({ commitment, isRevoked, mined }: Closing): Limit[] {
    const { built, request } = commitment;
    const estimatePerKw = this.#evidence.weather.highestPerKw('latePerKw', mined.height);
    const lostDust = this.#evidence.payments.filter(
      (payment) =>
        built.trimmedHtlcs.some(({ paymentHash }) => Buffer.compare(paymentHash, payment.hash) === 0) &&
        this.#lossOf.get(payment)?.row === 'dust',
    );
    const dustSat = sumOf(
      lostDust.map(({ incoming, outgoing }) => toSatFloor((outgoing ?? incoming)?.amountMsat ?? 0n)),
    );
    const feeratePerKw = request.parameters.localIsOpener ? request.spec.feeratePerKw : 0;
    const ofRevoked: Limit[] = [
      {
        name: 'its fee exposure',
        row: 'fee exposure',
        amountSat: built.feeSatoshis,
        maxSat: bounds.feeExposureSat(estimatePerKw),
      },
      {
        name: 'its highest fee for 1,000 weight units',
        row: 'fee exposure',
        amountSat: BigInt(feeratePerKw),
        maxSat: BigInt(bounds.highestFeeratePerKw(estimatePerKw)),
      },
    ];
    return [
      { name: 'its limit on dust', row: 'dust', amountSat: dustSat, maxSat: bounds.DUST_EXPOSURE_SAT },
      ...(isRevoked ? ofRevoked : []),
    ];
  }
}
