/** Claims, commitments and sweeps with round figures, for tests of one part of the sweeper. */
import type { Transaction } from 'bitcoinjs-lib';
import type { CommitmentBump } from '../../../machines/onchain/claim.ts';
import type { Rejection } from '../../../src/bitcoin/sweep/broadcaster.ts';
import type { FeeEstimates } from '../../../src/bitcoin/sweep/fee-policy.ts';
import { type Round, roundOf } from '../../../src/bitcoin/sweep/round.ts';
import { type ChannelClaim, outpointKey, type Sweep } from '../../../src/bitcoin/sweep/sweep.ts';
import { bytes, fake, outpoint, p2wshOf, transactionOf } from '../chain/fakes.ts';

export const estimatesOf = (rate: number): FeeEstimates => ({ 2: rate, 6: rate, 12: rate, 36: rate, 144: rate });
export const keyOf = (id: number): string => outpointKey(outpoint(id));

/** Returns the deadline that leaves so many blocks at height 100. */
export const leaving = (blocks: number): number => 101 + blocks;

/** Returns the claim of `outpoint(id)`: our balance of 100,000 sat, unless told otherwise. */
export const claimOf = (id: number, members: object = {}, channelIndex = 1): ChannelClaim =>
  fake({
    channelIndex,
    claim: {
      outpoint: outpoint(id),
      amountSat: 100_000n,
      witnessScript: bytes(1, 37),
      sequence: 1,
      lockTime: 0,
      witness: { kind: 'to_remote' },
      isContested: false,
      ...members,
    },
  });

/** Returns the claim of an HTLC transaction, whose fee the wallet pays. */
export const htlcClaimOf = (id: number, amountSat: bigint, deadline?: number, channelIndex = id): ChannelClaim =>
  claimOf(
    id,
    { amountSat, deadline, witness: { kind: 'htlc_transaction' }, pairedOutput: { script: p2wshOf(id), amountSat } },
    channelIndex,
  );

/** Returns a transaction of exactly this weight, which must be a multiple of 4. */
export const weighing = (weight: number, id: number, version = 2): Transaction =>
  Object.assign(transactionOf([outpoint(200, id)], [bytes(0, weight / 4 - (weight > 1_248 ? 62 : 60))], 0n), {
    version,
  });

/**
 * Returns our commitment of weight 1,000 that pays 300 sat, with `outpoint(id)` as its anchor. A CPFP transaction with one
 * UTXO weighs 604.
 */
export function commitmentOf(id: number, members: object = {}): CommitmentBump {
  const { commitment = weighing(1_000, id) } = members as { commitment?: Transaction };
  const anchor = { amountSat: 330n, witness: { kind: 'shared_anchor' }, witnessScript: new Uint8Array() };
  return fake({
    commitment,
    ownTxid: commitment.getId(),
    isInMempool: false,
    feeSat: 300n,
    anchor: claimOf(id, anchor).claim,
    ownSat: 500_000n,
    valueAtStakeSat: 0n,
    numHtlcTransactions: 0,
    ...members,
  });
}

/** Returns a sweep of the claims with these ids, whose fee the UTXOs with those ids pay. */
export function sweepOf(claims: readonly number[], utxos: readonly number[] = [], members: object = {}): Sweep {
  const transaction = transactionOf([...claims, ...utxos].map((id) => outpoint(id)));
  const claimed = claims.map((id) => ({ key: keyOf(id), channelIndex: 1 }));
  return fake({
    txid: transaction.getId(),
    transaction,
    claimed,
    feeSat: 1_000n,
    feeratePerKw: 1_000,
    firstHeight: 100,
    madeHeight: 100,
    ...members,
  });
}

export const roundWith = (
  claims: readonly ChannelClaim[],
  bumps: readonly CommitmentBump[] = [],
  height = 100,
): Round => roundOf({ height, claims, bumps: bumps.map((bump) => ({ channelIndex: 1, bump })) }, estimatesOf(1_000));

export const rejected = (kind: Rejection['kind'], members: object = {}): Rejection => ({
  kind,
  isOutbid: false,
  reason: 'refused',
  sinceHeight: 100,
  ...members,
});
