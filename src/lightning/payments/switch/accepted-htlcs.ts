import type { HtlcLocation, OutgoingHtlc } from '../../../../machines/forwarding/circuit.ts';
import { isSettledByHook } from '../../../../machines/forwarding/interception.ts';
import { minOf, type Msat } from '../../../../protocols/units.ts';
import { isPassing } from '../forwarding/forward-queue.ts';
import type { LiveCircuit } from '../forwarding/live-circuit.ts';
import type { LiveInvoice } from '../receiving/live-invoice.ts';

/** An incoming HTLC that we accepted for an invoice or a forward, and that is not irrevocably resolved yet. */
export interface AcceptedHtlc {
  readonly incoming: HtlcLocation & { readonly amountMsat: Msat; readonly cltvExpiry?: number };
  /** The amount that we lose if we cannot claim the HTLC. It excludes the forwarding fee. */
  readonly valueMsat: Msat;
  /** The outgoing HTLC of a forward. Set only while that HTLC is pending. */
  readonly outgoing?: OutgoingHtlc;
  /** True for a part of an incomplete MPP set, or a forward that waits. We can still fail it without any loss. */
  readonly isUndecided?: boolean;
  readonly acceptedAtMs?: number | undefined;
}

/** Says what an incoming HTLC is for. */
export interface HtlcUse {
  readonly purpose: 'forward' | 'invoice' | 'spontaneous';
  /** True if the HTLC is a part of an MPP set that still lacks other parts. */
  readonly isUndecided?: boolean;
  /** If the HTLC completes an MPP set, these are the other parts. */
  readonly earlierParts?: readonly AcceptedHtlc['incoming'][];
}

/**
 * Lists the incoming HTLCs that we have accepted, except for those that we are now failing. A failing HTLC puts no
 * money at risk, since we have paid nothing in exchange for it.
 */
export function acceptedHtlcs(circuits: Iterable<LiveCircuit>, invoices: Iterable<LiveInvoice>): AcceptedHtlc[] {
  const accepted: AcceptedHtlc[] = [];
  for (const { actor, createdAtMs: acceptedAtMs } of circuits) {
    const {
      state,
      data: { incoming, outgoing },
    } = actor;
    const valueMsat = minOf(incoming.amountMsat, outgoing.amountMsat);
    if (isPassing(state)) accepted.push({ incoming, valueMsat, acceptedAtMs, outgoing });
    // A hook may settle at any time, and may have paid for the whole incoming amount.
    else if (state === 'intercepted' || (state === 'settling' && isSettledByHook(actor.data)))
      accepted.push({ incoming, valueMsat: incoming.amountMsat, acceptedAtMs });
    else if (state !== 'failing' && !actor.isFinished)
      accepted.push({ incoming, valueMsat, acceptedAtMs, isUndecided: state !== 'settling' });
  }
  for (const { actor } of invoices) {
    const isUndecided = actor.state === 'collecting';
    for (const incoming of actor.data.parts)
      accepted.push({ incoming, valueMsat: incoming.amountMsat, acceptedAtMs: incoming.accepted?.atMs, isUndecided });
  }
  return accepted;
}
