/** Describes a channel's commitment transactions in the API. */
import { z } from 'zod';
import { blockHeight, commitmentNumber, count, integer, msat, paymentHash, sat, txid, u64 } from '../fields.ts';

export const commitmentOutput = z
  .object({
    index: count.meta({ description: 'Index of the output in the transaction' }),
    kind: z
      .enum(['to_local', 'to_remote', 'local_anchor', 'remote_anchor', 'offered_htlc', 'received_htlc'])
      .meta({ description: 'Kind of output as BOLT 3 names it; local is the side that can broadcast this commitment' }),
    amountSat: sat,
    words: z.string().meta({ description: 'Who can spend the output, and when' }),
    htlcId: u64.optional(),
    paymentHash: paymentHash.optional(),
    cltvExpiry: blockHeight.optional(),
  })
  .meta({ id: 'CommitmentOutput' });

export const commitment = z
  .object({
    commitmentNumber,
    feeratePerKw: integer(0, 0xffff_ffff),
    toLocalMsat: msat.meta({ description: 'Balance of the side that can broadcast this commitment' }),
    toRemoteMsat: msat.meta({ description: 'Balance of the other side' }),
    numOfferedHtlcs: count.meta({ description: 'HTLCs offered by the side that can broadcast this commitment' }),
    numReceivedHtlcs: count.meta({ description: 'HTLCs received by the side that can broadcast this commitment' }),
    txid: txid.optional(),
    feeSat: sat.meta({ description: 'Fee of the transaction, including HTLCs that are too small for an output' }),
    numTrimmed: count.meta({ description: 'Number of HTLCs that are too small for an output' }),
    outputs: z.array(commitmentOutput).meta({ description: 'Outputs in the order of the transaction' }),
  })
  .meta({ id: 'Commitment' });

export const commitments = z.object({
  local: commitment.meta({ description: 'Our commitment transaction: a force close broadcasts it' }),
  remote: commitment.meta({ description: "The peer's commitment transaction that we signed last" }),
});
