/** Defines `<runnel-checkout>`, and fills the page if the server has sent a whole one. */
import { render } from 'preact';
import type { PageStart } from '../../sdk/checkout/payment-view.ts';
import { Card } from './card.tsx';
import { Page } from './page.tsx';
import { statusUrl, useView } from './use-view.ts';
import css from './checkout.css?inline';

// A sheet that a script constructs needs no permission from the page's content security policy.
const sheet = new CSSStyleSheet();
sheet.replaceSync(css);

function Embedded({ src, host }: { readonly src: string; readonly host: HTMLElement }) {
  const shown = useView({ url: statusUrl(src) }, undefined, ({ status, returnUrl }) =>
    host.dispatchEvent(new CustomEvent(status, { bubbles: true, composed: true, detail: { returnUrl } })),
  );
  return <Card {...shown} heading="h2" />;
}

/** Shows the order whose page is `src`. It fires `paid`, `expired` or `canceled`, and never leaves the page. */
class CheckoutElement extends HTMLElement {
  static readonly observedAttributes = ['src'];
  readonly #root = Object.assign(this.attachShadow({ mode: 'open' }), { adoptedStyleSheets: [sheet] });

  connectedCallback(): void {
    this.#draw();
  }

  disconnectedCallback(): void {
    this.#draw();
  }

  attributeChangedCallback(): void {
    this.#draw();
  }

  #draw(): void {
    const src = this.getAttribute('src');
    render(this.isConnected && src ? <Embedded key={src} src={src} host={this} /> : null, this.#root);
  }
}

// Only Runnel's own page has the script inline. In a shop's page, strangers may be able to write data attributes.
const isInline = document.currentScript?.hasAttribute('src') === false;
const main = isInline ? document.querySelector<HTMLElement>('main[data-runnel-page]') : null;
if (main !== null) {
  document.adoptedStyleSheets = [sheet];
  render(<Page {...(JSON.parse(main.dataset.runnelPage ?? '') as PageStart)} />, main);
} else if (customElements.get('runnel-checkout') === undefined) {
  customElements.define('runnel-checkout', CheckoutElement);
}
