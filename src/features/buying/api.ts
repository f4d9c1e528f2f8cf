import type { Purchase } from '../../../machines/liquidity/purchase.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { MAX_MSAT, minOf, toMsat, toSatFloor, type NodeId } from '../../../protocols/units.ts';
import { aliasOf } from '../../api/answers/channels/shown-channel.ts';
import { defined, seconds } from '../../api/answers/payments/payment-views.ts';
import type { NodeNames } from '../../api/answers/reads.ts';
import { findNode, type KnownNodes } from '../../api/answers/refs/find-node.ts';
import { ApiError } from '../../api/api-error.ts';
import type { Answers } from '../../api/method.ts';
import { isAllowed, requireRight } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import type { Output } from '../all/contract.ts';
import type { Buyer } from './buyer.ts';
import type { methods } from './contract.ts';
import { smallestSat } from './menus.ts';
import type { Quote } from './quotes.ts';

const STATE_TEXTS: Readonly<Record<Purchase['state'], string>> = {
  ordered: 'the order waits for its payment',
  paying: 'the payment waits for the LSP to open the channel',
  paid: 'the LSP is paid, and has yet to open the channel',
  offered: 'paying the invoice buys a just-in-time channel, if the LSP opens it',
  receiving: 'the payment is arriving',
  confirming: 'the channel waits for its confirmations',
  overdue: 'the LSP is overdue',
  leased: 'the channel is open',
  ended: 'the lease is over',
  refunded: 'the LSP opened no channel, and refunded the payment',
  unpaid: 'the order was not paid',
  cheated: 'the LSP has broken the agreement',
};

/** The API's methods that buy inbound liquidity. */
export function liquidityApi(node: KnownNodes, buyer: Buyer): Answers<typeof methods> {
  const providerOf = (ref: string | undefined, caller: Token | undefined): NodeId | undefined => {
    if (ref === undefined) return undefined;
    const provider = findNode(node, ref);
    const { providers } = buyer.settings;
    if (providers.length > 0 && !providers.includes(provider))
      requireRight(caller, 'all', 'an LSP that is not in liquidity.providers');
    return provider;
  };
  return {
    liquidityQuotes: async ({ amountSat, provider }, caller) => {
      const quotes = await buyer.quotes.get(amountSat, providerOf(provider, caller), caller !== undefined);
      return { quotes: quotes.map((quote) => quoteView(node, quote)) };
    },
    liquidityBuy: async ({ provider, ...input }, caller) =>
      purchaseView(
        node,
        await buyer.orders.place({ ...input, provider: providerOf(provider, caller), tokenId: caller?.id }),
      ),
    liquidityPurchases: async ({ paymentHash: digits = '' }, caller) => {
      // A token that may only pay follows its own order by the whole hash, which it alone was told.
      if (digits.length < 64) requireRight(caller, ['read'], 'the list of purchases');
      const {
        purchases,
        trust,
        settings: { providers: _providers, addresses: _addresses, delays: _delays, ...settings },
      } = buyer;
      const found = purchases.all().filter(({ paymentHash }) => hexOf(paymentHash).startsWith(digits));
      if (digits !== '' && found.length === 0)
        throw new ApiError('notFound', 'purchase_unknown', `no purchase has the payment hash ${digits}`, {
          hint: '`runnel liquidity list` shows all purchases',
        });
      const limits = { ...settings, spentMsat: purchases.spentMsat(), trustedMsat: trust.trustedMsat() };
      return {
        purchases: found.reverse().map((purchase) => purchaseView(node, purchase)),
        ...(isAllowed(caller, ['read']) && { limits }),
      };
    },
  };
}

const quoteView = (node: NodeNames, { order, jit, ...known }: Quote): Output<'liquidityQuotes'>['quotes'][number] =>
  defined({
    ...known,
    alias: aliasOf(node, known.provider),
    priceSat: order && toSatFloor(order.priceMsat),
    leaseBlocks: order?.leaseBlocks,
    jit: jit && {
      minFeeMsat: jit.min_fee_msat,
      feePpm: jit.proportional,
      minPaymentMsat: toMsat(smallestSat(jit)),
      maxPaymentMsat: minOf(jit.max_payment_size_msat, MAX_MSAT),
      leaseBlocks: jit.min_lifetime,
    },
  });

function purchaseView(node: NodeNames, purchase: Purchase): Output<'liquidityBuy'> {
  const {
    kind,
    provider,
    state,
    problem,
    priceMsat,
    feePaidMsat,
    capacitySat,
    leaseBlocks,
    leaseEndHeight,
    channelId,
  } = purchase;
  return defined({
    paymentHash: hexOf(purchase.paymentHash),
    kind,
    provider,
    alias: aliasOf(node, provider),
    state,
    text: problem === undefined ? STATE_TEXTS[state] : `${STATE_TEXTS[state]}: ${problem}`,
    automatic: purchase.isAutomatic,
    priceMsat,
    feePaidMsat,
    capacitySat,
    leaseBlocks,
    leaseEndHeight,
    channelId,
    invoice: state === 'ordered' ? purchase.invoice : undefined,
    createdAt: seconds(purchase.createdMs),
    expiresAt: seconds(purchase.expiresMs),
  });
}
