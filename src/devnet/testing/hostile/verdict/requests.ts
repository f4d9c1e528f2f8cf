/** Checks that each payment request which went out without a warning was paid, if an honest payer had a route. */
import { formatMsat } from '../../../../common/amounts.ts';
import type { Trial } from '../owners/witness.ts';
import type { Evidence } from './evidence.ts';

/** A payment that never reached the payee had no route, unless the payer had a channel for it, or no peer could have sent it. */
function causeOf({ amountMsat, peersMsat, payerMsat, offeredMsat, isRefused }: Trial): string | undefined {
  if (isRefused) return 'refused its payment';
  if (offeredMsat >= amountMsat) return 'left its payment waiting';
  if (payerMsat >= amountMsat) return 'a peer with enough in its channel did not pay';
  if (peersMsat === undefined || peersMsat >= amountMsat) return undefined;
  return `its peers could send only ${formatMsat(peersMsat)} sat`;
}

export const requestFaults = ({ owner, deeds }: Evidence): string[] =>
  deeds.trade.trials.flatMap((trial) => {
    const cause = trial.payee === owner && !trial.isPaid ? causeOf(trial) : undefined;
    const asked = `${owner.name} asked for ${formatMsat(trial.amountMsat)} sat without a warning (${trial.way})`;
    return cause === undefined ? [] : `${asked}, and ${cause}`;
  });
