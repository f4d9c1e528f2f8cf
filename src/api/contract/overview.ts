/** Gives a node's operator an overview. */
import { z } from 'zod';
import { blockHeight, channelId, count, msat, nodeId, sat, shortChannelId } from '../fields.ts';
import { method } from '../method.ts';
import { channelState, connectionState } from './channel-state.ts';
import { ALICE, BOB, CHANNEL, SCID } from './examples.ts';
import { skippedRows } from './lists.ts';
import { chainBackend } from './node.ts';
import { alarm } from './pending-types.ts';
import { exampleAlarm } from './pending.ts';
import { risk } from './risk.ts';
import { graphSync, sync } from './sync.ts';
import { cover, exampleCover } from './towers.ts';
import { onchainBalance } from './wallet.ts';

const liquidity = z
  .object({
    channelId,
    shortChannelId: shortChannelId.optional(),
    nodeId: nodeId.meta({ description: "The peer's node id" }),
    alias: z.string().optional().meta({ description: "The peer's alias" }),
    capacitySat: sat,
    localMsat: msat,
    remoteMsat: msat,
    spendableMsat: msat,
    receivableMsat: msat,
    connection: connectionState,
    state: channelState,
  })
  .meta({ id: 'ChannelLiquidity' });

const overview = z
  .object({
    blockHeight,
    ...skippedRows,
    sync: sync.optional(),
    graphSync: graphSync.optional(),
    alias: z.string(),
    nodeId,
    network: z.string(),
    chainBackend,
    numBitcoinPeers: count.optional().meta({ description: 'Bitcoin nodes to which a light node is connected' }),
    capacitySat: sat.meta({ description: 'Total capacity of the open channels' }),
    spendableMsat: msat.meta({ description: 'Amount that the open channels can send now' }),
    receivableMsat: msat.meta({ description: 'Inbound liquidity: the amount that the open channels can receive now' }),
    localMsat: msat.meta({ description: 'Our balance in the open channels' }),
    remoteMsat: msat.meta({ description: "The peers' balance in the open channels" }),
    numChannels: z.object({
      opening: count,
      normal: count,
      closing: count.meta({ description: 'Channels that are closing or have failed' }),
      frozen: count.meta({ description: 'Channels in any state that are frozen after a fault in the node' }),
    }),
    numPeers: count.meta({ description: 'Connected peers' }),
    fees: z.object({ dayMsat: msat, weekMsat: msat, monthMsat: msat, totalMsat: msat, lostMsat: msat }).meta({
      description:
        'Fees earned by forwarding in the last day, 7 days, 30 days and in total; `lostMsat` is the amount that this ' +
        'node paid downstream and could not claim upstream',
    }),
    forwards: z.object({ settled: count, failed: count, inFlight: count, lost: count }),
    payments: z.object({ succeeded: count, failed: count, inFlight: count }),
    invoices: z.object({ paid: count, open: count }),
    pending: z.object({
      openingMsat: msat.meta({
        description: 'Our balance in channels that are opening, plus the amount that pending splices add',
      }),
      closingMsat: msat.meta({ description: 'Our balance in channels that are closing, not yet in the wallet' }),
      offeredHtlcsMsat: msat,
      receivedHtlcsMsat: msat,
      limboSat: sat.meta({
        description: 'Our funds from closed channels that are not yet swept to the wallet; `pending` shows each output',
      }),
    }),
    streams: z
      .object({
        numPaying: count.meta({ description: 'Stream channels over which this node pays' }),
        lockedSat: sat.meta({ description: 'Our funds that are locked in outgoing stream channels' }),
        numPaid: count.meta({ description: 'Stream channels over which this node is paid' }),
        earnedMsat: msat.meta({ description: 'Earnings in incoming stream channels that are not yet in the wallet' }),
      })
      .optional(),
    cover: cover.optional(),
    risk: risk.optional(),
    onchain: onchainBalance,
    alarms: z.array(alarm),
    liquidity: z.array(liquidity).meta({ description: 'Balances of each channel that is not closed' }),
  })
  .meta({ id: 'Overview' });

export const overviewMethods = {
  overview: method({
    summary: 'Show balances, fees earned, pending money and alarms on one page',
    http: { method: 'GET', path: '/v1/overview' },
    needs: ['read'],
    input: z.strictObject({}),
    output: overview,
    cli: { args: [], example: 'runnel overview' },
    example: {
      input: {},
      output: {
        blockHeight: 109,
        alias: 'alice',
        nodeId: ALICE,
        network: 'regtest',
        chainBackend: 'bitcoind',
        capacitySat: '100000',
        spendableMsat: '96000000',
        receivableMsat: '4500',
        localMsat: '98995500',
        remoteMsat: '1004500',
        numChannels: { opening: 0, normal: 1, closing: 0, frozen: 0 },
        numPeers: 1,
        fees: { dayMsat: '1100', weekMsat: '13200', monthMsat: '13200', totalMsat: '13200', lostMsat: '0' },
        forwards: { settled: 12, failed: 1, inFlight: 0, lost: 0 },
        payments: { succeeded: 3, failed: 0, inFlight: 0 },
        invoices: { paid: 2, open: 1 },
        pending: { openingMsat: '0', closingMsat: '0', offeredHtlcsMsat: '0', receivedHtlcsMsat: '0', limboSat: '0' },
        streams: { numPaying: 1, lockedSat: '20000', numPaid: 0, earnedMsat: '0' },
        cover: exampleCover,
        onchain: {
          confirmedSat: '4899390',
          unconfirmedSat: '0',
          immatureSat: '0',
          reservedSat: '0',
          reservedForFeesSat: '10000',
        },
        alarms: [exampleAlarm],
        liquidity: [
          {
            channelId: CHANNEL,
            shortChannelId: SCID,
            nodeId: BOB,
            alias: 'bob',
            capacitySat: '100000',
            localMsat: '98995500',
            remoteMsat: '1004500',
            spendableMsat: '96000000',
            receivableMsat: '4500',
            connection: 'online',
            state: 'normal',
          },
        ],
      },
    },
  }),
};
