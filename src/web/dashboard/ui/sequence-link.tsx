import type { ComponentChildren } from 'preact';
import { formatRoute } from '../../../devnet/cluster/dashboard-route.ts';
import { shortId } from '../lib/text.ts';

/** Leads to a payment's sequence. The address names no node, since the sequence joins the journals of all. */
export function SequenceLink(props: { readonly paymentHash: string; readonly children?: ComponentChildren }) {
  const { paymentHash, children } = props;
  return (
    <a
      class="screen-only"
      href={formatRoute({ view: 'sequence', id: paymentHash })}
      aria-label={children === undefined ? `Sequence of ${shortId(paymentHash)}` : undefined}
    >
      {children ?? 'Sequence'}
    </a>
  );
}
