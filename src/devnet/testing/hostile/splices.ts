/** Plays a neighbour's part in the splices of its channel, and knows which funding the chain has. */
import { Transaction } from 'bitcoinjs-lib';
import { negotiated } from '../../../../machines/channel/context.ts';
import { splicesOf } from '../../../../machines/channel/splice/funding-views.ts';
import { withdrawableSat } from '../../../../machines/channel/splice/rules.ts';
import type { Splice, SpliceRequest } from '../../../../machines/channel/splice/splice-data.ts';
import { fundingOutput } from '../../../../machines/commitment/funding.ts';
import { anchorScript, p2wpkh, p2wsh } from '../../../../machines/commitment/scripts.ts';
import { totalSat, type Output } from '../../../../machines/interactive/construction.ts';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { minOf, type Sat } from '../../../../protocols/units.ts';
import { feeFor } from '../../../bitcoin/wallet/coin-selection.ts';
import { minFeerateAfter, replacementOf, weightOf } from '../../../lightning/channels/splicing/splice-plans.ts';
import type { Mined } from './blocks.ts';
import type { Action } from './moves.ts';
import type { Neighbour } from './neighbour.ts';
import { PURSE_OUTPUT, restOf, spend, type ShownCoin } from './purse.ts';
import type { World } from './world.ts';

/** A neighbour brings a confirmed or an unconfirmed UTXO into a splice, an output that does not exist, or one of the victim. */
type Input = Action<'join'>['input'];

/** This splice is confirmed. It is described from the neighbour's side. */
export interface MinedSplice {
  readonly splice: Splice;
  readonly mined: Mined;
}

/** No peer refuses an output of this amount as dust. */
const LEAST_OUTPUT_SAT = 1_000n;
const MADE_UP_SAT = 50_000_000n;
const DOUBLE_SPEND_FEE_SAT = 1_000n;
/** The parent of an unconfirmed coin has so many outputs that only make it large. */
const PARENT_BALLAST = 200;
const PATH = { chain: 0, index: 0 } as const;

export class Splices {
  /** The victim's owner has agreed to this fee at most, by the previews of its splices. */
  agreedFeeSat = 0n;
  readonly #peer: Neighbour;
  readonly #world: World;
  /** The neighbour has all signatures for these, the oldest first. */
  readonly #signed = new Map<string, Transaction>();
  /** A reorg has removed these splices after the victim had locked them. */
  readonly #unlocked = new Set<string>();
  #previousTransactions: readonly Uint8Array[] = [];

  constructor(peer: Neighbour, world: World) {
    this.#peer = peer;
    this.#world = world;
    peer.onSigned = (transaction, isWithheld) => {
      this.#signed.set(transaction.getId(), transaction);
      this.#peer.trace(`has all signatures for the splice ${transaction.getId()}`);
      const splice = peer.splices.get(transaction.getId());
      const isFirst = peer.context.data.splices?.length === 1;
      if (splice?.isInitiator === true) world.note(isFirst ? 'peerSplice' : 'peerBumpSplice');
      else world.note(isFirst ? 'splice' : 'bumpSplice');
      if (!isWithheld) world.blocks.offer(transaction);
    };
  }

  /** The output that holds the channel's money in the chain, or will in the next block. */
  get funding(): Outpoint {
    const { blocks } = this.#world;
    for (let funding = this.#peer.firstFunding; ;) {
      const spender = blocks.spender(funding) ?? blocks.favouredSpender(funding);
      const splice = spender && this.#peer.splices.get(spender.txid);
      if (splice === undefined) return funding;
      funding = splice.funding;
    }
  }

  /** Tells whether the victim has signed a splice that the neighbour has begun. */
  get hasOwnSigned(): boolean {
    return [...this.#signed.keys()].some((txid) => this.#peer.splices.get(txid)?.isInitiator);
  }

  get mined(): MinedSplice[] {
    return [...this.#peer.splices].flatMap(([txid, splice]) => {
      const mined = this.#world.blocks.find(txid);
      return mined === undefined ? [] : [{ splice, mined }];
    });
  }

  /** Lists the splices that the victim has locked, and that have not come back since a reorg. */
  get lost(): Splice[] {
    const txids = [...this.#unlocked].filter((txid) => this.#world.blocks.find(txid) === undefined);
    return txids.flatMap((txid) => this.#peer.splices.get(txid) ?? []);
  }

  /** Must be called after each block, and after a reorg has removed blocks. */
  follow(): void {
    const { blocks, victimsEnd } = this.#world;
    const row = victimsEnd(this.#peer)?.data;
    if (row?.funding !== undefined && row.formerFundings !== undefined && row.unlockedSplice === undefined) {
      const txid = displayTxid(row.funding.txid);
      if (blocks.find(txid) === undefined) this.#unlocked.add(txid);
    }
    const { data } = this.#peer.context;
    const opened = !data.localReady && blocks.find(displayTxid(this.#peer.firstFunding.txid));
    if (opened) {
      const script = fundingOutput(data.local.fundingPubkey, negotiated(data).remote.fundingPubkey).scriptPubkey;
      const place = { blockHeight: opened.height, transactionIndex: 1, depth: blocks.height - opened.height + 1 };
      this.#peer.tell({ type: 'fundingDepth', ...place, amountSat: data.fundingSatoshis, script });
    }
    for (const { funding, confirmation } of splicesOf(this.#peer.context.data)) {
      const blockHeight = blocks.find(displayTxid(funding.txid))?.height ?? 0;
      const depth = blockHeight === 0 ? 0 : blocks.height - blockHeight + 1;
      if (depth !== (confirmation?.depth ?? 0))
        this.#peer.tell({ type: 'spliceDepth', txid: funding.txid, depth, blockHeight, transactionIndex: 1 });
    }
  }

  begin(move: Action<'peerSplice'>, feeratePerKw: number): void {
    const peer = this.#peer;
    const { input = 'coin', decoy, payouts = 0, lockBlocks }: Partial<typeof move> = peer.isHonest ? {} : move;
    const sat = move.isOut ? -move.sat : move.sat;
    if (!peer.isUsable || peer.context.data.splices !== undefined) return;
    const script = p2wsh(anchorScript(negotiated(peer.context.data).remote.fundingPubkey));
    const others = Array.from({ length: payouts }, () => ({ script: PURSE_OUTPUT, amountSat: LEAST_OUTPUT_SAT }));
    const decoys = decoy ? [{ script, amountSat: LEAST_OUTPUT_SAT }] : [];
    const request =
      sat > 0
        ? this.#bringing(input, BigInt(sat), [...decoys, ...others], feeratePerKw)
        : this.#taking(BigInt(-sat), decoy ? script : PURSE_OUTPUT, others, feeratePerKw);
    if (request === undefined) return;
    this.#previousTransactions = request.previousTransactions;
    const locktime = lockBlocks === undefined ? 0 : this.#world.blocks.height + lockBlocks;
    peer.tell({ type: 'splice', ...request, locktime });
  }

  replace(wantedPerKw: number): void {
    const pending = this.#peer.context.data.splices?.at(-1);
    if (!this.#peer.isUsable || pending?.isInitiator !== true) return;
    const feeratePerKw = Math.max(wantedPerKw, minFeerateAfter(pending));
    const contribution = replacementOf(pending.contribution, feeratePerKw, LEAST_OUTPUT_SAT);
    this.#peer.tell({
      type: 'splice',
      contribution,
      previousTransactions: this.#previousTransactions,
      feeratePerKw,
      locktime: 0,
    });
  }

  /** The neighbour adds an input and its change to each splice of the victim. The victim must abort each of those. */
  join(input: Input): void {
    this.#peer.joins = (feeratePerKw) => this.#bringing(input, 0n, [], feeratePerKw);
  }

  /** Gives an attempt that can still confirm to a miner or to the mempool. */
  release({ attempt, to }: Action<'release'>): void {
    const { blocks } = this.#world;
    const transaction = [...this.#signed.values()]
      .filter((each) => blocks.isMinable(each))
      .at(attempt === 'first' ? 0 : -1);
    if (transaction === undefined) return;
    if (to === 'miner') blocks.favour(transaction);
    else blocks.offer(transaction);
    this.#world.note('release');
    this.#peer.trace(`gives the splice ${transaction.getId()} to the ${to}`);
  }

  /** Has a miner spend the neighbour's coin of the last attempt otherwise. */
  doubleSpend(): void {
    const [coin] = [...this.#peer.splices.values()].at(-1)?.contribution.inputs ?? [];
    const transaction = coin && spend({ coin, leastFeeSat: DOUBLE_SPEND_FEE_SAT });
    if (transaction === undefined || !this.#world.blocks.favourIfValid(transaction)) return;
    this.#world.note('doubleSpend');
    this.#peer.trace('double-spends its input of the splice');
  }

  #bringing(input: Input, wantedSat: Sat, others: readonly Output[], feeratePerKw: number): SpliceRequest | undefined {
    const coin = this.#coinFor(input);
    if (coin === undefined) return undefined;
    const { madeBy, ...spent } = coin;
    // The chart signs for this script, and `Neighbour` then puts the purse's witness in its place.
    const inputs = [{ ...spent, script: p2wpkh(this.#peer.signer.onchain.publicKey(PATH)), path: PATH }];
    const amountSat = minOf(wantedSat, coin.amountSat / 2n);
    const feeSat = feeFor(
      weightOf({ inputs, outputs: [...others, { script: PURSE_OUTPUT, amountSat }] }),
      feeratePerKw,
    );
    const changeSat = coin.amountSat - amountSat - feeSat - LEAST_OUTPUT_SAT * BigInt(others.length);
    if (changeSat < LEAST_OUTPUT_SAT) return undefined;
    const contribution = { amountSat, inputs, outputs: [{ script: PURSE_OUTPUT, amountSat: changeSat }, ...others] };
    return { contribution, previousTransactions: [madeBy.toBuffer()], feeratePerKw, locktime: 0 };
  }

  #taking(
    wantedSat: Sat,
    script: Uint8Array,
    others: readonly Output[],
    feeratePerKw: number,
  ): SpliceRequest | undefined {
    const feeSat = feeFor(weightOf({ inputs: [], outputs: [{ script, amountSat: 0n }, ...others] }), feeratePerKw);
    const mostSat = withdrawableSat(this.#peer.context) - feeSat - totalSat(others);
    if (mostSat < LEAST_OUTPUT_SAT) return undefined;
    const outputs = [{ script, amountSat: minOf(wantedSat, mostSat) }, ...others];
    const contribution = { amountSat: -totalSat(outputs) - feeSat, inputs: [], outputs };
    return { contribution, previousTransactions: [], feeratePerKw, locktime: 0 };
  }

  /** Returns the victim's largest UTXO, which anybody can read off the chain. */
  #victimsCoin(): ShownCoin | undefined {
    const { victim, blocks } = this.#world;
    const coins = victim.self.isUp ? victim.node.wallet.listUnspent() : [];
    const [largest] = coins.toSorted((a, b) => Number(b.amountSat - a.amountSat));
    const madeBy = largest && blocks.find(largest.txid)?.transaction;
    return madeBy && { txid: madeBy.getHash(), outputIndex: largest.outputIndex, amountSat: largest.amountSat, madeBy };
  }

  #coinFor(input: Input): ShownCoin | undefined {
    const { purse, blocks, market } = this.#world;
    if (input === 'madeUp') return madeUpCoin();
    const coin = input === 'victims' ? this.#victimsCoin() : purse.coin();
    if (input !== 'unconfirmed' || coin === undefined) return coin;
    const madeBy = spend({ coin, ballast: PARENT_BALLAST, feeratePerKw: market.lowestPerKw });
    return blocks.offer(madeBy) ? { madeBy, ...restOf(madeBy) } : undefined;
  }
}

function madeUpCoin(): ShownCoin {
  const madeBy = new Transaction();
  madeBy.addInput(new Uint8Array(32).fill(9), 0);
  madeBy.addOutput(PURSE_OUTPUT, MADE_UP_SAT);
  return { txid: madeBy.getHash(), outputIndex: 0, amountSat: MADE_UP_SAT, madeBy };
}
