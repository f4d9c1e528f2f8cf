import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { readBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import type { Approval } from '../../../../protocols/signer/messages.ts';
import { maxOf, toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import { addressToScript, bitcoinNetwork } from '../../../bitcoin/wallet/address.ts';
import { UsageError } from '../../../cli/exit.ts';
import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { readAmountIn } from '../../../common/input/amounts.ts';
import { addressIn } from '../../../common/input/bitcoin-address.ts';
import { codeIn, kindOf } from '../../../common/input/payment-code.ts';
import { json } from '../../../common/text.ts';
import { signerFolder } from '../../../daemon/signer/files.ts';
import { askSigner } from './ask.ts';

const EXAMPLE = 'runnel signer approve <invoice>, or runnel signer approve <address> 500000';

interface Described extends Approval {
  readonly words: string;
}

export async function approve(call: Parameters<LocalVerb['run']>[0]): Promise<void> {
  const { args, options, namedDataDir, json: asJson, surroundings } = call;
  const [given = '', amount] = args;
  const [amountMsat, maxFeeMsat] = [amount, options.maxFee].map((text) =>
    typeof text === 'string' ? toMsat(readAmountIn('sat', text)) : undefined,
  );
  const folder = signerFolder(namedDataDir);
  const code = codeIn(given, ['bolt11', 'bolt12Invoice']);
  const described = async (): Promise<Described> => {
    // `runnel signer status` names an approved payment by its hash.
    if (amountMsat === 0n && /^[0-9a-f]{64}$/.test(code))
      return { kind: 'payment', subject: bytesOf(code), amountMsat, words: '' };
    if (kindOf(code) !== undefined) return paymentOf(code, amountMsat, maxFeeMsat);
    if (maxFeeMsat !== undefined)
      throw new UsageError("--max-fee is for invoices: a withdrawal's fee counts towards daily_fee_limit_sat", EXAMPLE);
    return withdrawalOf(addressIn(given), (await askSigner(folder)).network, amountMsat);
  };
  const { words, ...approval } = await described();
  const { approvals } = await askSigner(folder, [{ type: 'approve', ...approval }]);
  const done =
    approval.amountMsat === 0n
      ? `The signer has no approval for this ${approval.kind} any more.`
      : `Approved, once and for 24 hours: ${words}.\nNow make the ${approval.kind} on the node as usual.`;
  surroundings.out(`${asJson ? json({ approvals }) : done}\n`);
}

function withdrawalOf(address: string, network: string, amountMsat: Msat | undefined): Described {
  const subject = addressToScript(address, bitcoinNetwork(network));
  if (amountMsat === undefined)
    throw new UsageError('expected the amount of the withdrawal after the address', EXAMPLE);
  return { kind: 'withdrawal', subject, amountMsat, words: `up to ${formatMsat(amountMsat)} to ${address}` };
}

function paymentOf(code: string, givenMsat: Msat | undefined, maxFeeMsat: Msat | undefined): Described {
  const { paymentHash, payee, askedMsat } = termsOf(code);
  // Whoever pays an invoice learns its preimage, and could then take all that the approval allows beyond that payment.
  if (askedMsat === undefined)
    throw new UsageError(
      'this invoice has no amount, so a thief could pay it with 1 sat: ask for one with an amount',
      EXAMPLE,
    );
  if (givenMsat !== undefined && givenMsat !== 0n && givenMsat !== askedMsat)
    throw new UsageError(`this invoice is for ${formatMsat(askedMsat)}: leave the amount out`, EXAMPLE);
  const paidMsat = givenMsat ?? askedMsat;
  // The default is that of `runnel pay`.
  const feeMsat = paidMsat === 0n ? 0n : (maxFeeMsat ?? toMsat(toSatCeil(maxOf(paidMsat / 100n, 5_000n))));
  const words = `${formatMsat(paidMsat)} to the node ${hexOf(payee)}, and up to ${formatMsat(feeMsat)} in routing fees`;
  return { kind: 'payment', subject: paymentHash, amountMsat: paidMsat + feeMsat, words };
}

function termsOf(code: string): { paymentHash: Uint8Array; payee: Uint8Array; askedMsat: Msat | undefined } {
  if (kindOf(code) === 'bolt11') {
    const { paymentHash, payeeNodeId, amountMsat } = decodeInvoice(code);
    return { paymentHash, payee: payeeNodeId, askedMsat: amountMsat };
  }
  if (kindOf(code) !== 'bolt12Invoice')
    throw new UsageError(
      'expected an invoice or a Bitcoin address: ask the payee for an invoice, which fixes the payment hash',
      EXAMPLE,
    );
  const { invoicePaymentHash, invoiceNodeId, invoiceAmountMsat } = readBolt12Invoice(code);
  return { paymentHash: invoicePaymentHash, payee: invoiceNodeId, askedMsat: invoiceAmountMsat };
}
