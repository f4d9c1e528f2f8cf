import { sumOf } from '../../../../../protocols/units.ts';
import { satToMsat } from '../../../../common/short-amounts.ts';
import { Send } from '../../actions/payment-actions.tsx';
import { Receive } from '../../actions/receive-actions.tsx';
import type { NodeClient, Output } from '../../api/types.ts';
import { Sat } from '../../ui/amount.tsx';
import { balanceParts } from './balance-parts.ts';

/** Shows all of the node's money as one figure, where that money is, and the two things to do with it. */
export function Balance({ client, overview }: { readonly client: NodeClient; readonly overview: Output<'overview'> }) {
  const parts = balanceParts(overview);
  const depositsMsat = satToMsat(overview.onchain.unconfirmedDepositsSat);
  return (
    <section class="panel whole-balance" aria-labelledby="balance-title">
      <h2 id="balance-title">Balance</h2>
      <p class="sum">
        <Sat msat={sumOf(parts.map(([, amountMsat]) => amountMsat))} whole />
      </p>
      <ul class="muted">
        {parts.map(
          ([where, amountMsat]) =>
            amountMsat > 0n && (
              <li key={where}>
                <Sat msat={amountMsat} whole /> {where}
              </li>
            ),
        )}
        {depositsMsat > 0n && (
          <li>
            <Sat msat={depositsMsat} whole /> more in unconfirmed deposits
          </li>
        )}
      </ul>
      <div class="buttons">
        <Receive client={client} />
        <Send client={client} />
      </div>
    </section>
  );
}
