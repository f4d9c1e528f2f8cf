/** Reads off the chain and the balances with its neighbours what a node owns, and what became of each HTLC. */
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { feeOf, onFirstFunding } from '../../../../../machines/channel/splice/funding-views.ts';
import type { CommitmentOutput } from '../../../../../machines/commitment/commitment-transaction.ts';
import type { Outpoint } from '../../../../../machines/onchain/claim.ts';
import { isP2tr } from '../../../../../protocols/crypto/taproot.ts';
import { displayTxid, hexOf, txidOf } from '../../../../../protocols/hex.ts';
import { sumOf, toSatFloor, type Msat, type Sat } from '../../../../../protocols/units.ts';
import { isOfFunding } from '../../simulated/conduct.ts';
import { keyOf, type Mined } from '../blocks.ts';
import type { Neighbour } from '../neighbour.ts';
import { DUST_LIMIT_MSAT, type Owner } from '../owners/owner.ts';
import { isJunk, type Leg, type Payment } from '../payments.ts';
import type { MinedSplice } from '../splices.ts';
import type { Closing, Tactics } from '../tactics.ts';
import type { World } from '../world.ts';

/** An HTLC's amount went to one of these. In a revoked commitment no single HTLC counts, since all is the victim's. */
export type Fate = 'victim' | 'peer' | 'miner' | 'revoked';

/** The victim may spend this output of a commitment or an HTLC transaction, now or under some condition. */
export interface Stake {
  readonly outpoint: Outpoint;
  readonly amountSat: Sat;
  readonly kind: CommitmentOutput['kind'] | 'second_stage';
  readonly closing: Closing;
}

export interface DualFunding {
  readonly mined: Mined;
  readonly feeSat: Sat;
  /** The transaction weighs this much without the peer's coins. */
  readonly weight: number;
}

const P2WPKH_BYTES = 22;
const hasWalletForm = (script: Uint8Array): boolean => script.length === P2WPKH_BYTES || isP2tr(script);
/** A UTXO adds at least this weight to a transaction. */
const minWeightOf = ({ script }: { readonly script: Uint8Array }): number => (isP2tr(script) ? 230 : 268);

export class Holdings {
  /** The outputs of the ended channels, by their keys. */
  readonly stakes = new Map<string, Stake>();
  readonly #owner: Owner;
  readonly #world: World;
  readonly #tactics: readonly Tactics[];
  #received: readonly (Outpoint & { readonly amountSat: Sat; readonly height: number })[] | undefined;

  constructor(owner: Owner, world: World) {
    this.#owner = owner;
    this.#world = world;
    this.#tactics = owner === world.victim ? world.tactics : [];
    for (const stake of this.closings.flatMap((closing) => this.#stakesOf(closing)))
      this.stakes.set(keyOf(stake.outpoint), stake);
  }

  get closings(): Closing[] {
    return this.#tactics.flatMap(({ closing }) => closing ?? []);
  }

  /** Returns the victim's end of a neighbour's channel, also if that is over. */
  rowOf({ nodeId }: Neighbour): ChannelData | undefined {
    return this.#owner.snapshots.find(({ data }) => hexOf(data.remoteNodeId) === nodeId)?.data;
  }

  /** Returns the transaction that opened a channel, if a block of this life holds it. */
  fundingOf(data: ChannelData): Mined | undefined {
    const { funding } = onFirstFunding(data);
    return funding && this.#world.blocks.find(displayTxid(funding.txid));
  }

  /** Returns the transaction in a block that the node takes for the end of a channel. */
  closingOf({ fundingSpend }: ChannelData): Mined | undefined {
    return fundingSpend && this.#world.blocks.find(Transaction.fromBuffer(fundingSpend.transaction).getId());
  }

  /** Returns what each cooperative close with a neighbour has cost the victim. */
  get cooperativeCloses(): { readonly mined: Mined; readonly costSat: Sat; readonly isOpener: boolean }[] {
    return this.#tactics.flatMap(({ peer, cooperativeClose: mined }) => {
      const { toRemoteMsat, isOpener } = peer.context.data;
      const paid = mined?.transaction.outs.filter(
        ({ script }) => this.#owner.node.wallet.owns(script) || this.#owner.isCold(script),
      );
      return mined && paid
        ? { mined, costSat: toSatFloor(toRemoteMsat) - sumOf(paid.map(({ value }) => value)), isOpener: !isOpener }
        : [];
    });
  }

  get splices(): MinedSplice[] {
    return this.#tactics.flatMap(({ splices }) => splices.mined);
  }

  /** The node's transactions in blocks, without those that spend a funding, and those of others that it has passed on. */
  get own(): Mined[] {
    const { wallet } = this.#owner.node;
    const outputs = this.#owner.snapshots.flatMap(({ data }) => data.outputs);
    const toRemotes = new Set(
      outputs.flatMap(({ kind, outpoint }) => (kind === 'to_remote' && outpoint ? keyOf(outpoint) : [])),
    );
    return this.#world.blocks.mined.filter(({ txid, transaction, spends }) => {
      if (!this.#owner.self.broadcasts.has(txid) || transaction.ins.some(({ witness }) => isOfFunding(witness)))
        return false;
      // The `to_remote` of a zero-fee commitment has the form of a coin.
      const isCoin = ({ script }: { script: Uint8Array }, place: number): boolean =>
        hasWalletForm(script) && !toRemotes.has(spends[place] ?? '');
      return this.#world.mesh.chain
        .spentBy(transaction)
        .filter(isCoin)
        .every(({ script }) => wallet.owns(script));
    });
  }

  /** Lists the confirmed funding transactions with inputs of both sides, and the node's share of each fee. */
  get dualFundings(): DualFunding[] {
    const isOwn = ({ script }: { script: Uint8Array }): boolean => this.#owner.node.wallet.owns(script);
    return this.#owner.snapshots.flatMap(({ data }) => {
      const mined = data.dualFunding && this.fundingOf(data);
      if (data.dualFunding === undefined || mined === undefined) return [];
      const [spent, change] = [this.#world.mesh.chain.spentBy(mined.transaction), mined.transaction.outs.filter(isOwn)];
      const coins = spent.filter(isOwn);
      if (coins.length === 0 || coins.length === spent.length) return [];
      const paidSat = sumOf(coins.map(({ value }) => value)) - sumOf(change.map(({ value }) => value));
      const othersWeight = spent.reduce((sum, each) => sum + (isOwn(each) ? 0 : minWeightOf(each)), 0);
      return { mined, feeSat: paidSat - data.dualFunding.localContributionSat, weight: mined.weight - othersWeight };
    });
  }

  feeSat({ transaction }: Mined): Sat {
    return this.#world.mesh.chain.feeSat(transaction);
  }

  /** The victim pays what the neighbour does not. */
  spliceFeeSat({ splice, mined }: MinedSplice): Sat {
    return this.feeSat(mined) - feeOf(splice.contribution);
  }

  /** Blocks have paid this to the owner's outside address and to cold storage. */
  get withdrawnSat(): Sat {
    const owner = this.#owner;
    const outputs = this.#world.blocks.mined.flatMap(({ transaction }) => transaction.outs);
    return sumOf(
      outputs.flatMap(({ script, value }) => (owner.isWithdrawal(script) || owner.isCold(script) ? value : [])),
    );
  }

  /** The chain has these unspent outputs for the wallet. */
  get coins(): (Outpoint & { readonly amountSat: Sat })[] {
    return this.coinsAt(this.#world.blocks.height);
  }

  coinsAt(last: number): (Outpoint & { readonly amountSat: Sat })[] {
    const { wallet } = this.#owner.self.node;
    this.#received ??= this.#world.blocks.mined.flatMap(({ transaction, txid, height }) =>
      transaction.outs.flatMap(({ script, value: amountSat }, outputIndex) =>
        hasWalletForm(script) && wallet.owns(script) ? { txid: txidOf(txid), outputIndex, amountSat, height } : [],
      ),
    );
    return this.#received.filter(
      (coin) => coin.height <= last && (this.#world.blocks.spender(coin)?.height ?? Infinity) > last,
    );
  }

  get walletSat(): Sat {
    return sumOf(this.coins.map(({ amountSat }) => amountSat));
  }

  /** The victim's balances in the channels without a confirmed close, on their confirmed funding outputs. */
  get balancesSat(): Sat {
    const open = this.#tactics.filter(({ isClosed }) => !isClosed);
    const channels = open.flatMap(({ peer }) => this.#owner.self.node.channels.ofPeer(peer.nodeId));
    // An HTLC leaves the balance only when both commitments have dropped it.
    const fulfilled = channels
      .flatMap(({ htlcs }) => [...htlcs.rows()])
      .flatMap(({ details, removal }) => (removal?.kind === 'fulfilled' ? details : []));
    const paid = fulfilled.filter(({ direction }) => direction === 'offered');
    // No node closes a channel for fulfilled dust, so a peer can leave that pending.
    const dust = fulfilled.filter(
      ({ direction, amountMsat }) => direction === 'received' && amountMsat < DUST_LIMIT_MSAT,
    );
    const unsplicedMsat = sumOf(channels.map(({ data }) => onFirstFunding(data).toLocalMsat));
    const splicedSat = sumOf(
      open.flatMap(({ splices }) => splices.mined).map(({ splice }) => splice.remoteContributionSat),
    );
    const totalMsat = (htlcs: typeof paid): Msat => sumOf(htlcs.map(({ amountMsat }) => amountMsat));
    return toSatFloor(unsplicedMsat - totalMsat(paid) + totalMsat(dust)) + splicedSat;
  }

  /** Lists the unspent outputs that are the victim's. When a life is over, the neighbours have taken what they can. */
  get unswept(): Stake[] {
    return [...this.stakes.values()].filter(
      ({ outpoint, kind }) => kind !== 'shared_anchor' && this.#world.blocks.spender(outpoint) === undefined,
    );
  }

  fateOf(payment: Payment, leg: Leg): Fate {
    const closing = this.#tactics.find(({ peer }) => peer === leg.peer)?.closing;
    const isIncoming = leg === payment.incoming;
    const offChain = (leg.removal === 'fulfilled') === isIncoming ? 'victim' : 'peer';
    if (closing === undefined) return offChain;
    if (closing.isRevoked) return 'revoked';
    const { commitment } = closing;
    const { htlcs, trimmedHtlcs } = commitment.built;
    if (trimmedHtlcs.some(({ paymentHash }) => equals(paymentHash, payment.hash))) return 'miner';
    const output = htlcs.find(({ htlc }) => equals(htlc.paymentHash, payment.hash));
    if (output === undefined) return offChain;
    const spender = this.#world.blocks.spender(commitment.outpoint(output));
    if (spender === undefined) return isIncoming ? 'peer' : 'victim';
    return this.#owner.self.broadcasts.has(spender.txid) ? 'victim' : 'peer';
  }

  #stakesOf(closing: Closing): Stake[] {
    const { commitment, isRevoked } = closing;
    const [balance, anchor] = commitment.isVictims ? ['to_local', 'local_anchor'] : ['to_remote', 'remote_anchor'];
    const junk = new Set(commitment.built.htlcs.flatMap(({ htlc, index }) => (isJunk(htlc) ? index : [])));
    return commitment.built.outputs.flatMap(({ kind, index, amountSat }): Stake[] => {
      if (junk.has(index) && !isRevoked) return [];
      const stake = { outpoint: commitment.outpoint({ index }), amountSat, kind, closing };
      if (kind !== 'htlc')
        return [balance, anchor, 'shared_anchor'].includes(kind) || (isRevoked && kind === 'to_local') ? [stake] : [];
      const spender = this.#world.blocks.spender(stake.outpoint);
      const isByOwner = spender !== undefined && this.#owner.self.broadcasts.has(spender.txid) === commitment.isVictims;
      if (!isByOwner || !(commitment.isVictims || isRevoked)) return [stake];
      // BOLT 3, "HTLC-Timeout and HTLC-Success Transactions": the output has the index of the input.
      const outpoint = { txid: txidOf(spender.txid), outputIndex: spender.spends.indexOf(keyOf(stake.outpoint)) };
      return [stake, { outpoint, amountSat, kind: 'second_stage', closing }];
    });
  }
}
