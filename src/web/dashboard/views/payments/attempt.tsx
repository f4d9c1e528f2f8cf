import { msatOf } from '../../../../common/short-amounts.ts';
import type { Output } from '../../api/types.ts';
import { harmless } from '../../lib/text.ts';
import { Sat } from '../../ui/amount.tsx';
import { Status } from '../../ui/badge.tsx';

type Attempt = Output<'payment'>['attempts'][number];

/** A node has its fee only once the payment has arrived. */
const FEE_WORDS: Readonly<Record<Attempt['status'], string>> = {
  succeeded: 'keeps',
  inFlight: 'will keep',
  failed: 'would have kept',
};

/**
 * Shows one attempt or part of a payment: its route hop by hop, where it failed, and what the node learned from that.
 */
export function AttemptPanel(props: {
  readonly index: number;
  readonly attempt: Attempt;
  readonly payer: string;
  readonly nameOf: (nodeId: string) => string;
  readonly isShown: boolean;
  readonly onShow: () => void;
}) {
  const { index, attempt, payer, nameOf, isShown, onShow } = props;
  const { status, route, failure, failedHop, learnt } = attempt;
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
      <ol class="hops" aria-label="Route">
        <li>
          <span class="hop-node">{payer}</span>
          <span class="muted">pays</span>
          <span class="number">
            <Sat msat={msatOf(route.totalMsat)} />
          </span>
        </li>
        {route.hops.map((hop, place) => (
          <li key={hop.shortChannelId} class={place === failedHop ? 'failed' : undefined}>
            <span class="hop-node">{nameOf(hop.nodeId)}</span>
            <span class="mono muted">{hop.shortChannelId}</span>
            <span class="number">
              <Sat msat={msatOf(hop.amountMsat)} />
            </span>
            <span class="number muted">
              {hop.feeMsat !== '0' && (
                <>
                  {FEE_WORDS[status]} {<Sat msat={msatOf(hop.feeMsat)} />}
                </>
              )}
            </span>
            {place === failedHop && <span class="problem">failed here</span>}
          </li>
        ))}
        {route.blindedPath !== undefined && route.blindedPath.hiddenHops > 0 && (
          <li>
            <span class="hop-node">hidden payee</span>
            <span class="muted">blinded path {route.blindedPath.index + 1}</span>
            <span class="number">
              <Sat msat={msatOf(route.amountMsat)} />
            </span>
          </li>
        )}
      </ol>
      {failure !== undefined && (
        <p class="problem">
          {harmless(failure.message, 400)} <span class="mono muted">{harmless(failure.code, 60)}</span>
          {failedHop === undefined && ' (nobody knows where)'}
        </p>
      )}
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
