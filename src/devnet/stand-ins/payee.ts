/** Lets stand-ins issue invoices, and checks the parts that arrive by the rules of a whole node (`machines/invoice`). */
import { equals } from 'uint8arrays';
import type { InvoiceData, InvoicePart } from '../../../machines/invoice/invoice.ts';
import { completesSet, partFailure, totalMsatOf, unknownDetails } from '../../../machines/invoice/rules.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { encodeInvoice } from '../../../protocols/invoice/encode.ts';
import type { FailureMessage } from '../../../protocols/onion/failures.ts';
import type { FinalPayload } from '../../../protocols/onion/payload.ts';
import type { Msat } from '../../../protocols/units.ts';
import { INVOICE_FEATURES, MIN_FINAL_CLTV_EXPIRY_DELTA } from '../../lightning/payments/receiving/invoice-maker.ts';
import type { Run } from './network.ts';
import type { Htlc, NetworkState } from './state.ts';

export function issueInvoice(
  { keyed, state, randomBytes, clock }: Run,
  node: number,
  {
    amountMsat,
    description,
    expirySeconds,
  }: { amountMsat?: Msat | undefined; description: string; expirySeconds: number },
): { readonly invoice: string; readonly paymentHash: string } {
  const [preimage, paymentSecret, timestamp] = [randomBytes(32), randomBytes(32), Math.floor(clock.now() / 1_000)];
  const paymentHash = sha256(preimage);
  const fields = { timestamp, paymentHash, paymentSecret, description, expirySeconds, features: INVOICE_FEATURES };
  const terms = {
    minFinalCltvExpiryDelta: MIN_FINAL_CLTV_EXPIRY_DELTA,
    ...(amountMsat !== undefined && { amountMsat }),
  };
  const invoice = encodeInvoice({ currency: 'bcrt', ...fields, ...terms }, (hash) =>
    secp256k1.signRecoverable(hash, keyed.secretKey(node)),
  );
  const expiresAtMs = 1_000 * (timestamp + expirySeconds);
  state.invoices[hexOf(paymentHash)] = { node, preimage, paymentSecret, amountMsat, expiresAtMs };
  return { invoice, paymentHash: hexOf(paymentHash) };
}

export type Verdict =
  | { readonly type: 'fail'; readonly failure: FailureMessage }
  | { readonly type: 'wait'; readonly totalMsat: Msat }
  | { readonly type: 'fulfill'; readonly preimage: Uint8Array };

/** `earlier` has the parts of the same payment that the payee has accepted (BOLT 4, "Basic Multi-Part Payments"). */
export function judgePart(
  { invoices, blockHeight }: NetworkState,
  htlc: Htlc,
  { amtToForwardMsat, outgoingCltvValue, paymentData, keysendPreimage }: FinalPayload,
  earlier: readonly Htlc[],
  nowMs: number,
): Verdict {
  const { paymentHash } = htlc;
  const unknown = { type: 'fail', failure: unknownDetails(htlc, blockHeight) } as const;
  const open = invoices[hexOf(paymentHash)];
  const isKeysend = keysendPreimage !== undefined && equals(sha256(keysendPreimage), paymentHash);
  const preimage = open?.node === htlc.node ? open.preimage : isKeysend ? keysendPreimage : undefined;
  if (preimage === undefined) return unknown;
  const partOf = ({ serial, amountMsat, cltvExpiry }: Htlc, forwardMsat: Msat): InvoicePart => {
    return { channelIndex: 0, id: BigInt(serial), amountMsat, cltvExpiry, amtToForwardMsat: forwardMsat };
  };
  const accepted = earlier.flatMap((each) => (each.phase.name === 'accepted' ? { each, ...each.phase } : []));
  const invoice: InvoiceData = {
    paymentHash,
    paymentSecret: open?.paymentSecret,
    amountMsat: open?.amountMsat,
    expiresAtMs: open?.expiresAtMs,
    minFinalCltvExpiryDelta: MIN_FINAL_CLTV_EXPIRY_DELTA,
    isHold: false,
    parts: accepted.map((part) => partOf(part.each, part.amtToForwardMsat)),
    totalMsat: accepted[0]?.totalMsat,
    deadlineMs: undefined,
    receivedMsat: undefined,
    paidAtMs: undefined,
  };
  const [part, payment] = [partOf(htlc, amtToForwardMsat), open && paymentData];
  const event = {
    type: 'partArrived',
    part,
    amtToForwardMsat,
    outgoingCltvValue,
    payment,
    blockHeight,
    nowMs,
  } as const;
  const [failure, totalMsat] = [partFailure(invoice, event), totalMsatOf(event)];
  if (failure !== undefined) return { type: 'fail', failure };
  if (totalMsat !== (invoice.totalMsat ?? totalMsat)) return unknown;
  return completesSet(invoice, event) ? { type: 'fulfill', preimage } : { type: 'wait', totalMsat };
}
