import type { HtlcLocation, OutgoingHtlc } from '../../../../machines/forwarding/circuit.ts';
import { minOf, type Msat } from '../../../../protocols/units.ts';
import { isPassing } from '../forwarding/forward-queue.ts';
import type { LiveCircuit } from '../forwarding/live-circuit.ts';
import type { LiveInvoice } from '../receiving/live-invoice.ts';

/** An incoming HTLC that we accepted for an invoice or a forward, and that is not irrevocably resolved yet. */
export interface AcceptedHtlc {
  readonly incoming: HtlcLocation & { readonly amountMsat: Msat };
  /** The amount that we lose if we cannot claim the HTLC. It excludes the forwarding fee. */
  readonly valueMsat: Msat;
  /** The outgoing HTLC of a forward. Set only while that HTLC is pending. */
  readonly outgoing?: OutgoingHtlc;
}

/**
 * Lists the incoming HTLCs that we have accepted, except for those that we are now failing. A failing HTLC puts no
 * money at risk, since we have paid nothing in exchange for it.
 */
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
