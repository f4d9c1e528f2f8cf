/** Methods for the orders of the checkout. */
import { z } from 'zod';
import { isPageUrl } from '../../common/input/page-url.ts';
import { integer, msat } from '../fields.ts';
import { method, methodForPrograms } from '../method.ts';
import { exampleInvoice, invoiceTerms, newInvoice } from './invoices.ts';
import { label } from './labels.ts';

/** The pages of orders lie below this path on a node's public port, and by default in an app. */
export const CHECKOUT_PATH = '/checkout';

const orderId = z
  .string()
  .regex(/^[\da-f]{32}$/, { error: 'expected the id of an order: 32 hex digits' })
  .meta({ description: "Secret id that is part of the URL of the order's checkout page" });

const pageUrl = z.string().trim().max(2_000).refine(isPageUrl, {
  error: 'expected an address such as https://shop.example/thanks, or a path such as /thanks',
});

const links = {
  returnUrl: pageUrl.optional().meta({ description: 'Page to which the buyer goes after paying' }),
  cancelUrl: pageUrl.optional().meta({ description: 'Page to which the buyer can go back without paying' }),
};

/** The fields that the archive adds to the invoice of an order. */
export const orderFields = { orderId, ...links };

const order = newInvoice
  .extend({
    orderId,
    url: z.string().optional().meta({ description: "URL of the order's checkout page, if the node has a public port" }),
    ...links,
  })
  .meta({ id: 'Order' });

const exampleOrder = { ...exampleInvoice, orderId: '5f0c9a1be47d42c8a3e6b7019d2f84c5' };

export const ordersMethods = {
  order: method({
    summary: 'Create an order: an invoice with a checkout page',
    description:
      'With a label, the call is safe to repeat. It returns the existing order with that label if the order is open ' +
      'or paid, and creates a new order if it has expired or was canceled. If an open order has become unpayable, ' +
      'its route hints are refreshed. Use the invoice commands to list, cancel and refund orders.',
    http: { method: 'POST', path: '/v1/orders', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      amountMsat: msat.optional().meta({ description: 'Amount to ask for' }),
      price: invoiceTerms.price,
      description: invoiceTerms.description,
      label: label.optional().meta({ description: 'Your own name for the order, which the buyer does not see' }),
      expirySeconds: integer(1, 31_536_000)
        .optional()
        .meta({ description: 'Seconds that the buyer has to pay (default: 900)' }),
      ...links,
    }),
    output: order,
    cli: {
      args: ['amountMsat'],
      flags: {
        amountMsat: '<sat>',
        expirySeconds: '--expiry <seconds>',
        returnUrl: '--return-url <url>',
        cancelUrl: '--cancel-url <url>',
      },
      qr: 'invoice',
      example: 'runnel order 1000 --description coffee',
    },
    example: { input: { amountMsat: '1000000', description: 'coffee' }, output: exampleOrder },
  }),
  showorder: methodForPrograms({
    summary: 'Show an order',
    description:
      'If the order has become unpayable and the token has the `invoice` permission, the route hints are refreshed ' +
      'first. If a paid order has been archived, the call fails with `order_unknown`, and the details of the error ' +
      'have `archived: true` and the payment hash.',
    http: { method: 'GET', path: '/v1/orders/{orderId}' },
    needs: ['read', 'invoice'],
    input: z.strictObject({ orderId }),
    output: order,
    example: { input: { orderId: exampleOrder.orderId }, output: exampleOrder },
  }),
};
