import { useSignal, type Signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { isPayeeHidden } from '../../../../api/hidden-payee.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import { route, routeNode } from '../../api/location.ts';
import { currentClient, implementationOf, isViewed } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { harmless, nameOr, shortId } from '../../lib/text.ts';
import { nodeInfo } from '../../state/node-info.ts';
import { Sat } from '../../ui/amount.tsx';
import { Status } from '../../ui/badge.tsx';
import { Id } from '../../ui/id.tsx';
import { Facts, Panel } from '../../ui/panel.tsx';
import { SequenceLink } from '../../ui/sequence-link.tsx';
import { Loaded } from '../../ui/states.tsx';
import { Ago } from '../../ui/time.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { placeOf, useDrawnRoute } from '../mesh/chosen-payment.ts';
import { MeshView } from '../mesh/mesh-view.tsx';
import type { Attempt } from '../mesh/route.ts';
import '../mesh/mesh.css';
import './payment.css';
import { createMeshSource } from '../mesh/source.ts';
import { Hops } from './hops.tsx';

type Payment = Output<'payment'>;

/** Shows one payment with all its attempts. */
export function PaymentPage() {
  const client = currentClient();
  const paymentHash = route.value?.id ?? '';
  const loader = useLoader(
    `payment ${paymentHash}`,
    (abort) => client.call('payment', { paymentHash }, abort),
    (event, node) => isViewed(node) && event.type === 'payment' && event.paymentHash === paymentHash,
  );
  const source = useMemo(createMeshSource, []);
  useEffect(() => () => source.end(), [source]);
  const shown = useSignal<number | undefined>(undefined);
  const choice = { paymentHash, payer: routeNode.value, attempt: shown.value };
  const [drawn, place] = [
    useDrawnRoute(loader.data.value?.attempts, source.idOf(choice.payer), choice),
    placeOf(choice),
  ];
  const nameOf = (id: string): string => source.mesh.value.nodes.get(id)?.name ?? nameOr(drawn?.aliases?.get(id), id);
  return (
    <>
      <div class="page-head">
        <h1>
          Payment <span class="mono">{shortId(paymentHash)}</span>
        </h1>
        <span class="end">
          <SequenceLink paymentHash={loader.data.value?.paymentHash ?? paymentHash}>Message sequence</SequenceLink>
        </span>
      </div>
      <Loaded from={loader}>
        {(payment) => (
          <div class="stack">
            <Summary payment={payment} nameOf={nameOf} />
            <div class="payment-columns">
              <Attempts payment={payment} nameOf={nameOf} shown={shown} />
              <Panel
                title="On the mesh"
                class="route-map"
                aside={drawn && <a href={formatRoute(place)}>Open its route and onion</a>}
              >
                <MeshView mesh={source.mesh.value} marks={{ route: drawn }} />
              </Panel>
            </div>
          </div>
        )}
      </Loaded>
    </>
  );
}

/** A link or a code is of no use if it is cut. A stranger's link stays text, which nobody opens by mistake. */
const whole = (text: string | undefined): string | undefined => text && harmless(text, Infinity);

function Summary({ payment, nameOf }: { readonly payment: Payment; readonly nameOf: (id: string) => string }) {
  const {
    status,
    destination,
    amountMsat,
    feeMsat,
    keysend,
    description,
    createdAt,
    finishedAt,
    failure,
    preimage,
    successAction,
    paymentHash,
    attempts,
  } = payment;
  const seconds = finishedAt === undefined ? undefined : finishedAt - createdAt;
  return (
    <Panel title="Result" aside={<Status status={status} />}>
      {failure !== undefined && <p class="problem">{harmless(failure.message, 400)}</p>}
      {failure?.why !== undefined && (
        <details>
          <summary>Why</summary>
          <p class="muted">{harmless(failure.why, 2_000)}</p>
        </details>
      )}
      <Facts
        pairs={{
          Amount: <Sat msat={msatOf(amountMsat)} />,
          Fee: <Sat msat={msatOf(feeMsat)} />,
          To: isPayeeHidden(payment) ? 'hidden behind blinded paths' : nameOr(nameOf(destination), destination),
          Description: keysend ? 'keysend' : harmless(description ?? '', 640),
          Offer: payment.offerId && <Id of={payment.offerId} what="offer id" />,
          Quantity: payment.quantity,
          'Payer note': payment.payerNote && harmless(payment.payerNote, 640),
          "Payee's message": whole(successAction?.message),
          "Payee's link": whole(successAction?.url),
          "Payee's secret": whole(successAction?.secret),
          Attempts: attempts.length,
          Created: <Ago timeMs={createdAt * 1_000} />,
          Duration: seconds === undefined ? undefined : seconds === 0 ? 'under a second' : `${seconds} s`,
          [payment.amp ? 'AMP set id' : 'Payment hash']: <Id of={paymentHash} what="payment hash" />,
          Preimage: preimage === undefined ? undefined : <Id of={preimage} what="preimage" />,
        }}
      />
    </Panel>
  );
}

function Attempts(props: {
  readonly payment: Payment;
  readonly nameOf: (id: string) => string;
  readonly shown: Signal<number | undefined>;
}) {
  const { payment, nameOf, shown } = props;
  const { attempts } = payment;
  return (
    <Panel title={attempts.length === 1 ? 'The attempt' : 'Attempts and parts'}>
      {attempts.length === 0 && (
        <p class="muted">
          {implementationOf(routeNode.value) === undefined
            ? 'Nothing was sent.'
            : 'This node does not report attempts.'}
        </p>
      )}
      <ol class="attempts">
        {attempts.map((attempt, index) => (
          <AttemptPanel
            key={index}
            index={index}
            attempt={attempt}
            payer={harmless(routeNode.value ?? nodeInfo.value?.alias ?? 'this node', 32)}
            nameOf={nameOf}
            isShown={shown.value === index}
            onShow={() => (shown.value = shown.value === index ? undefined : index)}
          />
        ))}
      </ol>
    </Panel>
  );
}

/**
 * Shows one attempt or part of a payment: its route hop by hop, where it failed, and what the node learned from that.
 */
function AttemptPanel(props: {
  readonly index: number;
  readonly attempt: Attempt;
  readonly payer: string;
  readonly nameOf: (nodeId: string) => string;
  readonly isShown: boolean;
  readonly onShow: () => void;
}) {
  const { index, attempt, payer, nameOf, isShown, onShow } = props;
  const { status, route, learnt } = attempt;
  return (
    <li>
      <header>
        <h3>{index + 1}.</h3>
        <Status status={status} />
        <span>
          <Sat msat={msatOf(route.amountMsat)} />, fee {status === 'failed' && 'would have been '}
          <Sat msat={msatOf(route.feeMsat)} />
        </span>
        <button type="button" aria-pressed={isShown} onClick={onShow}>
          {isShown ? 'Shown on the mesh' : 'Show on the mesh'}
        </button>
      </header>
      <Hops attempt={attempt} payer={payer} nameOf={nameOf} />
      {learnt.length > 0 && (
        <>
          <p class="muted">What the node learned:</p>
          <ul class="learnt">
            {learnt.map(({ kind, text }, place) => (
              <li key={place} class={`learnt-${kind}`}>
                {harmless(text, 300)}
              </li>
            ))}
          </ul>
        </>
      )}
    </li>
  );
}
