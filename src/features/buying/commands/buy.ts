/** Shows the price of a channel, orders it, and follows the order to its end. */
import { setTimeout as sleep } from 'node:timers/promises';
import { harmless } from '../../../../protocols/harmless-text.ts';
import { ApiError } from '../../../api/api-error.ts';
import type { Call } from '../../../cli/command.ts';
import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import { showing } from '../../../cli/follow.ts';
import { showQr } from '../../../cli/qr.ts';
import { blocksText, providerName } from '../../../cli/render/providers.ts';
import { isYes } from '../../../cli/yes.ts';
import { formatMsat, formatSat } from '../../../common/amounts.ts';
import type { Input, Output } from '../../all/contract.ts';

type Purchase = Output<'liquidityBuy'>;
type Order = Input<'liquidityBuy'>;

const POLL_MS = 500;
const UNDER_WAY: ReadonlySet<Purchase['state']> = new Set(['ordered', 'paying', 'paid', 'confirming']);

/** Resolves with the order at its end. With `--json` it resolves as soon as another wallet must pay, since a script needs the invoice. */
export async function buyLiquidity(call: Call<Order>): Promise<Purchase> {
  const { client, progress, json, surroundings } = call;
  const order = await agreedOrder(call);
  let purchase = await showing(progress, 'ordering …', () => client.liquidityBuy(order));
  const { paymentHash } = purchase;
  if (!json && UNDER_WAY.has(purchase.state))
    surroundings.err(
      `Ordered from ${providerName(purchase)} for ${formatMsat(purchase.priceMsat)}. Ctrl-C does not cancel the order: see \`runnel liquidity list\`.\n`,
    );
  let shown: string | undefined;
  while (UNDER_WAY.has(purchase.state)) {
    if (purchase.invoice !== undefined && purchase.invoice !== shown) {
      if (json) break;
      shown = purchase.invoice;
      surroundings.out(`Pay this invoice with any wallet:\n${harmless(shown)}\n`);
      showQr(shown, { isShown: surroundings.terminal !== undefined }, call);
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
        'do not buy again yet; `runnel liquidity list` shows the result',
      );
    });
    purchase = purchases[0] ?? purchase;
  }
  return purchase;
}

/** Limits the order to the provider and price that the person at the terminal has agreed to, if one is there. */
async function agreedOrder({
  input: order,
  client,
  progress,
  json,
  surroundings: { ask },
}: Call<Order>): Promise<Order> {
  if (order.maxPriceSat !== undefined || json || ask === undefined) return order;
  const { amountSat, provider } = order;
  const {
    quotes: [best],
  } = await showing(progress, 'asking LSPs …', () => client.liquidityQuotes({ amountSat, provider }));
  // The node says why nobody sells. The limit keeps it from paying a price that has come up meanwhile.
  if (best?.priceSat === undefined) return { ...order, maxPriceSat: 0n };
  const warning =
    best.cheated === undefined ? '' : `Warning: this LSP has broken an agreement before: ${harmless(best.cheated)}.\n`;
  const offer = `${providerName(best)} asks ${formatSat(best.priceSat)} for a channel of ${formatSat(amountSat)}, leased for ${blocksText(best.leaseBlocks ?? 0)}`;
  if (isYes(await ask(`${warning}${offer}. Buy it? [y/N] `)))
    return { ...order, provider: best.provider, maxPriceSat: best.priceSat };
  throw new NotDoneError(exitStatus.failed, 'channel_not_bought', 'nothing was bought');
}
