/** The forwarding policy of a channel, and the method that sets ours. */
import { z } from 'zod';
import {
  channelId,
  channelRef,
  count,
  feeBaseMsat,
  integer,
  limitMsat,
  msat,
  shortChannelId,
  signedMsat,
  u16,
  u32,
  unixSeconds,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { CHANNEL, SCID } from './examples.ts';

/** A channel and a blinded path both have these terms. */
export const forwardingTerms = z.object({
  feeBaseMsat: msat,
  feeProportionalMillionths: u32,
  cltvExpiryDelta: u16,
  htlcMinimumMsat: limitMsat,
  htlcMaximumMsat: limitMsat,
});

export const policy = forwardingTerms
  .extend({
    disabled: z.boolean(),
    inboundFeeBaseMsat: signedMsat
      .optional()
      .meta({ description: 'Added to the fee of forwards that arrive over the channel; negative for a discount' }),
    inboundFeeProportionalMillionths: z.int().optional().meta({ description: 'The same, in millionths' }),
  })
  .meta({
    id: 'Policy',
    description: 'Forwarding policy that one side of the channel announces in its channel_update (BOLT 7)',
  });

const followsBalance = z
  .object({
    minPpm: u32,
    maxPpm: u32,
    step: count.meta({
      description:
        'Current fee tier, from 1 to `numSteps`. Tier 1 is the cheapest, and applies when nearly all of the balance ' +
        'is local',
    }),
    numSteps: count,
    wantedStep: count.optional().meta({
      description: 'Fee tier that matches the current balance; present while the rate limit delays the change',
    }),
    ...withIso({
      nextChangeAt: unixSeconds
        .optional()
        .meta({ description: 'Unix time in seconds when the fee changes to `wantedStep`' }),
    }),
  })
  .meta({
    id: 'FollowsBalance',
    description:
      'A proportional fee that follows the balance in tiers: the lower our local balance, the higher the fee',
  });

export const localPolicy = policy
  .extend({
    followsBalance: followsBalance.optional().meta({ description: 'Absent if the fee is fixed' }),
    forwarding: z.enum(['on', 'off']).optional().meta({ description: '`off` if the owner has switched it off' }),
    ...withIso({
      nextUpdateAt: unixSeconds.optional().meta({
        description: 'Unix time in seconds when this policy is announced; present while the rate limit delays that',
      }),
    }),
  })
  .meta({
    id: 'LocalPolicy',
    description: 'Our forwarding policy for the channel, as in our channel_update (BOLT 7)',
  });

export const examplePolicy = {
  feeBaseMsat: '1000',
  feeProportionalMillionths: 100,
  cltvExpiryDelta: 40,
  htlcMinimumMsat: '1',
  htlcMaximumMsat: '100000000',
  disabled: false,
};

const ppm = integer(0, 1_000_000);
const NO_SURCHARGE =
  'expected 0 or a negative number, a discount: payers that do not know inbound fees could not pay a surcharge';

export const setpolicy = method({
  summary: 'Set the fees and limits for forwarding payments through our channels',
  description:
    'Updates one channel, or all existing channels if you name none. Omitted options keep their values, so ' +
    'without options the command only lists the policies. New channels start with the [policy] table of runneld.toml.\n\n' +
    'With --follow-balance, the proportional fee rises from --min-ppm to --max-ppm as our local balance falls. ' +
    '--ppm sets a fixed fee again. In the API, `followBalance: false` without a new fee keeps the current fee.\n\n' +
    'The HTLC limits and --forwarding apply to forwards that leave over the channel, and not to our own payments.',
  http: { method: 'POST', path: '/v1/policy', onlyReads: false, needsChain: true },
  needs: 'all',
  input: z
    .strictObject({
      channel: channelRef.optional().meta({ description: 'Channel to set (default: all)' }),
      feeBaseMsat: feeBaseMsat.optional().meta({ description: 'Base fee for each forwarded HTLC' }),
      feeProportionalMillionths: ppm
        .optional()
        .meta({ description: 'Proportional fee, in millionths of the forwarded amount' }),
      // The configuration has the same limit. With fewer blocks, an HTLC could be lost between its incoming and its
      // outgoing side.
      cltvExpiryDelta: integer(34, 2_016).optional().meta({
        description: 'CLTV delta: blocks between the expiries of the incoming and the outgoing HTLC, 34 to 2016',
      }),
      followBalance: z
        .boolean()
        .optional()
        .meta({ description: 'Let the proportional fee follow the balance, between --min-ppm and --max-ppm' }),
      minPpm: ppm.optional().meta({
        description: 'With --follow-balance: lowest proportional fee, charged when nearly all funds are local',
      }),
      maxPpm: ppm.optional().meta({
        description: 'With --follow-balance: highest proportional fee, charged when nearly all funds are remote',
      }),
      htlcMinimumMsat: msat.optional().meta({ description: 'Smallest HTLC to forward' }),
      htlcMaximumMsat: msat.optional().meta({ description: 'Largest HTLC to forward' }),
      resetHtlcLimits: z.boolean().optional().meta({ description: "Return to the channel's own HTLC limits" }),
      forwarding: z.enum(['on', 'off']).optional().meta({ description: 'Switch forwarding off, or on again' }),
      inboundFeeBaseMsat: signedMsat
        .refine((value) => value <= 0n, { error: NO_SURCHARGE })
        .refine((value) => value >= -(2n ** 31n), { error: 'expected a discount of at most 2147483648 msat' })
        .optional()
        .meta({
          description: 'Discount for each forward that arrives over the channel: 0 or negative',
          'x-unit': 'msat',
        }),
      inboundFeeProportionalMillionths: z
        .int({ error: 'expected a whole number from -1000000 to 0' })
        .min(-1_000_000, { error: 'expected a discount of at most 1000000 ppm' })
        .max(0, { error: NO_SURCHARGE })
        .optional()
        .meta({ description: 'Proportional discount for those forwards, in millionths: 0 or negative' }),
    })
    .refine(
      ({ followBalance, feeProportionalMillionths }) =>
        followBalance !== true || feeProportionalMillionths === undefined,
      {
        error: 'expected no fixed fee together with followBalance, which sets the fee itself',
        path: ['feeProportionalMillionths'],
      },
    )
    .refine(({ followBalance, minPpm, maxPpm }) => followBalance === true || (minPpm ?? maxPpm) === undefined, {
      error: 'needed with minPpm and maxPpm',
      path: ['followBalance'],
    }),
  output: z.object({
    channels: z.array(z.object({ channelId, shortChannelId: shortChannelId.optional(), policy: localPolicy })),
  }),
  cli: {
    args: ['channel'],
    flags: {
      feeBaseMsat: '--base-msat <msat>',
      feeProportionalMillionths: '--ppm <millionths>',
      cltvExpiryDelta: '--cltv-delta <blocks>',
      minPpm: '--min-ppm <millionths>',
      maxPpm: '--max-ppm <millionths>',
      htlcMinimumMsat: '--min-htlc-msat <msat>',
      htlcMaximumMsat: '--max-htlc-msat <msat>',
      inboundFeeBaseMsat: '--inbound-base-msat <msat>',
      inboundFeeProportionalMillionths: '--inbound-ppm <millionths>',
    },
    example: `runnel setpolicy ${SCID} --base-msat 1000 --ppm 100 --cltv-delta 40`,
  },
  example: {
    input: { channel: SCID, feeBaseMsat: '1000', feeProportionalMillionths: 100, cltvExpiryDelta: 40 },
    output: { channels: [{ channelId: CHANNEL, shortChannelId: SCID, policy: examplePolicy }] },
  },
});
