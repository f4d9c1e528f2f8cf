import { withResolvers } from '../../common/runtime/with-resolvers.ts';
import { msatField, type Fields } from '../dashboard/actions/fields.ts';
import { outcomeOf } from '../dashboard/actions/spending.ts';
import { NodeChoice } from '../dashboard/actions/topology-actions.tsx';
import { onEvent } from '../dashboard/api/events.ts';
import { ApiFailure } from '../dashboard/api/failure.ts';
import { go, route } from '../dashboard/api/location.ts';
import { nodeClient } from '../dashboard/api/server.ts';
import { Field, FormAction } from '../dashboard/ui/action.tsx';
import { toast } from '../dashboard/ui/toasts.tsx';
import { placeOf } from '../dashboard/views/mesh/chosen-payment.ts';

/** Makes an invoice, pays it and draws its route. Play money needs no confirmation. */
export const Pay = () => (
  <FormAction title="Make a payment" button="Pay …" class="primary" submit="Pay" act={pay}>
    <NodeChoice name="payer" label="Payer" at={0} />
    <NodeChoice name="payee" label="Payee" at={-1} />
    <Field name="amountSat" label="Amount in sat" inputMode="decimal" isAmount value="50 000" required />
  </FormAction>
);

/** Resolves as soon as the payment has begun: while messages are paused, the dialog must not cover their buttons. */
async function pay(fields: Fields): Promise<string> {
  const { payer = '', payee = '' } = fields;
  if (payer === payee) throw new ApiFailure('invalid_input', 'choose two different nodes');
  const terms = { amountMsat: msatField(fields, 'amountSat'), description: `from ${payer}` };
  const { invoice, paymentHash } = await nodeClient(payee).call('invoice', terms);
  const begun = withResolvers<void>();
  const stop = onEvent((event) => event.type === 'payment' && event.paymentHash === paymentHash && begun.resolve());
  const outcome = nodeClient(payer).call('pay', { invoice }).then(outcomeOf);
  await Promise.race([begun.promise, outcome]).finally(stop);
  outcome.then(
    (text) => toast(text, 'good'),
    (error: Error) => toast(error.message, 'bad'),
  );
  // On a channel's page the visitor wants to see the payment pass through its chart.
  if (route.value?.view !== 'channel') go(placeOf({ paymentHash, payer }));
  return `${payer} begins to pay ${payee}`;
}
