import { CloseAnyChannel, OpenChannel } from '../../actions/channel-actions.tsx';
import { isPreparing } from '../../actions/cluster-actions.tsx';
import { msatField, type Fields } from '../../actions/fields.ts';
import { Send } from '../../actions/payment-actions.tsx';
import { outcomeOf } from '../../actions/spending.ts';
import { AddChannel, NodeChoice } from '../../actions/topology-actions.tsx';
import { onEvent } from '../../api/events.ts';
import { ApiFailure } from '../../api/failure.ts';
import { go, route } from '../../api/location.ts';
import { clusterMesh, isCluster, nodeClient } from '../../api/server.ts';
import { Field, FormAction } from '../../ui/action.tsx';
import { Scannable } from '../../ui/code.tsx';
import { DialogButton, Result } from '../../ui/dialog.tsx';
import { toast } from '../../ui/toasts.tsx';
import { placeOf } from './chosen-payment.ts';

/** The everyday actions, which need no selection. */
export function MeshActions() {
  if (isPreparing()) return null;
  return (
    <div class="buttons mesh-actions">
      {isCluster.value ? <Pay /> : <Send client={nodeClient()} />}
      {isCluster.value ? <AddChannel /> : <OpenChannel client={nodeClient()} button="Open …" />}
      <CloseAnyChannel />
      <Invite />
    </div>
  );
}

function Invite() {
  const link = clusterMesh.value?.invitation;
  if (link === undefined) return null;
  return (
    <DialogButton title="Invite guests" button="Invite …">
      <Result>
        <p>Anybody who has this link can join, and gets play money. On another machine, run:</p>
        <p class="mono wrap">runnel join {link}</p>
        <Scannable text={link} what="invitation" />
      </Result>
    </DialogButton>
  );
}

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
  const begun = Promise.withResolvers<void>();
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
