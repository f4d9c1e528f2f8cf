/** Shows the price of a channel, orders it, and follows the order to its end. */
import { setTimeout as sleep } from 'node:timers/promises';
import { harmless } from '../../protocols/harmless-text.ts';
import { ApiError } from '../api/api-error.ts';
import { formatMsat } from '../common/amounts.ts';
import type { Input, Output } from '../features/all/contract.ts';
import type { Client } from '../sdk/client/client.ts';
import { isYes } from './ask.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import { showing, type Progress } from './follow.ts';
import type { Surroundings } from './main.ts';
import { showQr } from './qr.ts';
import { blocksText, providerName } from './render/liquidity.ts';
import type { VerbCall } from './verbs.ts';

type Purchase = Output<'liquidityBuy'>;
type Order = Input<'liquidityBuy'>;

interface Settings {
  readonly json: boolean;
  readonly surroundings: Surroundings;
}

const POLL_MS = 500;
const UNDER_WAY: ReadonlySet<Purchase['state']> = new Set(['ordered', 'paying', 'paid', 'confirming']);

/** Resolves with the order at its end. With `--json` it resolves as soon as another wallet must pay, since a script needs the invoice. */
export async function buyLiquidity(
  call: VerbCall,
  client: Client,
  progress: Progress,
  settings: Settings,
): Promise<Purchase> {
  const { json, surroundings } = settings;
  const order = await agreedOrder(call, client, progress, settings);
  let purchase = await showing(progress, 'ordering …', () => client.liquidityBuy(order));
  const { paymentHash } = purchase;
  if (!json && UNDER_WAY.has(purchase.state))
    surroundings.err(
      `Ordered from ${providerName(purchase)} for ${formatMsat(purchase.priceMsat)} sat. Ctrl-C ends only the waiting: see \`runnel liquidity list\`.\n`,
    );
  let shown: string | undefined;
  while (UNDER_WAY.has(purchase.state)) {
    if (purchase.invoice !== undefined && purchase.invoice !== shown) {
      if (json) break;
      shown = purchase.invoice;
      surroundings.out(`Pay this invoice with any wallet:\n${harmless(shown)}\n`);
      showQr(shown, { isShown: surroundings.terminal !== undefined }, settings);
    }
    const { purchases } = await showing(progress, `${purchase.text} …`, async () => {
      await sleep(POLL_MS);
      return client.liquidityPurchases({ paymentHash });
    }).catch((error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      throw new NotDoneError(
        exitStatus.inFlight,
        'order_under_way',
        `the order is placed, but ${error.message}`,
        'do not buy again yet; `runnel liquidity list` shows how it ends',
      );
    });
    purchase = purchases[0] ?? purchase;
  }
  return purchase;
}

/** Throws unless the channel is there, so that a script can rely on the exit status. */
export function checkPurchase({ state, text }: Purchase): void {
  if (state === 'leased' || state === 'ended') return;
  if (state === 'ordered')
    throw new NotDoneError(exitStatus.inFlight, 'order_under_way', text, 'pay its invoice with any wallet');
  throw new NotDoneError(
    exitStatus.failed,
    'channel_not_bought',
    text,
    '`runnel liquidity quotes` shows other providers',
  );
}

/** Limits the order to the provider and price that the person at the terminal has agreed to, if one is there. */
async function agreedOrder(
  call: VerbCall,
  client: Client,
  progress: Progress,
  { json, surroundings: { ask } }: Settings,
): Promise<Order> {
  const order = call.input as Order;
  if (order.maxPriceSat !== undefined || json || ask === undefined) return order;
  const { amountSat, provider } = order;
  const {
    quotes: [best],
  } = await showing(progress, 'asking providers …', () => client.liquidityQuotes({ amountSat, provider }));
  // The node says why nobody sells. The limit keeps it from paying a price that has come up meanwhile.
  if (best?.priceSat === undefined) return { ...order, maxPriceSat: 0n };
  const warning =
    best.cheated === undefined
      ? ''
      : `Warning: this provider has not kept its word before: ${harmless(best.cheated)}.\n`;
  const offer = `${providerName(best)} asks ${best.priceSat} sat for a channel of ${amountSat} sat, leased for ${blocksText(best.leaseBlocks ?? 0)}`;
  if (isYes(await ask(`${warning}${offer}. Buy it? [y/N] `)))
    return { ...order, provider: best.provider, maxPriceSat: best.priceSat };
  throw new NotDoneError(exitStatus.failed, 'channel_not_bought', 'nothing was bought');
}
