/** The commands that buy inbound liquidity. */
import { harmless } from '../../../protocols/harmless-text.ts';
import { commands } from '../../cli/command.ts';
import { exitStatus, NotDoneError } from '../../cli/exit.ts';
import { showing } from '../../cli/follow.ts';
import { satCell } from '../../cli/render/cells.ts';
import { blocksText, feeText, providerName } from '../../cli/render/providers.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { list, table } from '../../common/text.ts';
import type { Output } from '../all/contract.ts';

/** A node that sells nothing answers with JSON-RPC's error for an unknown method. */
const refusalText = (refusal: string): string =>
  /(^|: )method not found$/i.test(refusal) ? 'sells no channels' : `gave no quote: ${refusal}`;

export function renderQuotes({ quotes }: Output<'liquidityQuotes'>): string {
  const rows = quotes.map((quote) => [
    providerName(quote),
    satCell(quote.priceSat),
    quote.leaseBlocks === undefined ? undefined : blocksText(quote.leaseBlocks),
    quote.jit && feeText(quote.jit.minFeeMsat, quote.jit.feePpm),
    quote.numChannels,
    satCell(quote.capacitySat),
    blocksText(quote.ageBlocks),
    quote.numDelivered,
  ]);
  const notes = quotes.flatMap((quote) => [
    ...(quote.refusal === undefined ? [] : [`${providerName(quote)} ${refusalText(quote.refusal)}.`]),
    ...(quote.jitRefusal === undefined
      ? []
      : [`${providerName(quote)} has no just-in-time channel for this node: ${quote.jitRefusal}.`]),
    ...(quote.cheated === undefined
      ? []
      : [`${providerName(quote)} has broken an agreement before: ${quote.cheated}.`]),
  ]);
  const none =
    'No LSP is known. Connect to a peer with `runnel connect` and wait for its gossip, or name one with --provider.';
  const titles = ['LSP', 'PRICE', 'LEASE', 'JUST IN TIME', 'ITS CHANNELS', 'ITS CAPACITY', 'AGE', 'DELIVERED'];
  return [table(titles, rows, none), ...notes.map((note) => harmless(note))].join('\n');
}

const renderLiquidityPurchase = (purchase: Output<'liquidityBuy'>): string =>
  list({
    purchase: purchase.paymentHash,
    state: purchase.text,
    LSP: providerName(purchase),
    capacity: purchase.capacitySat === undefined ? undefined : formatSat(purchase.capacitySat),
    price: formatMsat(purchase.priceMsat),
    lease:
      purchase.leaseEndHeight === undefined
        ? blocksText(purchase.leaseBlocks)
        : `until block ${purchase.leaseEndHeight}`,
    channel: purchase.channelId,
    invoice: purchase.invoice,
  });

function renderLiquidityPurchases({ purchases, limits }: Output<'liquidityPurchases'>): string {
  const rows = purchases.map((purchase) => [
    purchase.paymentHash.slice(0, 8),
    purchase.kind,
    providerName(purchase),
    satCell(purchase.capacitySat),
    formatMsat(purchase.feePaidMsat || purchase.priceMsat),
    purchase.leaseEndHeight,
    purchase.text,
  ]);
  const titles = ['PURCHASE', 'KIND', 'LSP', 'CAPACITY', 'PRICE', 'LEASED TO BLOCK', 'STATE'];
  const parts = [
    table(titles, rows, 'This node has bought no channel. `runnel liquidity quotes 1000000` shows what one costs.'),
  ];
  for (const { paymentHash, invoice } of purchases)
    if (invoice !== undefined) parts.push(`Any wallet can pay for ${paymentHash.slice(0, 8)}:\n${harmless(invoice)}`);
  if (limits !== undefined && limits.maxPriceSat > 0n)
    parts.push(
      list({
        'spent in 30 days': `${formatMsat(limits.spentMsat)} of ${formatSat(limits.monthlyBudgetSat)}`,
        'received on trust': `${formatMsat(limits.trustedMsat)} of ${formatSat(limits.maxTrustedSat)}`,
      }),
    );
  return parts.join('\n\n');
}

/** Throws unless the channel is there, so that a script can rely on the exit status. */
function checkPurchase({ state, text }: Output<'liquidityBuy'>): void {
  if (state === 'leased' || state === 'ended') return;
  if (state === 'ordered')
    throw new NotDoneError(exitStatus.inFlight, 'order_under_way', text, 'pay its invoice with any wallet');
  throw new NotDoneError(exitStatus.failed, 'channel_not_bought', text, '`runnel liquidity quotes` shows other LSPs');
}

export const buying = commands({
  topic: { word: 'liquidity', title: 'Inbound liquidity', after: 'splicing' },
  groups: { liquidity: 'Buy and sell inbound liquidity' },
  entries: {
    liquidityQuotes: {
      text: renderQuotes,
      answer: ({ client, progress, input }) => showing(progress, 'asking LSPs …', () => client.liquidityQuotes(input)),
    },
    liquidityBuy: {
      text: renderLiquidityPurchase,
      answer: async (call) => (await import('./commands/buy.ts')).buyLiquidity(call),
      after: checkPurchase,
    },
    liquidityPurchases: { text: renderLiquidityPurchases },
  },
});
