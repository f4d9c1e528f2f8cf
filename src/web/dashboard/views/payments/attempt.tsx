import { msatOf } from '../../../../common/short-amounts.ts';
import { harmless } from '../../lib/text.ts';
import { Sat } from '../../ui/amount.tsx';
import { Status } from '../../ui/badge.tsx';
import type { Attempt } from '../mesh/route.ts';
import { Hops } from './hops.tsx';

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
