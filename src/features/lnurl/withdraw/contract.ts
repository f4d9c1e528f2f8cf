/** Methods for the withdraw links that this node gives (LUD-03). */
import { z } from 'zod';
import { INVOICE } from '../../../api/contract/examples.ts';
import { label } from '../../../api/contract/labels.ts';
import { history, pageEnd } from '../../../api/contract/lists.ts';
import { shownText } from '../../../api/contract/offer-fields.ts';
import { limitFlags, limitsOfPayment } from '../../../api/contract/payments.ts';
import { count, hash32, integer, msat, paymentHash, paymentRef, unixSeconds } from '../../../api/fields.ts';
import { withIso } from '../../../api/iso-times.ts';
import { method, methodForPrograms } from '../../../api/method.ts';
import { pastedId } from '../../../common/input/clean.ts';
import { publicUrl } from '../../../common/input/own-address.ts';
import { codeIn, isLnurl } from '../../../common/input/payment-code.ts';

/** The node's public port serves its links below this path. */
export const WITHDRAW_PATH = '/lnurlw';
const MAX_USES = 10_000;

const status = z.enum(['open', 'paying', 'used', 'revoked', 'expired', 'stopped']).meta({
  id: 'WithdrawLinkStatus',
  description:
    '`paying`: payments in flight hold the uses that are left. `stopped`: too many payments failed, or the database ' +
    'was an old copy',
});

const withdrawLink = z
  .object({
    linkId: hash32.meta({ description: 'Id of the link, which reveals nothing about its secret' }),
    link: z.string().optional().meta({
      description:
        'Link to give to the payee: lnurl1…. Anyone with it can claim, so other restricted tokens do not see it',
    }),
    status,
    amountMsat: msat.meta({ description: 'Amount that each use pays' }),
    maxFeeMsat: msat.meta({ description: 'Fee limit of each use' }),
    uses: count.meta({ description: 'Number of payments that the link allows' }),
    paid: count.meta({ description: 'Number of uses that were paid' }),
    inFlight: count.meta({ description: 'Number of uses whose payment is in flight' }),
    problem: z.string().optional().meta({ description: 'Why the latest payment failed, or why the link was stopped' }),
    refundOf: paymentHash.optional().meta({ description: 'Payment hash of the invoice that the link refunds' }),
    description: z.string(),
    label: label.optional().meta({ description: 'Private label' }),
    tokenId: count.optional().meta({ description: 'Id of the restricted token that created the link' }),
    ...withIso({ createdAt: unixSeconds, expiresAt: unixSeconds }),
  })
  .meta({ id: 'WithdrawLink' });

const linkRef = z
  .string()
  .max(4_000, { abort: true })
  .overwrite((text) => (/lnurl/i.test(text) ? codeIn(text, ['lnurl']) : pastedId(text)))
  .refine((text) => /^[\da-f]{4,64}$/.test(text) || isLnurl(text), {
    error: 'expected a withdraw link, or at least the first 4 digits of its id',
  })
  .meta({ description: 'The link itself, its id, or the first 4 or more digits of its id' });

const secret = z
  .string()
  .toLowerCase()
  .regex(/^[\da-f]{32}$/, { error: 'expected 32 hex digits' })
  .meta({ description: "Last part of the link's URL" });

const origin = z
  .string()
  .max(300)
  .refine((text) => publicUrl.safeParse(text).data === text, {
    error: 'expected an https URL without a path, such as https://example.com',
  });

const ID = 'ab12'.repeat(16);
const SECRET = '5f0c9a1be47d42c8a3e6b7019d2f84c5';
const example = {
  linkId: ID,
  link: 'lnurl1dp68gurn8ghj7example0link0shortened0here',
  status: 'open',
  amountMsat: '1000000',
  maxFeeMsat: '10000',
  uses: 1,
  paid: 0,
  inFlight: 0,
  description: 'Thank you',
  createdAt: 1_795_000_000,
  expiresAt: 1_795_086_400,
} satisfies z.input<typeof withdrawLink>;

const newLink = z
  .strictObject({
    amountMsat: msat.optional().meta({
      description:
        'Amount that each use pays. For a refund: the most that it may cost with its fee (default: all that is left)',
    }),
    description: shownText(200).optional().meta({ description: 'What the money is for; the payee sees this text' }),
    uses: integer(1, MAX_USES)
      .optional()
      .meta({ description: `Number of payments that the link allows, 1 to ${MAX_USES} (default: 1)` }),
    expirySeconds: integer(1, 31_536_000)
      .optional()
      .meta({ description: 'Time until the link expires, such as 30d, 12h or seconds (default: a day)' }),
    refundOf: paymentRef.optional().meta({ description: 'Refund the paid invoice or order with this payment hash' }),
    maxFeeMsat: limitsOfPayment.maxFeeMsat,
    label: label.optional().meta({ description: "Private label, which the link's payments get too" }),
    servedAt: z
      .strictObject({ url: origin, path: z.string().regex(/^(\/[\w.~-]{1,64}){1,16}$/) })
      .optional()
      .meta({ description: "Where an app serves the link (default: the node's public port)" }),
  })
  .refine(({ amountMsat, refundOf }) => (amountMsat ?? refundOf) !== undefined, {
    error: 'expected an amount, or the payment hash of an invoice to refund',
    path: ['amountMsat'],
  })
  .refine(({ uses = 1, refundOf }) => uses === 1 || refundOf === undefined, {
    error: 'expected 1, since a refund is paid once',
    path: ['uses'],
  });

export const withdrawMethods = {
  createwithdrawlink: method({
    summary: 'Create a link and a QR code with which any wallet can claim a payment from this node',
    description:
      "The link is an LNURL-withdraw (LUD-03), which the node's public port serves. Anyone with the link can claim " +
      'all of its uses, so give it only to the payees.\n\n' +
      'A restricted token needs the `pay` permission, and a budget that covers every use with its fee limit. For a ' +
      'refund it needs the `refund` permission instead. The fee limit of a refund is deducted from its amount.',
    http: { method: 'POST', path: '/v1/withdraw-links', onlyReads: false, needsChain: true },
    notInPlayground: 'serve withdraw links',
    spends: { done: 'the link was made', shownBy: '`runnel withdrawlink list`' },
    needs: ['pay', 'refund'],
    input: newLink,
    output: withdrawLink.extend({
      link: z.string().meta({ description: 'Link to give to the payee: lnurl1…' }),
      outboundWarning: z.string().optional().meta({
        description: "Present if the node's channels cannot pay all uses now. Needs the `read` permission",
      }),
    }),
    cli: {
      args: ['amountMsat', 'description'],
      verb: 'withdrawlink create',
      qr: 'link',
      flags: {
        amountMsat: '<sat>',
        expirySeconds: '--expiry <time>',
        refundOf: '--refund <payment-hash>',
        maxFeeMsat: limitFlags.maxFeeMsat,
      },
      example: 'runnel withdrawlink create 1000 Thanks --uses 5 --expiry 7d',
    },
    example: { input: { amountMsat: '1000000', description: 'Thank you' }, output: example },
  }),
  withdrawlinks: method({
    summary: 'List the withdraw links of this node with their uses, or show one',
    http: { method: 'GET', path: '/v1/withdraw-links' },
    needs: ['read', 'pay', 'refund'],
    input: z.strictObject({
      link: linkRef.optional(),
      status: status.optional().meta({ description: 'Only links with this status' }),
      ...history,
    }),
    output: z.object({ total: count, links: z.array(withdrawLink), ...pageEnd }),
    cli: {
      args: ['link'],
      verb: 'withdrawlink list',
      qr: {
        of: ({ links: [one, other] }) => (other === undefined && one?.status === 'open' ? one.link : undefined),
        hint: 'name one open link: `runnel withdrawlink list <id> --qr`',
      },
      example: 'runnel withdrawlink list --status open',
    },
    example: { input: { status: 'open' }, output: { total: 1, links: [example] } },
  }),
  revokewithdrawlink: method({
    summary: 'Revoke a withdraw link at once',
    description: 'Payments that are already in flight continue. A restricted token can revoke only its own links.',
    http: { method: 'POST', path: '/v1/withdraw-links/revoke', onlyReads: false, needsChain: false },
    needs: ['pay', 'refund'],
    input: z.strictObject({ link: linkRef }),
    output: withdrawLink,
    cli: { args: ['link'], verb: 'withdrawlink revoke', example: `runnel withdrawlink revoke ${ID.slice(0, 16)}` },
    example: { input: { link: ID }, output: { ...example, status: 'revoked' } },
  }),
  withdrawlinkterms: methodForPrograms({
    summary: 'Tell a wallet what a withdraw link pays',
    description: 'For an app that serves links. The message of an error is meant for the holder of the link.',
    http: { method: 'POST', path: '/v1/withdraw-links/terms', onlyReads: true, needsChain: true },
    needs: ['pay', 'refund'],
    input: z.strictObject({ secret }),
    output: z.object({ url: z.string(), description: z.string(), minMsat: msat, maxMsat: msat }),
    example: {
      input: { secret: SECRET },
      output: {
        url: `https://example.com${WITHDRAW_PATH}/${SECRET}`,
        description: 'Thank you',
        minMsat: '1000000',
        maxMsat: '1000000',
      },
    },
  }),
  paywithdrawlink: methodForPrograms({
    summary: "Pay a wallet's invoice from a withdraw link",
    description:
      'For an app that serves links. The call waits up to 3 seconds for the payment, and fails if the payment has ' +
      'failed by then. Repeating it pays once. The message of an error is meant for the holder of the link.',
    http: { method: 'POST', path: '/v1/withdraw-links/pay', onlyReads: false, needsChain: true },
    spends: { done: 'the payment was made' },
    needs: ['pay', 'refund'],
    input: z.strictObject({ secret, invoice: z.string().max(7_089).meta({ description: 'BOLT 11 invoice' }) }),
    output: z.object({ paymentHash, status: z.enum(['inFlight', 'succeeded']) }),
    example: { input: { secret: SECRET, invoice: INVOICE }, output: { paymentHash: ID, status: 'succeeded' } },
  }),
};
