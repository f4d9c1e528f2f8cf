import type { CircuitState } from '../../../../machines/forwarding/forwarding.machine.ts';
import { isSettledByHook } from '../../../../machines/forwarding/interception.ts';
import type { PaymentsNotice } from '../records.ts';
import type { LiveCircuit } from './live-circuit.ts';

const LOSSES: Partial<Record<CircuitState, string>> = {
  stranded: 'the incoming HTLC of a forward was lost on chain while the outgoing HTLC is still in flight',
  lost: 'the outgoing HTLC of a forward was paid, but the incoming HTLC was not',
};

const LOST_BY_HOOK = 'a hook has settled a forward, but its incoming HTLC went back to the payer on chain';

/** Returns a `loss` notice if we have lost, or may lose, the amount of this forward. Otherwise returns undefined. */
export function lossNotice({ actor: { state, data } }: LiveCircuit, key: string): PaymentsNotice | undefined {
  const reason = state === 'lost' && isSettledByHook(data) ? LOST_BY_HOOK : LOSSES[state];
  if (reason === undefined) return undefined;
  const { paymentHash, outgoing } = data;
  return { type: 'loss', key, reason, paymentHash, amountMsat: outgoing.amountMsat, isCertain: state === 'lost' };
}
