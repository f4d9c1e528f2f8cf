/** Answers the commands of NIP-47, "Commands". */
import type { z } from 'zod';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import { minOf } from '../../../protocols/units.ts';
import { coreContract, type Input } from '../../api/contract.ts';
import { isAllowed, rights, type Needs } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import { unlessDamaged } from '../../common/storage/damaged-rows.ts';
import { MIN_FINAL_CLTV_EXPIRY_DELTA } from '../../lightning/payments/receiving/invoice-maker.ts';
import { extensionsOf } from './envelope.ts';
import { NwcError } from './errors.ts';
import * as schemas from './params.ts';
import { invoiceOrder, keysendOrder, type PayOrder } from './paying.ts';
import type { TransactionQuery } from './store.ts';
import type { Changed, Transaction, Wallet } from './wallet.ts';

export interface Call {
  readonly wallet: Wallet;
  readonly token: Token;
  readonly params: unknown;
  /** The connection's Lightning address. */
  readonly lud16: string | undefined;
}

export type Command = { readonly needs: Needs } & (
  | { readonly read: (call: Call) => object }
  | { readonly change: (call: Call) => Promise<object> }
  | { readonly pay: (call: Call) => PayOrder }
);

/** Thrown if a connection has no such transaction. An app takes that to mean that nothing was paid. */
export class NotFound extends NwcError {
  readonly paymentHash: string;

  constructor(paymentHash: string) {
    super('NOT_FOUND', `this connection has no transaction with the payment hash ${paymentHash}`);
    this.paymentHash = paymentHash;
  }
}

/** An archived transaction was paid, so it must not be reported as `NOT_FOUND`. */
const notFound = ({ node }: Wallet, paymentHash: string): Error =>
  node.payments.archived.errorFor(['invoice', 'payment'], paymentHash) ?? new NotFound(paymentHash);

/** NIP-47, "Metadata": relays need carry only 64 kB. Padding and base64 make 55 kB of this much. */
const MAX_PAGE_BYTES = 40_000;
const [USUAL_PAGE_LENGTH, MAX_PAGE_LENGTH] = [20, 50];
const MAX_DESCRIPTION_BYTES = 639;
/** Apps that mean "for ever" send times that do not fit in milliseconds. */
const LAST_SECOND = 2 ** 40;
const NETWORKS: Readonly<Record<string, string>> = { main: 'mainnet', test: 'testnet', testnet4: 'testnet' };
const RENEWALS = { hour: 'hourly', day: 'daily', week: 'weekly', month: 'monthly', total: 'never' } as const;

export const commands: ReadonlyMap<string, Command> = new Map<string, Command>([
  ['get_info', { needs: rights, read: getInfo }],
  ['get_balance', { needs: rights, read: getBalance }],
  ['get_budget', { needs: rights, read: getBudget }],
  ['lookup_invoice', { needs: rights, read: lookupInvoice }],
  ['list_transactions', { needs: rights, read: listTransactions }],
  ['make_invoice', { needs: coreContract.invoice.needs, change: makeInvoice }],
  ['make_hold_invoice', { needs: coreContract.holdinvoice.needs, change: makeHoldInvoice }],
  ['settle_hold_invoice', { needs: coreContract.settleinvoice.needs, change: settleHoldInvoice }],
  ['cancel_hold_invoice', { needs: coreContract.cancelinvoice.needs, change: cancelHoldInvoice }],
  ['pay_invoice', { needs: coreContract.pay.needs, pay: invoiceOrder }],
  ['pay_keysend', { needs: coreContract.keysend.needs, pay: keysendOrder }],
]);

export const methodsOf = (token: Token): string[] =>
  [...commands].filter(([, { needs }]) => isAllowed(token, needs)).map(([name]) => name);

export const notificationsOf = (token: Token): string[] => [
  ...(isAllowed(token, ['read', 'invoice']) ? ['payment_received', 'hold_invoice_accepted'] : []),
  ...(isAllowed(token, ['read', 'pay']) ? ['payment_sent'] : []),
];

const byteLength = (text: string): number => new TextEncoder().encode(text).length;

function getInfo({ wallet: { node }, token, lud16 }: Call): object {
  const { profile, chainName } = node.options;
  const [methods, notifications] = [methodsOf(token), notificationsOf(token)];
  return {
    // An invoice shows the node's id anyway. An app that may only pay need not learn it.
    ...(isAllowed(token, ['read', 'invoice']) && {
      alias: profile.alias,
      color: `#${hexOf(profile.rgbColor)}`,
      pubkey: node.nodeId,
    }),
    network: NETWORKS[chainName] ?? chainName,
    block_height: node.height,
    block_hash: node.feed.tip?.hash,
    methods,
    notifications,
    extensions: extensionsOf(methods, notifications),
    // Alby's apps read the address here too.
    lud16,
  };
}

function getBalance({ wallet, token }: Call): object {
  const allMsat = wallet.spendableMsat();
  return { balance: Number(isAllowed(token, ['read']) ? allMsat : minOf(allMsat, wallet.budgetLeftMsat(token))) };
}

/** A budget's period slides, so the answer lacks the date of renewal that NWC-13 requires. Alby's apps do without it. */
function getBudget({ wallet, token }: Call): object {
  if (token.budget === undefined) return {};
  return {
    used_budget: Number(wallet.node.payments.spentMsat(token)),
    total_budget: Number(token.budget.amountMsat),
    renewal_period: RENEWALS[token.budget.per],
  };
}

function lookupInvoice({ wallet, token, params }: Call): Transaction {
  const { payment_hash, invoice } = schemas.lookupInvoice.parse(params);
  const paymentHash = invoice === undefined ? payment_hash : hexOf(decodeInvoice(invoice).paymentHash);
  if (paymentHash === undefined) throw new NwcError('OTHER', 'expected payment_hash or invoice');
  const keys = (['incoming', 'outgoing'] as const).map((type) => ({ type, paymentHash }));
  // A stranger can give a payment the hash of an invoice. Neither may then make the other look paid or failed.
  const own = keys.filter((key) => wallet.record(key)?.tokenId === token.id);
  const seen = (among: typeof keys): Transaction[] =>
    among.flatMap((key) => unlessDamaged(() => wallet.transaction(token, key)) ?? []);
  const named = seen(keys).find(
    (each) => invoice !== undefined && each.invoice?.toLowerCase() === invoice.toLowerCase(),
  );
  const best = named ?? mostTelling(seen(own)) ?? mostTelling(seen(keys));
  if (best === undefined) throw notFound(wallet, paymentHash);
  return best;
}

/** Chooses between an invoice and a payment with one hash. An unpaid invoice must not hide that money has left. */
function mostTelling(found: readonly Transaction[]): Transaction | undefined {
  const [incoming, outgoing] = ['incoming', 'outgoing'].map((type) => found.find((each) => each['type'] === type));
  const hasLeft = outgoing?.state === 'pending' || (outgoing?.state === 'settled' && incoming?.state !== 'settled');
  return hasLeft ? outgoing : (incoming ?? outgoing);
}

function listTransactions({ wallet, token, params }: Call): object {
  const asked = schemas.listTransactions.parse(params);
  const side = (type: 'incoming' | 'outgoing'): TransactionQuery['incoming'] => {
    if ((asked.type ?? type) !== type) return 'none';
    return asked.unpaid === true || asked[`unpaid_${type}`] === true ? 'all' : 'paid';
  };
  const keys = wallet.store.transactions({
    tokenId: isAllowed(token, ['read']) ? undefined : token.id,
    incoming: side('incoming'),
    outgoing: side('outgoing'),
    fromMs: Math.min(asked.from ?? 0, LAST_SECOND) * 1_000,
    untilMs: Math.min(asked.until ?? Infinity, LAST_SECOND) * 1_000 + 999,
    offset: asked.offset ?? 0,
    limit: Math.min(asked.limit ?? USUAL_PAGE_LENGTH, MAX_PAGE_LENGTH),
  });
  const page = keys.flatMap((key) => wallet.transaction(token, key) ?? []);
  if (byteLength(JSON.stringify(page)) <= MAX_PAGE_BYTES) return { transactions: page };
  // LNbits takes a short page for the last one, so the texts go before any transaction does.
  const bare = page.map((transaction) => ({ ...transaction, description: '', metadata: undefined }));
  let bytes = 0;
  return { transactions: bare.filter((each) => (bytes += byteLength(JSON.stringify(each))) <= MAX_PAGE_BYTES) };
}

function termsOf(asked: z.output<typeof schemas.makeInvoice>): Input<'invoice'> {
  const { amount, description, description_hash: descriptionHash, expiry } = asked;
  // LNbits sends the whole text beside its hash, such as a zap request or a picture.
  const isTooLong = descriptionHash !== undefined && byteLength(description ?? '') > MAX_DESCRIPTION_BYTES;
  return {
    amountMsat: amount,
    description: isTooLong ? undefined : description,
    descriptionHash,
    expirySeconds: expiry,
  };
}

/** NIP-47 has no field for a warning. An app that does not know this one ignores it. */
function made({ wallet, token }: Call, { paymentHash, inboundWarning }: Changed, metadata: string | undefined): object {
  const key = { type: 'incoming', paymentHash } as const;
  wallet.store.addTransaction(token.id, key, metadata);
  return { ...wallet.transaction(token, key), warning: inboundWarning };
}

async function makeInvoice(call: Call): Promise<object> {
  const asked = schemas.makeInvoice.parse(call.params);
  return made(call, await call.wallet.change(call.token, 'invoice', termsOf(asked)), asked.metadata);
}

async function makeHoldInvoice(call: Call): Promise<object> {
  const asked = schemas.makeHoldInvoice.parse(call.params);
  const { payment_hash: paymentHash, min_cltv_expiry_delta: delta } = asked;
  const holdBlocks = delta && Math.max(1, delta - MIN_FINAL_CLTV_EXPIRY_DELTA);
  const terms = { ...termsOf(asked), paymentHash, holdBlocks };
  return made(call, await call.wallet.change(call.token, 'holdinvoice', terms), asked.metadata);
}

/** A token of the API may cancel any invoice, but a connection ends only its own. */
function ownInvoice({ wallet, token }: Call, paymentHash: string): string {
  if (wallet.invoice(paymentHash)?.tokenId !== token.id) throw notFound(wallet, paymentHash);
  return paymentHash;
}

async function settleHoldInvoice(call: Call): Promise<object> {
  const { preimage } = schemas.settleHoldInvoice.parse(call.params);
  const paymentHash = ownInvoice(call, hexOf(sha256(bytesOf(preimage))));
  await call.wallet.change(call.token, 'settleinvoice', { paymentHash, preimage });
  return {};
}

async function cancelHoldInvoice(call: Call): Promise<object> {
  const paymentHash = ownInvoice(call, schemas.cancelHoldInvoice.parse(call.params).payment_hash);
  await call.wallet.change(call.token, 'cancelinvoice', { paymentHash });
  return {};
}
