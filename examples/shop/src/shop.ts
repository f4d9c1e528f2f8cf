import express from 'express';
import { checkout, type CheckoutOptions, type WebhookPayload } from 'runnel/checkout';
import { Webhook } from 'standardwebhooks';

export function shop(node: CheckoutOptions, secret: string, deliver: (order: string) => void): express.Express {
  const pay = checkout({ name: 'Corner Coffee', ...node });
  const delivered = new Set<string>(); // A real shop keeps this in its database.
  const app = express().use(pay.middleware, express.static(`${import.meta.dirname}/../public`));
  app.post('/buy', async (request, response) => {
    const terms = { price: '2.50usd', description: 'One coffee', returnUrl: '/thanks.html', cancelUrl: '/' };
    const order = await pay.order({ label: `coffee-${crypto.randomUUID()}`, ...terms }, request);
    response.redirect(303, order.url);
  });
  app.post('/webhook', express.raw({ type: '*/*' }), ({ body, headers }, response) => {
    const event = new Webhook(secret).verify(body, headers as Record<string, string>) as WebhookPayload;
    const order = (event.type === 'invoice.paid' && event.data.label) || '';
    if (order.startsWith('coffee-') && !delivered.has(order)) deliver(order);
    delivered.add(order);
    response.sendStatus(204);
  });
  return app;
}
