/** The method that shows what the onion of a payment tells each node. */
import { z } from 'zod';
import { count, integer, msat, nodeId, paymentRef, shortChannelId } from '../fields.ts';
import { methodForPrograms } from '../method.ts';
import { ALICE, BOB, HASH } from './examples.ts';

const layer = z
  .object({
    nodeId: nodeId.meta({ description: 'Key for which the layer is encrypted; inside a blinded path, a blinded one' }),
    sizeBytes: count.meta({ description: "The layer's share of the onion's 1300 bytes, with its length and HMAC" }),
    amountMsat: msat.optional().meta({ description: '`amt_to_forward`' }),
    cltvExpiry: integer(0, 499_999_999).optional().meta({ description: '`outgoing_cltv_value`' }),
    shortChannelId: shortChannelId.optional().meta({ description: 'Channel over which the node is to forward' }),
    totalMsat: msat.optional().meta({ description: 'Sum of all parts, which only the payee reads' }),
    otherRecords: z
      .array(
        z.object({
          name: z.string().meta({ description: 'Name in BOLT 4, `keysend_preimage`, or the type of a custom record' }),
          sizeBytes: count,
        }),
      )
      .meta({ description: 'The remaining records. Their values are left out, since some are secrets' }),
  })
  .meta({ id: 'OnionLayer' });

const exampleTerms = { amountMsat: '1000000', cltvExpiry: 151 };

export const onionMethods = {
  onion: methodForPrograms({
    summary: "Show what each node can read in the onion of a payment's attempt",
    description:
      'The layers are in the order of the route. There are none if the attempt ended before it had an onion.',
    http: { method: 'GET', path: '/v1/payments/{paymentHash}/onions/{attempt}' },
    needs: ['read', 'pay', 'refund'],
    input: z.strictObject({
      paymentHash: paymentRef,
      attempt: count.meta({ description: "Index in the payment's `attempts`, from 0" }),
    }),
    output: z.object({ layers: z.array(layer) }),
    example: {
      input: { paymentHash: HASH, attempt: 1 },
      output: {
        layers: [
          { nodeId: ALICE, sizeBytes: 51, ...exampleTerms, shortChannelId: '104x1x0', otherRecords: [] },
          {
            nodeId: BOB,
            sizeBytes: 78,
            ...exampleTerms,
            totalMsat: '1000000',
            otherRecords: [{ name: 'payment_secret', sizeBytes: 32 }],
          },
        ],
      },
    },
  }),
};
