/** Tells the maker of an invoice or an offer whether it can be paid. */
import { bytesOf } from '../../../protocols/hex.ts';
import type { InvoiceRecord } from '../../lightning/payments/records.ts';
import type { Obstacle } from '../../lightning/slots.ts';
import type { Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { isAllowed } from '../rights.ts';
import type { Token } from '../tokens/token.ts';
import { aliasOf } from './channels/shown-channel.ts';
import { defined, newInvoiceView } from './payments/payment-views.ts';

type Notes = Pick<Output<'invoice'>, 'unpayable' | 'inboundWarning'>;

/** A token that may only make invoices must not learn what the channels hold. */
const WITHOUT_AMOUNTS = {
  possible: 'since the node has little inbound liquidity to spare',
  passing: 'now, since the node cannot receive it for the moment',
  lasting: 'yet, since the node cannot receive it. `runnel doctor` shows the operator the cause and the fix',
} as const;

export function obstacleNotes(obstacle: Obstacle | undefined, caller: Token | undefined, what = 'invoice'): Notes {
  if (obstacle === undefined) return {};
  const { kind } = obstacle;
  const reason = isAllowed(caller, ['read']) ? obstacle.reason : WITHOUT_AMOUNTS[kind];
  if (kind === 'possible') return { inboundWarning: `a payment of this ${what} may fail ${reason}` };
  return { unpayable: true, inboundWarning: `this ${what} cannot be paid ${reason}` };
}

function jitNote(node: ApiNode, paymentHash: string): Pick<Output<'invoice'>, 'jit'> {
  const purchase = node.slots.purchases.get(paymentHash);
  if (purchase?.kind !== 'jit') return {};
  const { provider, priceMsat, feePpm, leaseBlocks } = purchase;
  return { jit: defined({ provider, alias: aliasOf(node, provider), priceMsat, feePpm, leaseBlocks }) };
}

/** Returns the channel that a new invoice buys, or else the warning if it cannot be paid. */
export const inboundNotes = (
  node: ApiNode,
  { paymentHash, amountMsat }: Pick<Output<'invoice'>, 'paymentHash' | 'amountMsat'>,
  caller: Token | undefined,
): Notes & Pick<Output<'invoice'>, 'jit'> => ({
  ...jitNote(node, paymentHash),
  ...obstacleNotes(node.slots.inbound.obstacleOfNew(bytesOf(paymentHash), amountMsat), caller),
});

/** Shows an earlier invoice. If the caller may make invoices, one that cannot be paid is first written anew. */
export async function renewedView(
  node: ApiNode,
  stored: InvoiceRecord,
  caller: Token | undefined,
): Promise<Output<'invoice'>> {
  const { inbound } = node.slots;
  const invoice = isAllowed(caller, ['invoice']) ? await inbound.renew(stored) : stored;
  const view = newInvoiceView(invoice);
  return { ...view, ...jitNote(node, view.paymentHash), ...obstacleNotes(inbound.obstacleOf(invoice), caller) };
}
