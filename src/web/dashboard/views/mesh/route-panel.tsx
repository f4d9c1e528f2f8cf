import { useLayoutEffect, useRef } from 'preact/hooks';
import { msatOf } from '../../../../common/short-amounts.ts';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import type { Loader } from '../../api/loader.ts';
import { replace } from '../../api/location.ts';
import { implementationOf, nodeClient } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { harmless, shortId } from '../../lib/text.ts';
import { Sat } from '../../ui/amount.tsx';
import { Status, words } from '../../ui/badge.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { Hops } from '../payments/hops.tsx';
import { placeOf, type Choice } from './chosen-payment.ts';
import { OnionBar, OpenLayer } from './onion.tsx';
import { hiddenHopsOf, type Attempt } from './route.ts';
import './route.css';

type Payment = Output<'payment'>;

interface Shown {
  readonly choice: Choice;
  readonly payerName: string;
  readonly nameOf: (nodeId: string) => string;
}

/** Shows the payment that is drawn on the mesh, with a choice of its attempts and of the layers of their onions. */
export function RoutePanel({ loader, ...shown }: Shown & { readonly loader: Loader<Payment | undefined> }) {
  const { paymentHash, payer } = shown.choice;
  const panel = useRef<HTMLElement>(null);
  // The link that chose the payment is gone, and with it the focus.
  useLayoutEffect(() => panel.current?.focus({ preventScroll: true }), []);
  const page = formatRoute({ view: 'payment', id: paymentHash, ...(payer !== undefined && { node: payer }) });
  return (
    <section ref={panel} class="panel mesh-panel route-panel" aria-label="Drawn payment" tabIndex={-1}>
      <header>
        <h2>
          Payment{' '}
          <a class="mono" href={page}>
            {harmless(shortId(paymentHash))}
          </a>
        </h2>
        <a class="button" href={formatRoute({ view: 'mesh' })}>
          Hide the route
        </a>
      </header>
      <Loaded from={loader}>{(payment) => payment && <Attempts payment={payment} {...shown} />}</Loaded>
    </section>
  );
}

function Attempts({ payment, ...shown }: Shown & { readonly payment: Payment }) {
  const { choice, payerName, nameOf } = shown;
  const { attempts, status, failure } = payment;
  const chosen = attempts[choice.attempt ?? -1];
  const choose = (attempt?: number): void => replace(placeOf({ ...choice, attempt, layer: undefined }));
  return (
    <>
      <p class="ends">
        <span>
          <Sat msat={msatOf(payment.amountMsat)} />, fee <Sat msat={msatOf(payment.feeMsat)} />
        </span>
        <Status status={status} />
      </p>
      {attempts.length > 1 && (
        <div class="choices" role="group" aria-label="Attempts and parts">
          <button type="button" aria-pressed={chosen === undefined} onClick={() => choose()}>
            All
          </button>
          {attempts.map((attempt, index) => (
            <button key={index} type="button" aria-pressed={attempt === chosen} onClick={() => choose(index)}>
              {index + 1}. {words(attempt.status)}
            </button>
          ))}
        </div>
      )}
      {chosen === undefined ? (
        <>
          {failure !== undefined && <p class="problem">{harmless(failure.message, 400)}</p>}
          <p class="muted">
            {status === 'failed' && attempts.length > 1 && "The picture has the last attempt's amounts. "}
            {attempts.length === 0 ? 'The payment has no route to draw.' : 'Choose an attempt to open its onion.'}
          </p>
          {attempts.map((attempt, index) => (
            <div key={index}>
              <h3>
                Attempt {index + 1}: {words(attempt.status)}
              </h3>
              <Hops attempt={attempt} payer={payerName} nameOf={nameOf} />
            </div>
          ))}
        </>
      ) : implementationOf(choice.payer) === undefined ? (
        <Onion attempt={chosen} {...shown} />
      ) : (
        <Hops attempt={chosen} payer={payerName} nameOf={nameOf} />
      )}
    </>
  );
}

function Onion({ attempt, choice, payerName, nameOf }: Shown & { readonly attempt: Attempt }) {
  const { paymentHash, payer, attempt: number = 0, layer: index } = choice;
  const loader = useLoader(
    // A failed payment that is paid again has other routes under the same numbers.
    JSON.stringify([payer, paymentHash, number, attempt.route]),
    (abort) => nodeClient(payer).call('onion', { paymentHash, attempt: number }, abort),
    () => false,
  );
  const length = hiddenHopsOf(attempt);
  const names = [
    payerName,
    ...attempt.route.hops.map(({ nodeId }) => nameOf(nodeId)),
    ...Array.from({ length }, (_, hop) => (hop === length - 1 ? 'the hidden payee' : `hidden hop ${hop + 1}`)),
  ];
  return (
    <>
      <h3 id="onion-readers">Open the onion as</h3>
      <div class="choices" role="group" aria-labelledby="onion-readers">
        {names.map((name, place) => {
          const layer = place === 0 ? undefined : place - 1;
          return (
            <button
              key={place}
              type="button"
              aria-pressed={layer === index}
              onClick={() => replace(placeOf({ ...choice, layer }))}
            >
              {name}
              {place === 0 && ' (payer)'}
            </button>
          );
        })}
      </div>
      <div class="onion" aria-live="polite">
        <Loaded from={loader}>
          {({ layers }) => {
            const layer = layers[index ?? 0];
            if (layer === undefined) return <p class="muted">The attempt ended before it had an onion.</p>;
            if (index === undefined) return <OnionBar layers={layers} rest="Padding" />;
            return <OpenLayer attempt={attempt} layer={layer} index={index} names={names} />;
          }}
        </Loaded>
        {index === undefined && <Hops attempt={attempt} payer={payerName} nameOf={nameOf} />}
      </div>
    </>
  );
}
