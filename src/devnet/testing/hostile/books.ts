/** Reads off the chain and the channels' balances what the victim owns, and what became of each HTLC. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { feeOf, onFirstFunding } from '../../../../machines/channel/splice/fundings.ts';
import type { CommitmentOutput } from '../../../../machines/commitment/commitment-transaction.ts';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { txidOf } from '../../../../protocols/hex.ts';
import { sumOf, toSatFloor, type Sat } from '../../../../protocols/units.ts';
import type { MeshChain } from '../simulated/chain.ts';
import type { MeshNode } from '../simulated/node.ts';
import { ELSEWHERE } from '../simulated/splices.ts';
import { keyOf, type Blocks, type Mined } from './blocks.ts';
import type { Neighbour } from './neighbour.ts';
import type { Leg, Payment } from './payments.ts';
import type { MinedSplice } from './splices.ts';
import type { Closing, Tactics } from './tactics.ts';

/** An HTLC's amount went to one of these. In a revoked commitment no single HTLC counts, since all is the victim's. */
export type Fate = 'victim' | 'peer' | 'miner' | 'revoked';

/** The victim may spend this output of a commitment or an HTLC transaction, now or under some condition. */
export interface Stake {
  readonly outpoint: Outpoint;
  readonly amountSat: Sat;
  readonly kind: CommitmentOutput['kind'] | 'second_stage';
  readonly closing: Closing;
}

export class Books {
  /** The outputs of the ended channels, by their keys. */
  readonly stakes = new Map<string, Stake>();
  readonly #victim: MeshNode;
  readonly #chain: MeshChain;
  readonly #blocks: Blocks;
  readonly #tactics: readonly Tactics[];

  constructor(victim: MeshNode, chain: MeshChain, blocks: Blocks, tactics: readonly Tactics[]) {
    this.#victim = victim;
    this.#chain = chain;
    this.#blocks = blocks;
    this.#tactics = tactics;
    for (const stake of this.closings.flatMap((closing) => this.#stakesOf(closing)))
      this.stakes.set(keyOf(stake.outpoint), stake);
  }

  get closings(): Closing[] {
    return this.#tactics.flatMap(({ closing }) => closing ?? []);
  }

  closingOf(peer: Neighbour): Closing | undefined {
    return this.#tactics.find((each) => each.peer === peer)?.closing;
  }

  get splices(): MinedSplice[] {
    return this.#tactics.flatMap(({ splices }) => splices.mined);
  }

  /** The victim's transactions in blocks, without commitments and splices. */
  get own(): Mined[] {
    const shared = new Set([...this.closings, ...this.splices].map(({ mined }) => mined.txid));
    return this.#blocks.mined.filter(({ txid }) => this.#victim.broadcasts.has(txid) && !shared.has(txid));
  }

  feeSat({ transaction }: Mined): Sat {
    return this.#chain.feeSat(transaction);
  }

  /** The victim pays what the neighbour does not. */
  spliceFeeSat({ splice, mined }: MinedSplice): Sat {
    return this.feeSat(mined) - feeOf(splice.contribution);
  }

  get withdrawnSat(): Sat {
    return sumOf(
      [...this.own, ...this.splices.map(({ mined }) => mined)].map(({ transaction }) => withdrawnBy(transaction)),
    );
  }

  get walletSat(): Sat {
    const { wallet } = this.#victim.node;
    const coins = this.#blocks.mined.flatMap(({ transaction, txid }) =>
      transaction.outs.filter(
        ({ script }, outputIndex) =>
          script.length === 22 && wallet.owns(script) && !this.#blocks.spender({ txid: txidOf(txid), outputIndex }),
      ),
    );
    return sumOf(coins.map(({ value }) => value));
  }

  /** The victim's balances in the channels that no block has ended, on the fundings that the chain has. */
  get balancesSat(): Sat {
    const open = this.#tactics.filter(({ closing }) => closing === undefined);
    const channels = open.flatMap(({ peer }) => this.#victim.node.channels.ofPeer(peer.nodeId));
    // An HTLC leaves the balance only when both commitments have dropped it.
    const paid = channels
      .flatMap(({ htlcs }) => [...htlcs.rows()])
      .filter(({ details, removal }) => details.direction === 'offered' && removal?.kind === 'fulfilled');
    const unsplicedMsat = sumOf(channels.map(({ data }) => onFirstFunding(data).toLocalMsat));
    const splicedSat = sumOf(
      open.flatMap(({ splices }) => splices.mined).map(({ splice }) => splice.remoteContributionSat),
    );
    return toSatFloor(unsplicedMsat - sumOf(paid.map(({ details }) => details.amountMsat))) + splicedSat;
  }

  /** Lists the unspent outputs that are the victim's. When a life is over, the neighbours have taken what they can. */
  get unswept(): Stake[] {
    return [...this.stakes.values()].filter(({ outpoint }) => this.#blocks.spender(outpoint) === undefined);
  }

  fateOf(payment: Payment, leg: Leg): Fate {
    const closing = this.closingOf(leg.peer);
    const isIncoming = leg === payment.incoming;
    const offChain = (leg.removal === 'fulfilled') === isIncoming ? 'victim' : 'peer';
    if (closing === undefined) return offChain;
    if (closing.isRevoked) return 'revoked';
    const { commitment } = closing;
    const { htlcs, trimmedHtlcs } = commitment.built;
    if (trimmedHtlcs.some(({ paymentHash }) => equals(paymentHash, payment.hash))) return 'miner';
    const output = htlcs.find(({ htlc }) => equals(htlc.paymentHash, payment.hash));
    if (output === undefined) return offChain;
    const spender = this.#blocks.spender(commitment.outpoint(output));
    if (spender === undefined) return isIncoming ? 'peer' : 'victim';
    return this.#victim.broadcasts.has(spender.txid) ? 'victim' : 'peer';
  }

  #stakesOf(closing: Closing): Stake[] {
    const { commitment, isRevoked } = closing;
    const [balance, anchor] = commitment.isVictims ? ['to_local', 'local_anchor'] : ['to_remote', 'remote_anchor'];
    return commitment.built.outputs.flatMap(({ kind, index, amountSat }): Stake[] => {
      const stake = { outpoint: commitment.outpoint({ index }), amountSat, kind, closing };
      if (kind !== 'htlc')
        return kind === balance || kind === anchor || (isRevoked && kind === 'to_local') ? [stake] : [];
      const spender = this.#blocks.spender(stake.outpoint);
      const isByOwner = spender !== undefined && this.#victim.broadcasts.has(spender.txid) === commitment.isVictims;
      if (!isByOwner || !(commitment.isVictims || isRevoked)) return [stake];
      // BOLT 3, "HTLC-Timeout and HTLC-Success Transactions": the output has the index of the input.
      const outpoint = { txid: txidOf(spender.txid), outputIndex: spender.spends.indexOf(keyOf(stake.outpoint)) };
      return [stake, { outpoint, amountSat, kind: 'second_stage', closing }];
    });
  }
}

export const withdrawnBy = ({ outs }: Transaction): Sat =>
  sumOf(outs.filter(({ script }) => equals(script, ELSEWHERE)).map(({ value }) => value));
