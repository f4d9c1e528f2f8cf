/** Opens several channels at once. */
import { z } from 'zod';
import {
  reserveWarning,
  slotsWarning,
  bitcoinAddress,
  channelId,
  feeratePerKw,
  msat,
  nodeId,
  nodeRef,
  outpoint,
  payeeRule,
  sat,
  txid,
} from '../fields.ts';
import { method } from '../method.ts';
import { BOB, CAROL, CHANNEL, FUNDING_TXID, OUTPOINT } from './examples.ts';
import { dualFunding } from './pending-types.ts';
import { chosenUtxos, utxoFlag } from './utxo-choice.ts';

/**
 * The most channels that one transaction funds. All peers must answer within the same five minutes. BOLT 2 has 16 bits
 * for the index of the funding output, which this is far below.
 */
export const MAX_CHANNELS_AT_ONCE = 100;

const pushMsat = msat.optional();
const isPrivate = z.boolean().optional();

/** `open` and `open --many` have these options alike. */
export const openingOptions = {
  public: z
    .boolean()
    .optional()
    .meta({ description: 'Announce the channel, even if the setting channel.private is on' }),
  zeroConf: z.boolean().optional().meta({
    description: 'Open a zero-conf channel, which is usable before it confirms; the peer must trust this node',
  }),
  closeTo: bitcoinAddress.optional().meta({
    description: 'Upfront shutdown address: a cooperative close can pay our balance only to this address',
  }),
};

export const unsignedWarning = z.string().optional().meta({
  description:
    "Present if the peer's signatures for a dual-funded channel have not arrived; the open continues when they do",
});

export const openingsMethods = {
  openmany: method({
    summary: 'Open several channels in one transaction',
    description:
      'A single transaction funds all channels, which saves on-chain fees. The batch is atomic: if any peer rejects ' +
      'its channel, disconnects or times out, nothing is spent, and the error names the peer and the reason.\n\n' +
      'Give each channel as <node id>=<amount>, or name a file with one `<node id> <amount>` per line. All peers ' +
      `must be connected. ${payeeRule}`,
    http: { method: 'POST', path: '/v1/channels/batch', onlyReads: false, needsChain: true },
    spends: { done: 'the channels were funded', shownBy: '`runnel channels`' },
    needs: 'all',
    input: z.strictObject({
      channels: z
        .array(
          z.strictObject({
            nodeId: nodeRef,
            amountSat: sat.meta({ description: 'Capacity of the channel' }),
            pushMsat: pushMsat.meta({ description: 'Part of the capacity to give to this peer' }),
            private: isPrivate.meta({ description: 'Do not announce this channel' }),
          }),
        )
        .min(1, 'expected at least one channel')
        .max(MAX_CHANNELS_AT_ONCE, `expected at most ${MAX_CHANNELS_AT_ONCE} channels at once`)
        .meta({ description: 'Channels to open, one for each peer' }),
      pushMsat: pushMsat.meta({ description: 'Part of the capacity to give to each peer (default: 0)' }),
      private: isPrivate.meta({ description: 'Do not announce the channels to the network' }),
      ...openingOptions,
      utxos: chosenUtxos,
      feeratePerKw: feeratePerKw.optional().meta({
        description: 'Feerate of the funding transaction, in sat/kw (default: the estimate for a 6-block target)',
      }),
    }),
    output: z.object({
      fundingTxid: txid,
      channels: z.array(
        z.object({ nodeId, channelId, fundingOutpoint: outpoint, dualFunding: dualFunding.optional() }),
      ),
      warning: unsignedWarning,
      reserveWarning,
      slotsWarning,
    }),
    cli: {
      verb: 'open --many',
      args: ['channels'],
      flags: {
        ...utxoFlag,
        pushMsat: '--push-msat <msat>',
        feeratePerKw: '--feerate <feerate>',
        closeTo: '--close-to <address>',
      },
      example: `runnel open --many ${BOB}=100000 ${CAROL}=200000`,
    },
    example: {
      input: {
        channels: [
          { nodeId: BOB, amountSat: '100000' },
          { nodeId: CAROL, amountSat: '200000' },
        ],
      },
      output: {
        fundingTxid: FUNDING_TXID,
        channels: [
          { nodeId: BOB, channelId: CHANNEL, fundingOutpoint: OUTPOINT },
          { nodeId: CAROL, channelId: FUNDING_TXID, fundingOutpoint: `${FUNDING_TXID}:1` },
        ],
      },
    },
  }),
};
