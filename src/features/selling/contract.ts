/** This method shows an LSP the channels that it has sold. */
import { z } from 'zod';
import { BOB, CHANNEL } from '../../api/contract/examples.ts';
import { paging, skippedRows } from '../../api/contract/lists.ts';
import { channelId, count, msat, nodeId, sat, unixSeconds } from '../../api/fields.ts';
import { withIso } from '../../api/iso-times.ts';
import { method } from '../../api/method.ts';

export { optionsOf, settings } from './settings.ts';

const sale = z
  .object({
    id: z.string(),
    kind: z.enum(['order', 'jit']).meta({ description: 'Ordered in advance (LSPS1), or opened just in time (LSPS2)' }),
    state: z.string().meta({ description: 'State in the statechart `order` or `jit-sale`' }),
    nodeId: nodeId.meta({ description: 'The buyer' }),
    alias: z.string().optional(),
    channelId: channelId.optional(),
    capacitySat: sat,
    priceMsat: msat,
    paid: z.boolean(),
    chainFeesSat: sat.meta({
      description:
        'On-chain fees of the open and the close. Until the close confirms, this uses the estimated fee of a ' +
        'cooperative close',
    }),
    lostSat: sat.meta({ description: 'Our funds that were lost in the close, either as dust or to the buyer' }),
    routingFeesMsat: msat.meta({ description: 'Fees of the forwards to the buyer over this channel' }),
    leaseBlocks: count,
    leaseBlocksLeft: count,
    ...withIso({ createdAt: unixSeconds }),
    problem: z.string().optional().meta({ description: 'Why the sale failed' }),
  })
  .meta({ id: 'LiquiditySale' });

export const methods = {
  liquiditySales: method({
    summary: 'Show the channels that this node has sold, the capital in them, and their yield',
    description:
      'A node sells channels if `provider.capital_sat` is set. The income is the prices plus the routing fees, less ' +
      'the on-chain fees. Orders that nobody has paid are not listed.',
    http: { method: 'GET', path: '/v1/liquidity/sales' },
    needs: ['read'],
    input: z.strictObject(paging),
    output: z.object({
      ...skippedRows,
      capitalSat: sat.meta({ description: 'Capital on offer; 0 if the node sells no channels' }),
      capitalInUseSat: sat.meta({ description: 'Capacity of the sold channels that are not closed' }),
      unpaidBudgetSat: sat,
      unpaidBudgetUsedSat: sat.meta({
        description:
          'Losses of the last 24 hours, plus possible losses from unpaid channel opens and dust HTLCs in flight',
      }),
      pricesMsat: msat.meta({ description: 'Sum of the prices that buyers have paid' }),
      routingFeesMsat: msat,
      chainFeesSat: sat,
      lostSat: sat,
      yieldPercent: z
        .number()
        .optional()
        .meta({
          description:
            "Annualized income as a percentage of the capital in use; an open channel's capital counts as used for its " +
            'whole lease',
        }),
      total: count,
      sales: z.array(sale),
    }),
    cli: { args: [], verb: 'liquidity sales', example: 'runnel liquidity sales' },
    example: {
      input: {},
      output: {
        capitalSat: '10000000',
        capitalInUseSat: '1000000',
        unpaidBudgetSat: '100000',
        unpaidBudgetUsedSat: '0',
        pricesMsat: '4788000',
        routingFeesMsat: '120000',
        chainFeesSat: '1288',
        lostSat: '0',
        yieldPercent: 4.4,
        total: 1,
        sales: [
          {
            id: 'bb4b5d0a833449d8946390a6d413af7c',
            kind: 'order',
            state: 'leased',
            nodeId: BOB,
            alias: 'bob',
            channelId: CHANNEL,
            capacitySat: '1000000',
            priceMsat: '4788000',
            paid: true,
            chainFeesSat: '1288',
            lostSat: '0',
            routingFeesMsat: '120000',
            leaseBlocks: 4_320,
            leaseBlocksLeft: 4_100,
            createdAt: 1_795_000_020,
          },
        ],
      },
    },
  }),
};

export const alarms = {
  /** This LSP turns buyers away, for lack of UTXOs, or because of unpaid channels or losses. */
  sale_refused:
    '`runnel liquidity sales` shows the capital and budget in use: send funds to the wallet, raise ' +
    'provider.unpaid_budget_sat, or wait until the unpaid channels are closed',
};
