/** Shows the shop as on a buyer's phone. A node of the cluster stands in for the wallet app. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { formatMsat } from '../../../common/amounts.ts';
import { msatOf } from '../../../common/short-amounts.ts';

const WAYS = [
  {
    title: 'A checkout page',
    path: '/order?',
    code: "const order = await pay.order({\n  price: '2.50usd', returnUrl: '/thanks' });\nresponse.redirect(303, order.url);",
  },
  {
    title: 'In your own page',
    path: '/cart?',
    code: '<script src="/checkout/element.js"></script>\n<runnel-checkout src="${order.url}">\n</runnel-checkout>',
  },
  { title: 'A paid article', path: '/article/', code: "app.use('/article',\n  pay.express({ price: '0.05usd' }));" },
] as const;

interface Wallet {
  readonly node: string;
  readonly token: string;
  readonly name: string;
}

export function Checkout(wallet: Wallet): JSX.Element {
  // The time makes each choice a new address, and so a new purchase.
  const [{ way, timeMs }, choose] = useState({ way: WAYS[0] as (typeof WAYS)[number], timeMs: Date.now() });
  const [outcome, setOutcome] = useState('');
  const phone = useRef<HTMLIFrameElement>(null);

  async function pay(): Promise<void> {
    const page = phone.current?.contentDocument;
    const invoice = (page?.querySelector('runnel-checkout')?.shadowRoot ?? page)?.querySelector('input')?.value;
    if (invoice === undefined)
      return setOutcome('The phone shows no invoice. Choose a way to sell to create a new invoice.');
    setOutcome('Paying …');
    setOutcome(await payWith(wallet, invoice).catch(() => 'The wallet is not responding. Is the demo still running?'));
  }

  return (
    <main class="checkout" aria-label="Demo">
      <div class="steps">
        <h1>Be paid by people</h1>
        <p>The phone shows what a buyer sees. The nodes are real, and their money is play money.</p>
        <section class="panel">
          <h2>1. Choose a way to sell</h2>
          <div class="ways">
            {WAYS.map((each) => (
              <button
                key={each.path}
                aria-pressed={each === way}
                onClick={() => choose({ way: each, timeMs: Date.now() })}
              >
                {each.title}
              </button>
            ))}
          </div>
          <pre>{way.code}</pre>
        </section>
        <section class="panel">
          <h2>2. Pay</h2>
          <p>A buyer would scan the code. Here the node {wallet.name} pays it, and the page updates automatically.</p>
          <button class="primary pay" onClick={() => void pay()}>
            Pay with {wallet.name}
          </button>
          <p role="status">{outcome}</p>
        </section>
      </div>
      <iframe ref={phone} title="The buyer's phone" src={`${way.path}${timeMs}`} />
    </main>
  );
}

/** Pays an invoice, and says how that went. */
async function payWith({ node, token, name }: Wallet, invoice: string): Promise<string> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const answer = await fetch(`${node}/v1/payments`, { method: 'POST', headers, body: JSON.stringify({ invoice }) });
  const { status, amountMsat, feeMsat, message } = (await answer.json()) as Partial<Record<string, string>>;
  if (status !== 'succeeded') return `${name} could not pay: ${message ?? status}`;
  return `${name} has paid ${formatMsat(msatOf(amountMsat))}, and ${formatMsat(msatOf(feeMsat))} in fees.`;
}
