/**
 * Plays a neighbour of the victim on chain. Its moves broadcast what it can sign. Whatever they leave, it takes through
 * a miner at the last moment: an honest neighbour what is due to it, and a dishonest one all that it can.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { GRACE_BLOCKS } from '../../../../machines/channel/resolution/deadlines.ts';
import type { HtlcOutput } from '../../../../machines/commitment/commitment-transaction.ts';
import type { Claim, Outpoint } from '../../../../machines/onchain/claim.ts';
import { txidOf } from '../../../../protocols/hex.ts';
import { maxOf, toSatFloor, type Sat } from '../../../../protocols/units.ts';
import { claimSignerOf, type ClaimSigner } from '../../../bitcoin/sweep/claim-signer.ts';
import type { Mined } from './blocks.ts';
import { chosen, type Commitment } from './commitment.ts';
import type { Action, Weight } from './moves.ts';
import type { Neighbour } from './neighbour.ts';
import { isJunk, type Payment } from './payments.ts';
import { restOf, spend, type Coin, type Spending } from './purse.ts';
import { Splices } from './splices.ts';
import { CHILD_WEIGHT } from './verdict/bounds.ts';
import type { Row } from './verdict/rows.ts';
import type { World } from './world.ts';

/** A peer waits this long for the victim to take back one of its own payments. */
const PATIENCE_BLOCKS = 80;
/** A move claims so many HTLC outputs at most, since each needs a UTXO for its fee. */
const MAX_CLAIMS = 4;

/** This commitment is confirmed. */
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
  cooperativeClose: Mined | undefined;
  /** Before the block of each of these heights, the mempool kept the victim's transactions out in a way that this row names. */
  readonly obstacles = new Map<number, Row>();
  /** Before the block of each of these heights, the mempool had a commitment with so many HTLC outputs. */
  readonly waitingOutputs = new Map<number, number>();
  /** To replace what the neighbour had in the mempool on the funding has cost so much at most. */
  rivalsFeeSat = 0n;
  readonly #world: World;
  readonly #sign: ClaimSigner;
  /** These UTXOs pay the fees of the neighbour's transactions, and some of those have replaced one of the victim. */
  #feeInputs: { readonly coin: Coin; readonly hasReplaced: boolean }[] = [];

  constructor(peer: Neighbour, world: World) {
    this.peer = peer;
    this.splices = new Splices(peer, world);
    this.#world = world;
    this.#sign = claimSignerOf(peer.signer);
  }

  get isClosed(): boolean {
    return (this.closing ?? this.cooperativeClose) !== undefined;
  }

  /** Tells whether a revoked commitment is confirmed, of which the neighbour can still take something. */
  get isCheating(): boolean {
    const { closing } = this;
    if (closing?.isRevoked !== true) return false;
    // Without the preimage, only the victim can spend an HTLC that it has offered. It need not if the fee is too high.
    const isLeftOver = (output: HtlcOutput): boolean =>
      closing.commitment.isOutgoing(output.htlc) &&
      this.#preimageOf(output.htlc) === undefined &&
      this.#world.victim.node.sweeper.isPostponed(closing.commitment.outpoint(output));
    return this.loot.length > 0 || !this.#unspentHtlcs().every(isLeftOver);
  }

  /** Tells whether a commitment is confirmed, and either side can take one of its HTLCs now. */
  get isBusy(): boolean {
    const { closing } = this;
    return this.#unspentHtlcs().some(({ htlc }) => closing && (closing.isRevoked || this.#isLive(closing, htlc)));
  }

  /** Tells whether the neighbour would take the HTLC of this payment that the victim offered. */
  wouldClaim({ hash }: Payment): boolean {
    return this.#preimageOf({ paymentHash: hash }) !== undefined;
  }

  /** Lists the unspent outputs that a revoked commitment and its HTLC transactions pay to the cheater after a delay. */
  get loot(): Loot[] {
    const { blocks, isVictims } = this.#world;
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

  /** A commitment that the mempool refuses is offered again with a CPFP transaction, which outbids any rival. */
  broadcast({ which, to, ...weight }: Omit<Action<'broadcast'>, 'kind' | 'peer'>): void {
    const { blocks, note } = this.#world;
    const { peer } = this;
    if (this.isClosed) return;
    const commitment = chosen(peer.ownCommitments(this.splices.funding), peer.isHonest ? 'latest' : which);
    const [transaction, anchor] = [commitment.signed(peer.keys), commitment.anchorClaim()];
    if (peer.isHonest) peer.leave();
    if (to === 'miner' || peer.isHonest) {
      if (!blocks.favourIfValid(transaction)) return;
    } else if (blocks.waiting(this.splices.funding)?.transaction.txid === transaction.getId()) return;
    else if (!blocks.offer(transaction) && !(anchor && this.#offer(anchor, weight, transaction))) return;
    note('broadcast');
    this.peer.trace(`gives its commitment ${commitment.number} to the ${peer.isHonest ? 'miner' : to}`);
  }

  claim({ to, ...weight }: Action<'claim'>): void {
    const { blocks, isVictims, note } = this.#world;
    for (const claim of this.#claims().slice(0, MAX_CLAIMS)) {
      const rival = blocks.waiting(claim.outpoint)?.transaction.txid;
      if (to === 'mempool' && rival !== undefined && !isVictims(rival)) continue;
      if (!(to === 'miner' ? blocks.favourIfValid(this.#spend(claim)) : this.#offer(claim, weight))) continue;
      note('claim');
      this.peer.trace(`gives its claim of ${claim.amountSat} sat to the ${to}`);
    }
  }

  /** Gives descendants to each transaction of the channel in the mempool of which the neighbour can spend an output. */
  pin({ count, ...weight }: Action<'pin'>): void {
    const { blocks, purse, isVictims, note } = this.#world;
    const first = blocks.waiting(this.splices.funding)?.transaction;
    const anchor = first && this.#commitmentOf(first.txid)?.anchorClaim();
    const child = anchor && blocks.waiting(anchor.outpoint)?.transaction.txid;
    const isFree = anchor !== undefined && (child === undefined || isVictims(child));
    const isLast = count === 1 || anchor?.witness.kind === 'shared_anchor';
    const size = isLast ? weight : { percent: weight.percent };
    let numAdded = Number(isFree && this.#offer(anchor, size, first?.transaction));
    for (const { outpoint } of anchor ? [anchor] : this.#claims().slice(0, MAX_CLAIMS)) {
      const own = blocks.waiting(outpoint)?.transaction;
      if (own && !isVictims(own.txid))
        numAdded += purse.descend(restOf(own.transaction), count - Number(Boolean(anchor)), weight);
    }
    const change = first && this.peer.splices.has(first.txid) && purse.outputOf(first.transaction);
    if (change) numAdded += purse.descend(change, count, weight);
    if (numAdded === 0) return;
    note('pin');
    this.peer.trace(`attaches ${numAdded} descendants`);
  }

  /** Evicts the neighbour's own transactions by spending their fee inputs otherwise (CVE-2023-40231). */
  cycle(): void {
    const { blocks, note } = this.#world;
    for (const { coin, hasReplaced } of this.#feeInputs.splice(0)) {
      const own = blocks.waiting(coin);
      if (own === undefined || !blocks.offer(spend({ coin, leastFeeSat: own.feeSat + 200n }))) continue;
      if (hasReplaced) this.obstacles.set(blocks.height + 1, 'cycled');
      note('cycle');
      this.peer.trace(`evicts its own ${own.transaction.txid} from the mempool`);
    }
  }

  /** Must be called after each block, before the victim sees it, and when a reorg has removed blocks. */
  followChain(): void {
    const { blocks, payments } = this.#world;
    payments.readOnions(this.peer);
    this.splices.follow();
    const mined = blocks.spender(this.splices.funding);
    if (mined !== undefined && mined === (this.closing?.mined ?? this.cooperativeClose)) return;
    const commitment = mined && this.#commitmentOf(mined.txid);
    this.closing = commitment && { commitment, mined, isRevoked: this.#isRevoked(commitment) };
    this.cooperativeClose = commitment ? undefined : mined;
    if (mined !== undefined) this.peer.leave();
    if (this.cooperativeClose !== undefined) this.#world.note('shutdown');
  }

  /** Must be called before each block, when the victim has done all that it wants to. */
  beforeBlock(): void {
    const { blocks } = this.#world;
    this.noteRivals();
    const txid = blocks.waiting(this.splices.funding)?.transaction.txid;
    const waiting = txid === undefined ? undefined : this.#commitmentOf(txid);
    if (waiting !== undefined) this.waitingOutputs.set(blocks.height + 1, waiting.built.htlcs.length);
    const obstacle = this.#obstacle();
    if (obstacle !== undefined) this.obstacles.set(blocks.height + 1, obstacle);
    if (this.closing?.isRevoked === true) this.#cheat(this.closing);
    else if (this.closing !== undefined) for (const claim of this.#claims(true)) blocks.favour(this.#spend(claim));
    else if (!this.isClosed && this.#needsChain()) {
      if (this.peer.isHonest) this.peer.leave();
      blocks.favourIfValid(this.#bestCommitment().signed(this.peer.keys));
    }
  }

  /** Must be called whenever the neighbour may have changed the mempool. */
  noteRivals(): void {
    const rival = this.#world.blocks.waiting(this.splices.funding);
    this.rivalsFeeSat = maxOf(this.rivalsFeeSat, rival?.feeSatBeside(this.#world.isVictims) ?? 0n);
  }

  /** losses.md, "Pinning" and "Splices". */
  #obstacle(): Row | undefined {
    const { blocks, victim, isVictims } = this.#world;
    const isVictimLight = victim.member.isLight === true;
    const txid = blocks.waiting(this.splices.funding)?.transaction.txid ?? '';
    if (this.peer.splices.has(txid)) return 'pinned splice';
    const commitment = txid === '' ? undefined : this.#commitmentOf(txid);
    const canBump = commitment?.built.outputs.some(({ kind }) => kind === 'remote_anchor' || kind === 'shared_anchor');
    if (commitment && this.#isRevoked(commitment) && (isVictimLight || !canBump)) return 'pinned revoked commitment';
    if (commitment && this.#isBehindFullCluster(commitment)) return 'full cluster';
    const rivals = isVictimLight ? this.#claims().map(({ outpoint }) => blocks.waiting(outpoint)) : [];
    return rivals.some((each) => each && !isVictims(each.transaction.txid)) ? 'unseen preimage' : undefined;
  }

  /** The victim must keep bidding with a child that it has, and must outbid the neighbour's commitment if that is cheap. */
  #isBehindFullCluster({ built, isVictims: isOwn }: Commitment): boolean {
    const { blocks, victim, isVictims } = this.#world;
    const [room, pin] = [blocks.roomBelow(built), blocks.waiting(this.splices.funding)];
    if (pin === undefined || room >= CHILD_WEIGHT) return false;
    // A cluster that is full by weight keeps the victim's child from gaining an input.
    if (pin.feeSatBeside(isVictims) < pin.feeSat) return room > 0;
    const stakesSat = built.htlcs.flatMap(({ htlc }) => (isJunk(htlc) ? [] : toSatFloor(htlc.amountMsat)));
    const isExpensive = [victim.node.wallet.reserve.availableSat(), ...stakesSat].some((sat) => sat < 4n * pin.feeSat);
    return isOwn || isExpensive || victim.member.isLight === true;
  }

  /** Tells whether an HTLC makes it worth the neighbour's while to have a commitment in the next block. */
  #needsChain(): boolean {
    const { blocks, payments, victimsEnd } = this.#world;
    const { peer } = this;
    // After a stall the two ends may disagree about which HTLCs are left.
    return [...peer.context.htlcs.rows(), ...(victimsEnd(peer)?.htlcs.rows() ?? [])].some(({ details }) => {
      const payment = payments.of(details);
      if (payment?.incoming?.peer === peer)
        return blocks.height >= details.cltvExpiry + (peer.isHonest ? GRACE_BLOCKS : -1);
      if (payment === undefined) return false;
      payments.outgoing(peer, details);
      const isClaiming = peer.isHonest && this.wouldClaim(payment);
      return (isClaiming && blocks.height >= details.cltvExpiry - 2) || this.#isLastMoment(payment);
    });
  }

  /** Until the victim has its revocation, a dishonest neighbour may still use the commitment before its latest. */
  #bestCommitment(): Commitment {
    const own = this.peer.ownCommitments(this.splices.funding);
    const valid = own.filter((each) => each === own.at(-1) || !(this.peer.isHonest || this.#isRevoked(each)));
    return valid.reduce((best, each) =>
      each.request.spec.toRemoteMsat <= best.request.spec.toRemoteMsat ? each : best,
    );
  }

  /** Lists the HTLC outputs that the neighbour can spend in the next block, or only those for which it waits no longer. */
  #claims(onlyDue = false): Claim[] {
    const { blocks, payments } = this.#world;
    const { commitment } = this.closing ?? {};
    return this.#unspentHtlcs().flatMap((output) => {
      const { htlc } = output;
      if (commitment === undefined) return [];
      if (!commitment.isOutgoing(htlc))
        return blocks.height >= htlc.cltvExpiry ? commitment.htlcClaim(output, undefined) : [];
      const [payment, preimage] = [payments.outgoing(this.peer, htlc), this.#preimageOf(htlc)];
      if (payment?.answer === undefined || preimage === undefined) return [];
      const { answer, after } = payment.answer;
      const isDue = blocks.height >= (answer === 'withhold' ? htlc.cltvExpiry : payment.height) + after;
      return !onlyDue || isDue || this.#isLastMoment(payment) ? commitment.htlcClaim(output, preimage) : [];
    });
  }

  /** Offers a spend of an output to the mempool, with a fee that lifts its parent and replaces any rival. */
  #offer(claim: Claim, weight: Weight, parent?: Transaction): boolean {
    const { blocks, purse, isVictims } = this.#world;
    const coin = purse.coin();
    const isPackage = parent !== undefined && !blocks.isWaiting(parent);
    const rival = blocks.waiting(isPackage ? this.splices.funding : claim.outpoint);
    const terms = purse.termsOf(weight, claim.version, isPackage || claim.version === 3 ? parent : undefined, rival);
    if (!coin || !blocks.offer(...(isPackage ? [parent] : []), this.#spend(claim, { coin, ...terms }))) return false;
    this.#feeInputs.push({ coin, hasReplaced: rival !== undefined && isVictims(rival.transaction.txid) });
    return true;
  }

  /** Spends one HTLC of a revoked commitment in each block, which breaks a penalty that takes several. */
  #cheat({ commitment }: Closing): void {
    const { blocks } = this.#world;
    for (const claim of this.#claims().slice(0, 1)) blocks.favour(this.#spend(claim));
    for (const { outpoint, amountSat, height } of this.loot) {
      if (blocks.height + 1 >= height) blocks.favour(this.#spend(commitment.delayedClaim(outpoint, amountSat)));
    }
  }

  /** Tells whether the preimage comes too late for the victim from now on, or is no secret any more. */
  #isLastMoment({ incoming, outgoing }: Payment): boolean {
    const lastHeight = incoming?.expiry ?? (outgoing?.expiry ?? 0) + PATIENCE_BLOCKS;
    const isSettled = incoming?.removal !== undefined && outgoing?.removal === undefined;
    return this.#world.blocks.height >= lastHeight || (!this.peer.isHonest && isSettled);
  }

  /** Returns the preimage of an HTLC that the victim offered, if this neighbour would use it. */
  #preimageOf(htlc: { readonly paymentHash: Uint8Array }): Uint8Array | undefined {
    const payment = this.#world.payments.of(htlc);
    return this.peer.isHonest && payment?.answer?.answer !== 'fulfill' ? undefined : payment?.preimage;
  }

  /** Tells whether a preimage can take an HTLC's output now. */
  #isLive({ commitment }: Closing, htlc: HtlcOutput['htlc']): boolean {
    const payment = this.#world.payments.of(htlc);
    if (commitment.isOutgoing(htlc)) return payment?.answer?.answer === 'fulfill';
    return payment?.kind === 'receive' || payment?.kind === 'circle' || payment?.outgoing?.removal === 'fulfilled';
  }

  /** The neighbour leaves its junk alone, since nobody can take that from it. */
  #unspentHtlcs(): HtlcOutput[] {
    const { blocks } = this.#world;
    const { commitment } = this.closing ?? {};
    const outputs = commitment?.built.htlcs.filter(({ htlc }) => !isJunk(htlc)) ?? [];
    return outputs.filter((each) => commitment && blocks.spender(commitment.outpoint(each)) === undefined);
  }

  #isRevoked({ isVictims, number }: Commitment): boolean {
    return !isVictims && number < (this.#world.victimsEnd(this.peer)?.data.remoteRevocations ?? 0);
  }

  #commitmentOf(txid: string): Commitment | undefined {
    if (this.peer.splices.has(txid)) return undefined;
    const wanted = txidOf(txid);
    return this.peer.commitments.findLast(({ built }) => equals(built.txid, wanted));
  }

  #spend(claim: Claim, terms: Omit<Spending, 'claim'> = {}): Transaction {
    const sign = (sighash: Uint8Array): Uint8Array => this.#sign(this.peer.context.data.channelIndex, claim, sighash);
    return spend({ claim: { claim, sign }, ...terms });
  }
}
