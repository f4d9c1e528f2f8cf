/** Describes a channel's pending splice, and the fundings that earlier splices have replaced. */
import { z } from 'zod';
import { count, integer, outpoint, sat, shortChannelId, signedSat, txid } from '../fields.ts';

const feerate = integer(0, 0xffff_ffff);

export const spliceState = z.enum(['signing', 'unconfirmed', 'confirming', 'locking']).meta({
  id: 'SpliceState',
  description:
    '`signing`: the last attempt lacks signatures, and the channel is paused. `unconfirmed`: it waits for a block. ' +
    '`confirming`: a block holds it. `locking`: this node has locked it, and waits for the peer to do so',
});

const changes = {
  localChangeSat: signedSat.meta({ description: 'Amount by which the splice changes our balance' }),
  remoteChangeSat: signedSat.meta({ description: "Amount by which the splice changes the peer's balance" }),
  ownFeeSat: sat.meta({ description: 'Part of the fee of the splice that this node pays' }),
};

/** Events say this much of a pending splice. */
export const spliceProgress = z
  .object({
    state: spliceState,
    txid: txid.meta({ description: 'Attempt that a block holds, or else the last one. The amounts are its own' }),
    initiator: z.enum(['local', 'remote']),
    capacitySat: sat.meta({ description: 'Capacity of the channel once the splice is locked' }),
    ...changes,
    confirmations: count,
  })
  .meta({ id: 'SpliceProgress' });

export const pendingSplice = spliceProgress
  .extend({
    confirmationsNeeded: count.meta({
      description: 'Confirmations after which this node locks the splice; the peer may wait for more',
    }),
    attempts: z
      .array(
        z.object({
          txid,
          feeratePerKw: feerate.meta({ description: 'Feerate in sat per 1,000 weight units' }),
          feeSat: sat.meta({ description: 'Fee that both sides pay together' }),
        }),
      )
      .meta({ description: 'The splice and its replacements, oldest first. Any one of them may confirm' }),
    leastFeeratePerKw: feerate
      .optional()
      .meta({ description: 'Lowest feerate of a replacement; absent if `bumpfee` cannot replace the splice' }),
    text: z.string().meta({ description: 'What the splice does and waits for, in words' }),
  })
  .meta({ id: 'PendingSplice', description: 'A splice that is not locked yet. The channel still has its old size' });

export const formerFunding = z
  .object({
    fundingOutpoint: outpoint,
    shortChannelId: shortChannelId.optional(),
    capacitySat: sat,
    spliceTxid: txid.meta({ description: 'Splice that has replaced this funding' }),
    ...changes,
  })
  .meta({ id: 'FormerFunding' });
