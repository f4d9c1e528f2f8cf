/** Methods that use other people's links: claiming a withdraw link (LUD-03), and signing in (LUD-04). */
import { z } from 'zod';
import { ALICE, PREIMAGE } from '../../../api/contract/examples.ts';
import { exampleInvoice, newInvoice } from '../../../api/contract/invoices.ts';
import { code, hex, integer, msat } from '../../../api/fields.ts';
import { method } from '../../../api/method.ts';
import { loginActions } from '../../../common/input/lnurl.ts';

const WITHDRAW_LINK = 'lnurlw://example.com/withdraw/3fc3645b439ce8e7';
const LOGIN_LINK = `keyauth://example.com/auth?tag=login&k1=${'e2af'.repeat(16)}`;

export const clientMethods = {
  claim: method({
    summary: 'Claim a withdraw link (LNURL-withdraw) that somebody gave you',
    description:
      "Sends an invoice to the link's server, and waits until the invoice is paid. If the time is over first, the " +
      'status is `open`, and the server may still pay. Repeating the call then sends the same invoice again.\n\n' +
      'Without an amount, the node claims all that the link offers. If it can receive only a part, it refuses with ' +
      '`claim_partial`, since a link may work only once. It takes that part only if the server says that it keeps ' +
      'the rest (LUD-14).',
    http: { method: 'POST', path: '/v1/claim', onlyReads: false, needsChain: true },
    notInPlayground: 'reach web servers',
    needs: ['invoice'],
    input: z.strictObject({
      link: code(['withdrawLink', 'lnurl']).meta({ description: 'Withdraw link: lnurl1… or lnurlw://…' }),
      amountMsat: msat.optional().meta({ description: 'Amount to claim (default: all that the link offers)' }),
      waitSeconds: integer(1, 240)
        .optional()
        .meta({ description: 'Seconds to wait for the payment, 1 to 240 (default: 60)' }),
    }),
    output: newInvoice.omit({ reserveWarning: true }).extend({
      host: z.string().meta({ description: "The link's server" }),
      offeredMsat: msat.meta({ description: 'Largest amount that the link offered' }),
      problem: z.string().optional().meta({
        description: 'Present while the invoice is unpaid, if the server has not confirmed it. It may quote the server',
      }),
    }),
    cli: {
      args: ['link'],
      flags: { amountMsat: '--amount <sat>', waitSeconds: '--timeout <seconds>' },
      example: `runnel claim ${WITHDRAW_LINK}`,
    },
    example: {
      input: { link: WITHDRAW_LINK },
      output: {
        ...exampleInvoice,
        status: 'paid',
        receivedMsat: '1000000',
        preimage: PREIMAGE,
        host: 'example.com',
        offeredMsat: '1000000',
      },
    },
  }),
  login: method({
    summary: 'Sign in at a service with a login link (LNURL-auth)',
    description:
      "Signs the link's challenge with the node's key for the link's domain, and sends the signature to that domain. " +
      'This signs in whoever requested the link, so use only a link that the service has shown to you.\n\n' +
      'The command first shows the domain and asks. A program should show the domain too, which `decode` returns.',
    http: { method: 'POST', path: '/v1/login', onlyReads: false, needsChain: false },
    notInPlayground: 'reach web servers',
    needs: ['login'],
    input: z.strictObject({
      link: code(['loginLink', 'lnurl']).meta({ description: 'Login link: lnurl1… or keyauth://…' }),
    }),
    output: z.object({
      domain: z.string().meta({ description: 'Domain of the service, in punycode' }),
      action: z.enum(loginActions).optional().meta({ description: 'Purpose of the signature, if the link names one' }),
      key: hex.meta({ description: 'Public key by which this domain knows the node (LUD-05)' }),
    }),
    cli: { args: ['link'], example: `runnel login '${LOGIN_LINK}'` },
    example: { input: { link: LOGIN_LINK }, output: { domain: 'example.com', key: ALICE } },
  }),
};
