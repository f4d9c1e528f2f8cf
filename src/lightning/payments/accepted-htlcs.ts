import type { HtlcLocation, OutgoingHtlc } from '../../../machines/forwarding/circuit.ts';
import { minOf, type Msat } from '../../../protocols/units.ts';
import { isPassing } from './forward-queue.ts';
import type { LiveCircuit } from './live-circuit.ts';
import type { LiveInvoice } from './live-invoice.ts';

/** This node has taken a received HTLC for an invoice or a forward, and the HTLC's end is not irrevocable yet. */
export interface AcceptedHtlc {
  readonly incoming: HtlcLocation & { readonly amountMsat: Msat };
  /** The node loses this if it does not get the HTLC. A forward's fee is no loss. */
  readonly valueMsat: Msat;
  /** A forward has this while its outgoing HTLC is pending. */
  readonly outgoing?: OutgoingHtlc;
}

/** Lists the accepted HTLCs. Those that are being failed are left out, since this node has given nothing for them. */
export function acceptedHtlcs(circuits: Iterable<LiveCircuit>, invoices: Iterable<LiveInvoice>): AcceptedHtlc[] {
  const accepted: AcceptedHtlc[] = [];
  for (const { actor } of circuits) {
    const { incoming, outgoing } = actor.data;
    const valueMsat = minOf(incoming.amountMsat, outgoing.amountMsat);
    if (isPassing(actor.state)) accepted.push({ incoming, valueMsat, outgoing });
    else if (actor.state !== 'failing' && !actor.isFinished) accepted.push({ incoming, valueMsat });
  }
  for (const { actor } of invoices)
    for (const incoming of actor.data.parts) accepted.push({ incoming, valueMsat: incoming.amountMsat });
  return accepted;
}
