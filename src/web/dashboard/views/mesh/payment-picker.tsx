import { useSignal } from '@preact/signals';
import { isPayeeHidden } from '../../../../api/hidden-payee.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import { clusterMesh, nameOfNode, nodeClient, viewedNode } from '../../api/server.ts';
import { harmless, satText } from '../../lib/text.ts';
import { Status } from '../../ui/badge.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { placeOf } from './chosen-payment.ts';
import { Actor } from './mesh-panel.tsx';

/** Offers a node's latest payments for drawing. It asks for them only while it is open. */
export function PaymentPicker() {
  const isOpen = useSignal(false);
  return (
    <details class="panel payment-picker" onToggle={({ currentTarget }) => (isOpen.value = currentTarget.open)}>
      <summary>Draw a payment</summary>
      {isOpen.value && <Latest />}
    </details>
  );
}

function Latest() {
  const chosen = useSignal(viewedNode.value);
  const payer = chosen.value;
  const loader = useLoader(
    `latest ${payer}`,
    (abort) => nodeClient(payer).call('payments', { limit: 6 }, abort),
    (event, node) => node === payer && event.type === 'payment',
  );
  const names = clusterMesh.value?.nodes.map(({ name }) => name) ?? [];
  return (
    <>
      {payer !== undefined && <Actor names={names} chosen={payer} onChoose={(name) => (chosen.value = name)} />}
      <Loaded from={loader}>
        {({ payments }) => (
          <ul aria-label="Latest payments">
            {payments.length === 0 && <li class="muted">This node has made no payment yet.</li>}
            {payments.map((payment) => (
              <li key={payment.paymentHash}>
                <a class="wrap" href={formatRoute(placeOf({ paymentHash: payment.paymentHash, payer }))}>
                  {satText(msatOf(payment.amountMsat))} to{' '}
                  {isPayeeHidden(payment)
                    ? 'a hidden payee'
                    : harmless(payment.destinationAlias || nameOfNode(payment.destination), 32)}
                </a>
                <Status status={payment.status} />
              </li>
            ))}
          </ul>
        )}
      </Loaded>
    </>
  );
}
