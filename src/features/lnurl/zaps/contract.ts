/** The methods with which the server of a Lightning address accepts zaps (NIP-57). */
import { z } from 'zod';
import { exampleInvoice, newInvoice } from '../../../api/contract/invoices.ts';
import { hash32, msat } from '../../../api/fields.ts';
import { methodForPrograms } from '../../../api/method.ts';

export const zapMethods = {
  zapkey: methodForPrograms({
    summary: 'Show the Nostr public key that signs zap receipts',
    http: { method: 'GET', path: '/v1/zaps/key' },
    needs: ['read', 'invoice'],
    input: z.strictObject({}),
    output: z.object({
      nostrPubkey: hash32.optional().meta({ description: 'Absent if the node cannot look up relays' }),
    }),
    example: { input: {}, output: { nostrPubkey: 'cd'.repeat(32) } },
  }),
  zapinvoice: methodForPrograms({
    summary: 'Create the invoice for a zap request, and publish its receipt once it is paid',
    description:
      'The invoice is temporary, and expires after 15 minutes. Its description names the sender, the address and the ' +
      'comment. The call fails with `zap_request_invalid` if the request breaks a rule of NIP-57, and with ' +
      '`zaps_unavailable` if `zapkey` shows no key.',
    http: { method: 'POST', path: '/v1/zaps', onlyReads: false, needsChain: true },
    notInPlayground: 'reach Nostr relays',
    needs: ['invoice'],
    input: z.strictObject({
      amountMsat: msat.meta({ description: 'Amount that the sender has asked for' }),
      zapRequest: z.string().meta({ description: 'JSON text of the event of kind 9734, exactly as it was received' }),
      address: z
        .string()
        .max(400)
        .regex(/^[!-~]+@[!-~]*[^\s:]$/, { error: 'expected a Lightning address such as alice@example.com' })
        .meta({ description: 'Lightning address that received the request' }),
    }),
    output: newInvoice,
    example: {
      input: { amountMsat: '1000000', zapRequest: '{"kind":9734,…}', address: 'alice@example.com' },
      output: { ...exampleInvoice, description: 'Anonymous zap to alice@example.com: thanks' },
    },
  }),
};
