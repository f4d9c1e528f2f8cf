/** Asks the node what a payment, a withdrawal or an opening would cost, and binds the call to that answer. */
import type { Msat } from '../../../../protocols/units.ts';
import { isPayeeHidden } from '../../../api/hidden-payee.ts';
import { perVbyte } from '../../../common/feerates.ts';
import { addressIn } from '../../../common/input/bitcoin-address.ts';
import { msatOf, satToMsat } from '../../../common/short-amounts.ts';
import { defaultMaxFeeMsat } from '../../../lightning/payments/sending/fee-limit.ts';
import { ApiFailure } from '../api/failure.ts';
import { isForeign } from '../api/server.ts';
import type { Input, NodeClient, Output } from '../api/types.ts';
import { nameOr, satText, shortId } from '../lib/text.ts';
import { newKey, type Quote } from './spending.ts';

/** The command line warns at the same share. */
export const highFee = (feeMsat: Msat, amountMsat: Msat): string | undefined =>
  feeMsat * 10n > amountMsat ? 'The fee is more than a tenth of the amount.' : undefined;

interface Costs {
  readonly amountMsat: string;
  readonly feeMsat?: string | undefined;
  readonly maxFeeMsat: string;
}

function lightningBill(payee: Quote['facts'], { amountMsat, feeMsat, maxFeeMsat }: Costs) {
  const most = satText(msatOf(amountMsat) + msatOf(maxFeeMsat));
  return {
    facts: {
      ...payee,
      Amount: satText(msatOf(amountMsat)),
      'Expected fee': feeMsat && satText(msatOf(feeMsat)),
      'Fee limit': satText(msatOf(maxFeeMsat)),
      'Total, at most': most,
    },
    warnings: [highFee(msatOf(feeMsat), msatOf(amountMsat))],
    confirm: `Pay at most ${most}`,
  };
}

type Estimate = Omit<Output<'estimatepayment'>, 'feeMsat' | 'paymentHash'>;

/**
 * The quote pays the very invoice that was estimated, so an offer or an address cannot ask for more afterwards. If the
 * request has further ways, the quote pays the request, for the estimated amount.
 */
export async function paymentQuote(client: NodeClient, terms: Input<'estimatepayment'>): Promise<Quote> {
  const estimate = isForeign(client)
    ? await foreignEstimate(client, terms)
    : await client.call('estimatepayment', terms);
  const { invoice, maxFeeMsat, destination, destinationAlias, description, hasOtherWays } = estimate;
  // Anybody can take any alias, so the id stands beside it.
  const node = destinationAlias
    ? `${nameOr(destinationAlias, destination)} (${shortId(destination)})`
    : shortId(destination);
  const payee = {
    'Lightning address': /^[^\s?]+@\S+$/.exec(terms.invoice)?.[0],
    To: isPayeeHidden(estimate) ? 'a hidden node' : node,
    Description: description,
    'If this fails': hasOtherWays ? 'the node tries the other ways that the request offers' : undefined,
  };
  const { quantity: _quantity, payerNote: _note, ...choices } = terms;
  const paid = hasOtherWays ? { ...terms, amountMsat: estimate.amountMsat } : { ...choices, invoice };
  const input = { ...paid, maxFeeMsat, ...newKey(client) };
  return { method: 'pay', input, ...lightningBill(payee, estimate) };
}

/** Decodes a code where an LNURL will not do. */
export async function decodedInvoice(
  client: NodeClient,
  invoice: string,
): Promise<Exclude<Output<'decode'>, { advice: string }>> {
  const decoded = await client.call('decode', { invoice });
  if ('advice' in decoded) throw new ApiFailure('invalid_input', `expected an invoice, got ${decoded.advice}`);
  return decoded;
}

/** Another implementation names no fee beforehand, but keeps to a limit. */
async function foreignEstimate(client: NodeClient, terms: Input<'estimatepayment'>): Promise<Estimate> {
  const { invoice } = terms;
  const { payee = '', description, amountMsat: asked } = await decodedInvoice(client, invoice);
  const amountMsat = terms.amountMsat ?? asked;
  if (amountMsat === undefined || amountMsat !== (asked ?? amountMsat))
    throw new ApiFailure('invalid_input', 'enter an amount if the invoice has none, and otherwise leave it empty');
  const maxFeeMsat = terms.maxFeeMsat ?? defaultMaxFeeMsat(msatOf(amountMsat)).toString();
  return { invoice, destination: payee, description, amountMsat, maxFeeMsat };
}

export async function keysendQuote(
  client: NodeClient,
  name: string,
  { nodeId, amountMsat, ...limit }: Input<'keysend'>,
): Promise<Quote> {
  const terms = {
    nodeId,
    amountMsat,
    maxFeeMsat: limit.maxFeeMsat ?? defaultMaxFeeMsat(msatOf(amountMsat)).toString(),
  };
  const feeMsat = isForeign(client) ? undefined : (await client.call('route', terms)).routes[0]?.feeMsat;
  const bill = lightningBill({ To: `${name} (${shortId(nodeId)})` }, { feeMsat, ...terms });
  return { method: 'keysend', input: { ...terms, ...newKey(client) }, ...bill };
}

export const feeText = (feeSat: string, feeratePerKw: number | undefined): string =>
  satText(satToMsat(feeSat)) + (feeratePerKw === undefined ? '' : ` (${perVbyte(feeratePerKw)})`);

export async function withdrawalQuote(
  client: NodeClient,
  terms: Pick<Input<'withdraw'>, 'amountSat' | 'all' | 'feeratePerKw' | 'utxos'> & { readonly address: string },
): Promise<Quote> {
  const estimate = await client.call('estimatefee', { action: 'withdraw', ...terms });
  const { amountSat, feeSat, feeratePerKw = terms.feeratePerKw } = estimate;
  const maxTotalSat = (BigInt(amountSat) + BigInt(feeSat)).toString();
  const total = satText(satToMsat(maxTotalSat));
  return {
    method: 'withdraw',
    input: { ...terms, feeratePerKw, maxTotalSat, ...newKey(client) },
    facts: {
      To: addressIn(terms.address),
      Amount: satText(satToMsat(amountSat)),
      'On-chain fee': feeText(feeSat, feeratePerKw),
      Total: total,
    },
    warnings: [estimate.reserveWarning, highFee(satToMsat(feeSat), satToMsat(amountSat))],
    confirm: `Send ${total} on chain`,
  };
}

export async function openingQuote(client: NodeClient, name: string, terms: Input<'open'>): Promise<Quote> {
  const { all, utxos, pushMsat } = terms;
  const question = { action: 'open', amountSat: terms.amountSat, all, utxos } as const;
  const estimate = isForeign(client) ? undefined : await client.call('estimatefee', question);
  const { amountSat = terms.amountSat, feeSat, feeratePerKw, reserveWarning } = estimate ?? {};
  // A deposit after the estimate must not go into the channel too.
  const limit = all && { maxTotalSat: (BigInt(amountSat ?? 0) + BigInt(feeSat ?? 0)).toString() };
  const total = satText(satToMsat(amountSat) + satToMsat(feeSat)) + (feeSat === undefined ? ' plus the fee' : '');
  return {
    method: 'open',
    input: { ...terms, ...limit, feeratePerKw, ...newKey(client) },
    facts: {
      Peer: name,
      Capacity: satText(satToMsat(amountSat)),
      Visibility: terms.private === undefined ? undefined : terms.private ? 'private' : 'public',
      'Pushed to the peer': pushMsat && satText(msatOf(pushMsat)),
      'On-chain fee': feeSat && feeText(feeSat, feeratePerKw),
      'From the wallet': total,
    },
    warnings: [reserveWarning, highFee(satToMsat(feeSat), satToMsat(amountSat))],
    confirm: `Open for ${total}`,
  };
}
