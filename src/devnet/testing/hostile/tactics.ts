/** Plays a neighbour of the victim on chain. An honest one takes what is due to it; a dishonest one all that it can. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { GRACE_BLOCKS } from '../../../../machines/channel/ending/deadlines.ts';
import type { HtlcOutput } from '../../../../machines/commitment/commitment-transaction.ts';
import type { HtlcRow } from '../../../../machines/htlc/htlc-table.ts';
import type { Claim, Outpoint } from '../../../../machines/onchain/claim.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { txidOf } from '../../../../protocols/hex.ts';
import { maxOf, toSatFloor, type Sat } from '../../../../protocols/units.ts';
import { claimSignerOf, type ClaimSigner } from '../../../bitcoin/sweep/claim-signer.ts';
import type { Mined, Waiting } from './blocks.ts';
import { chosen, type Commitment } from './commitment.ts';
import type { Choice, Deed, Pin } from './moves.ts';
import type { Neighbour } from './neighbour.ts';
import type { Payment, Payments } from './payments.ts';
import { childTerms, DESCENDANTS, MAX_HEAVY_PINS, pinningPerKw } from './pins.ts';
import { restOf, spend, type Coin, type Spending } from './purse.ts';
import { Splices, type SpliceArena } from './splices.ts';

/** A peer that cycles gives up when it has paid this multiple of the HTLCs at stake. */
const SPITE = 2n;
/** A peer waits this long for the victim to take back one of its own payments. */
const PATIENCE_BLOCKS = 80;

export interface Arena extends SpliceArena {
  readonly payments: Payments;
  readonly isVictims: (txid: string) => boolean;
  /** Returns how many of its commitments a neighbour has revoked, as far as the victim has heard. */
  readonly numRevoked: (peer: Neighbour) => number;
  readonly victimsHtlcs: (peer: Neighbour) => Iterable<HtlcRow>;
}

/** A block holds this commitment. */
export interface Closing {
  readonly commitment: Commitment;
  readonly mined: Mined;
  readonly isRevoked: boolean;
}

/** A cheater may take this output from a height on, unless the victim is first. */
export interface Loot {
  readonly outpoint: Outpoint;
  readonly amountSat: Sat;
  readonly height: number;
}

export class Tactics {
  readonly peer: Neighbour;
  readonly splices: Splices;
  closing: Closing | undefined;
  /** The neighbour has offered these fees to push the victim's transactions out of the mempool. */
  cyclingSat = 0n;
  /** The neighbour has kept a claim by a preimage in the mempool. */
  hasPinnedClaim = false;
  /** The neighbour has pinned this revoked commitment. */
  pinnedRevoked: Commitment | undefined;
  /** To replace what the neighbour had in the mempool on the funding has cost so much at most. */
  rivalsFeeSat = 0n;
  /** The neighbour pins any commitment or splice in the mempool so. */
  pin: Pin | undefined;
  /** The neighbour pushes the victim's commitment out of the mempool whenever a block might take it. */
  cyclesCommitments = false;
  readonly #arena: Arena;
  readonly #sign: ClaimSigner;
  #numPins = 0;
  #published: { readonly commitment: Commitment; readonly which: Choice; readonly minedHeight: number } | undefined;

  constructor(peer: Neighbour, arena: Arena) {
    this.peer = peer;
    this.splices = new Splices(peer, arena);
    this.#arena = arena;
    this.#sign = claimSignerOf(peer.signer);
  }

  /** Tells whether a block holds a revoked commitment of which the neighbour can still take something. */
  get isCheating(): boolean {
    return this.closing?.isRevoked === true && this.loot.length + this.#unspentHtlcs(this.closing).length > 0;
  }

  /** Tells whether the neighbour has broadcast a commitment, and no block has ended the channel yet. */
  get hasPublished(): boolean {
    return this.#published !== undefined && this.closing === undefined;
  }

  /** Tells whether a block has ended the channel, and either side can take one of its HTLCs now. */
  get isBusy(): boolean {
    const { closing } = this;
    if (closing === undefined) return false;
    return this.#unspentHtlcs(closing).some(({ htlc }) => closing.isRevoked || this.#isLive(closing, htlc));
  }

  /** Tells whether the neighbour would take the HTLC of this payment that the victim offered. */
  wouldClaim({ hash }: Payment): boolean {
    return this.#preimageOf({ paymentHash: hash }) !== undefined;
  }

  /** Gives the commitment that the neighbour has broadcast to the next miner. */
  hurry(): void {
    this.#published &&= { ...this.#published, minedHeight: 0 };
  }

  /** Lists the unspent outputs that a revoked commitment and its HTLC transactions pay to the cheater after a delay. */
  get loot(): Loot[] {
    const { blocks, isVictims } = this.#arena;
    if (this.closing?.isRevoked !== true) return [];
    const { commitment, mined } = this.closing;
    const { toSelfDelay } = commitment.request.parameters;
    const all = commitment.built.outputs.flatMap(({ kind, index, amountSat }): Loot[] => {
      const outpoint = commitment.outpoint({ index });
      if (kind === 'to_local') return [{ outpoint, amountSat, height: mined.height + toSelfDelay }];
      const second = kind === 'htlc' ? blocks.spender(outpoint) : undefined;
      if (second === undefined || isVictims(second.txid)) return [];
      return [
        { outpoint: { txid: txidOf(second.txid), outputIndex: 0 }, amountSat, height: second.height + toSelfDelay },
      ];
    });
    return all.filter(({ outpoint }) => blocks.spender(outpoint) === undefined);
  }

  broadcast({ which, minedAfter, pin }: Extract<Deed, { kind: 'broadcast' }>): void {
    const { peer } = this;
    if (this.closing !== undefined || this.#published !== undefined) return;
    const commitment = this.#chosen(which);
    this.#published = { commitment, which, minedHeight: this.#arena.blocks.height + minedAfter };
    this.pin = pin ?? this.pin;
    if (peer.isHonest) peer.leave();
    if (minedAfter > 0) this.#offerCommitment(commitment);
  }

  /** Must be called when a reorg has removed blocks. A neighbour that is behind it has this commitment mined next. */
  blocksRemoved(which: Choice | undefined): void {
    if ((this.closing?.mined.height ?? 0) > this.#arena.blocks.height) this.closing = undefined;
    this.splices.follow();
    if (which !== undefined) this.#published = { commitment: this.#chosen(which), which, minedHeight: 0 };
  }

  /** Must be called after each block, before the victim sees it. */
  blockMined(): void {
    const { blocks, payments } = this.#arena;
    const { peer } = this;
    payments.readOnions(peer);
    this.splices.follow();
    const mined = blocks.spender(this.splices.funding);
    if (this.closing === undefined && mined !== undefined) {
      const commitment = this.#commitmentOf(mined.txid);
      this.closing = { commitment, mined, isRevoked: this.#isRevoked(commitment) };
      if (commitment === this.#published?.commitment) this.#arena.note('broadcast');
      peer.leave();
    }
    // A pin must be in the mempool before the victim's own transaction.
    if (this.closing?.isRevoked === false) this.#pinClaims(this.closing);
  }

  /** Must be called before each block, when the victim has done all that it wants to. */
  beforeBlock(): void {
    this.noteRivals();
    if (this.closing === undefined) this.#getCommitmentMined();
    else if (this.closing.isRevoked) this.#cheat(this.closing);
    else for (const output of this.#unspentHtlcs(this.closing)) this.#takeHtlc(this.closing.commitment, output);
    this.noteRivals();
  }

  /** Must be called whenever the neighbour may have changed the mempool. */
  noteRivals(): void {
    const rival = this.#arena.blocks.waiting(this.splices.funding);
    this.rivalsFeeSat = maxOf(this.rivalsFeeSat, rival?.feeSatBeside(this.#arena.isVictims) ?? 0n);
  }

  #getCommitmentMined(): void {
    const { blocks, isVictims } = this.#arena;
    const { peer } = this;
    // A splice or a reorg may have changed the funding since the neighbour chose its commitment.
    if (this.#published?.commitment.spends(this.splices.funding) === false)
      this.#published = { ...this.#published, commitment: this.#chosen(this.#published.which) };
    const published = this.#published;
    const isDue = published !== undefined && blocks.height >= published.minedHeight;
    if (isDue || this.#needsChain()) {
      if (peer.isHonest) peer.leave();
      return blocks.favour((isDue ? published.commitment : this.#chosen('latest')).signed(peer.keys));
    }
    const rival = blocks.waiting(this.splices.funding);
    if (rival === undefined && published !== undefined) this.#offerCommitment(published.commitment);
    if (rival !== undefined && this.cyclesCommitments && isVictims(rival.transaction.txid)) {
      const own = published?.commitment ?? this.#chosen('latest');
      this.#cycle(rival, own.anchorClaim(), own.signed(peer.keys));
    }
    this.#pinCommitment();
  }

  /** Tells whether an HTLC makes it worth the neighbour's while to have a commitment in the next block. */
  #needsChain(): boolean {
    const { blocks, payments, victimsHtlcs } = this.#arena;
    const { peer } = this;
    // After a stall the two ends may disagree about which HTLCs are left.
    return [...peer.context.htlcs.rows(), ...victimsHtlcs(peer)].some(({ details }) => {
      const payment = payments.of(details);
      if (payment?.incoming?.peer === peer)
        return blocks.height >= details.cltvExpiry + (peer.isHonest ? GRACE_BLOCKS : -1);
      if (payment === undefined) return false;
      payments.outgoing(peer, details);
      const isClaiming = peer.isHonest && this.wouldClaim(payment);
      return (isClaiming && blocks.height >= details.cltvExpiry - 2) || this.#isLastMoment(payment);
    });
  }

  #offerCommitment(commitment: Commitment): void {
    const { blocks } = this.#arena;
    const transaction = commitment.signed(this.peer.keys);
    if (!blocks.offer(transaction)) {
      const child = blocks.waiting(this.splices.funding) ? undefined : this.#childOf(commitment, transaction);
      if (child === undefined || !blocks.offer(transaction, child)) return;
    }
    this.#tell(`puts its commitment ${commitment.number} into the mempool`);
    this.#pinCommitment();
  }

  /** A zero-fee commitment has room for one child only, so that has to be the pin too. */
  #childOf(commitment: Commitment, transaction: Transaction, rivalSat?: Sat): Transaction | undefined {
    const [claim, coin] = [commitment.anchorClaim(), this.#arena.purse.coin()];
    const isLarge = commitment.isZeroFee && (this.pin ?? 'two') !== 'two';
    return (
      claim && coin && this.#spend(claim, { coin, ...childTerms(transaction, this.#arena.market, isLarge, rivalSat) })
    );
  }

  #pinCommitment(): void {
    const { blocks, isVictims, note } = this.#arena;
    const waiting = this.pin && blocks.waiting(this.splices.funding);
    if (waiting && this.peer.splices.has(waiting.transaction.txid)) return this.#pinSplice(waiting);
    const commitment = waiting && this.#commitmentOf(waiting.transaction.txid);
    const anchor = commitment?.anchorClaim();
    if (this.pin === undefined || waiting === undefined || commitment === undefined || anchor === undefined) return;
    if (this.#isRevoked(commitment)) this.pinnedRevoked = commitment;
    const child = blocks.waiting(anchor.outpoint)?.transaction.transaction;
    if (commitment.isZeroFee) {
      if (child !== undefined && !isVictims(child.getId())) return;
      const own = this.#childOf(commitment, waiting.transaction.transaction, waiting.feeSat);
      if (own === undefined || !blocks.offer(own)) return;
      note('pin');
      this.#tell('takes the shared anchor');
    } else if (child === undefined) this.#pinned(anchor, this.#descendants(this.pin), 'the commitment');
    else if (blocks.waiting(restOf(child)) === undefined && child.outs.length === 1)
      this.#descend(restOf(child), this.#descendants(this.pin));
  }

  #pinSplice({ transaction }: Waiting): void {
    const change = this.splices.changeOf(transaction.transaction);
    if (change === undefined || this.pin === undefined) return;
    this.splices.hasPinned ||= this.pin !== 'two';
    this.#tell('pins the splice');
    this.#descend(change, this.#descendants(this.pin));
  }

  #pinClaims({ commitment }: Closing): void {
    const { blocks, payments } = this.#arena;
    if (this.peer.isHonest || this.closing === undefined) return;
    for (const output of this.#unspentHtlcs(this.closing)) {
      const claim = commitment.isOutgoing(output.htlc) ? payments.of(output.htlc)?.answer?.claim : undefined;
      const preimage = this.#preimageOf(output.htlc);
      if (claim === undefined || claim === 'miner' || claim === 'cycle' || preimage === undefined) continue;
      if (blocks.height < output.htlc.cltvExpiry || blocks.waiting(commitment.outpoint(output)) !== undefined) continue;
      const what = `its claim by the preimage of payment ${payments.of(output.htlc)?.number}`;
      this.hasPinnedClaim = true;
      this.#pinned(commitment.htlcClaim(output, preimage), [0, ...this.#descendants(claim)], what);
    }
  }

  #descendants(pin: Pin): readonly number[] {
    return DESCENDANTS[(this.#numPins += 1) > MAX_HEAVY_PINS ? 'two' : pin];
  }

  /** Spends an output at the lowest feerate that the mempool takes, with a line of descendants. */
  #pinned(claim: Claim, [ballast = 0, ...others]: readonly number[], what: string): void {
    const coin = this.#arena.purse.coin();
    if (coin === undefined) return;
    const first = this.#spend(claim, { coin, ballast, feeratePerKw: this.#arena.market.lowestPerKw });
    if (!this.#arena.blocks.offer(first)) return;
    const size = Math.max(ballast, ...others) > 0 ? 'large' : 'small';
    this.#tell(`pins ${what} with ${size} descendants`);
    this.#descend(restOf(first), others);
  }

  #descend(coin: Coin, [ballast, ...others]: readonly number[]): void {
    if (ballast === undefined) return;
    const child = spend({ coin, ballast, feeratePerKw: pinningPerKw(this.#arena.market, ballast) });
    if (!this.#arena.blocks.offer(child)) return;
    this.#arena.note('pin');
    this.#descend(restOf(child), others);
  }

  #takeHtlc(commitment: Commitment, output: HtlcOutput): void {
    const { blocks, payments, isVictims } = this.#arena;
    const { htlc } = output;
    if (!commitment.isOutgoing(htlc)) {
      if (blocks.height >= htlc.cltvExpiry) blocks.favour(this.#spend(commitment.htlcClaim(output, undefined)));
      return;
    }
    const payment = payments.outgoing(this.peer, htlc);
    const preimage = this.#preimageOf(htlc);
    if (payment?.answer === undefined || preimage === undefined) return;
    const { answer, after, claim: way = 'miner' } = payment.answer;
    const dueHeight = (answer === 'withhold' ? htlc.cltvExpiry : payment.height) + after;
    const claim = commitment.htlcClaim(output, preimage);
    if ((way === 'miner' && blocks.height >= dueHeight) || this.#isLastMoment(payment))
      return blocks.favour(this.#spend(claim));
    const rival = way === 'cycle' ? blocks.waiting(claim.outpoint) : undefined;
    if (rival !== undefined && isVictims(rival.transaction.txid)) this.#cycle(rival, claim);
  }

  /**
   * Replaces the victim's transaction by one that spends a coin too, and that by one that spends only the coin. Neither
   * is in the mempool then (CVE-2023-40231).
   */
  #cycle(rival: Waiting, claim: Claim | undefined, parent?: Transaction): void {
    const { blocks, market, purse, payments } = this.#arena;
    const coin = purse.coin();
    const stakeMsat = payments.all.reduce((sum, { outgoing, incoming }) => {
      const leg = [outgoing, incoming].find((each) => each?.peer === this.peer);
      return sum + (leg?.amountMsat ?? 0n);
    }, 0n);
    const isSafe = rival.feeratePerKw < 0.8 * market.askedPerKw();
    if (claim === undefined || coin === undefined || isSafe || this.cyclingSat > SPITE * toSatFloor(stakeMsat)) return;
    const feeratePerKw = rival.feeratePerKw + FLOOR_FEERATE_PER_KW;
    const parentSat = BigInt(Math.ceil(((parent?.weight() ?? 0) * FLOOR_FEERATE_PER_KW) / 1_000));
    const first = this.#spend(claim, { coin, feeratePerKw, leastFeeSat: rival.feeSat + parentSat + 600n });
    if (!blocks.offer(...(parent ? [parent] : []), first)) return;
    const leastFeeSat = (blocks.waiting(coin)?.feeSat ?? 0n) + 200n;
    if (!blocks.offer(spend({ coin, leastFeeSat }))) return;
    this.cyclingSat += leastFeeSat;
    if (parent !== undefined) this.#arena.note('cycle');
    this.#tell(`cycles ${rival.transaction.txid.slice(0, 8)} out of the mempool, for ${leastFeeSat} sat`);
  }

  /** Spends one HTLC of a revoked commitment in each block, which breaks a penalty that takes several. */
  #cheat(closing: Closing): void {
    const { blocks } = this.#arena;
    const { commitment } = closing;
    const claims = this.#unspentHtlcs(closing).flatMap((output) => {
      const isOutgoing = commitment.isOutgoing(output.htlc);
      const preimage = isOutgoing ? this.#preimageOf(output.htlc) : undefined;
      const isReady = isOutgoing ? preimage !== undefined : blocks.height >= output.htlc.cltvExpiry;
      return isReady ? [commitment.htlcClaim(output, preimage)] : [];
    });
    for (const claim of claims.slice(0, 1)) blocks.favour(this.#spend(claim));
    for (const { outpoint, amountSat, height } of this.loot) {
      if (blocks.height + 1 >= height) blocks.favour(this.#spend(commitment.delayedClaim(outpoint, amountSat)));
    }
  }

  /** Tells whether the preimage comes too late for the victim from now on, or is no secret any more. */
  #isLastMoment({ incoming, outgoing }: Payment): boolean {
    const lastHeight = incoming?.expiry ?? (outgoing?.expiry ?? 0) + PATIENCE_BLOCKS;
    const isSettled = incoming?.removal !== undefined && outgoing?.removal === undefined;
    return this.#arena.blocks.height >= lastHeight || (!this.peer.isHonest && isSettled);
  }

  /** Returns the preimage of an HTLC that the victim offered, if this neighbour would use it. */
  #preimageOf(htlc: { readonly paymentHash: Uint8Array }): Uint8Array | undefined {
    const payment = this.#arena.payments.of(htlc);
    return this.peer.isHonest && payment?.answer?.answer !== 'fulfill' ? undefined : payment?.preimage;
  }

  /** Tells whether a preimage can take an HTLC's output now. */
  #isLive({ commitment }: Closing, htlc: HtlcOutput['htlc']): boolean {
    const payment = this.#arena.payments.of(htlc);
    if (commitment.isOutgoing(htlc)) return payment?.answer?.answer === 'fulfill';
    return payment?.kind === 'receive' || payment?.outgoing?.removal === 'fulfilled';
  }

  #unspentHtlcs({ commitment }: Closing): HtlcOutput[] {
    return commitment.built.htlcs.filter((each) => this.#arena.blocks.spender(commitment.outpoint(each)) === undefined);
  }

  #isRevoked({ isVictims, number }: Commitment): boolean {
    return !isVictims && number < this.#arena.numRevoked(this.peer);
  }

  #chosen(which: Choice): Commitment {
    return chosen(this.peer.ownCommitments(this.splices.funding), which);
  }

  #commitmentOf(txid: string): Commitment {
    const wanted = txidOf(txid);
    const found = this.peer.commitments.findLast(({ built }) => equals(built.txid, wanted));
    if (found === undefined) throw new Error(`${txid} spends the funding of ${this.peer.name}, and is no commitment`);
    return found;
  }

  #spend(claim: Claim, terms: Omit<Spending, 'claim'> = {}): Transaction {
    const sign = (sighash: Uint8Array): Uint8Array => this.#sign(this.peer.context.data.channelIndex, claim, sighash);
    return spend({ claim: { claim, sign }, ...terms });
  }

  #tell(what: string): void {
    this.#arena.tell(`${this.peer.name} ${what}`);
  }
}
