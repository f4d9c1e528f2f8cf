import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import { hrefOf } from '../../api/location.ts';
import { clusterMesh } from '../../api/server.ts';
import { Sat } from '../../ui/amount.tsx';
import { Status } from '../../ui/badge.tsx';
import { Panel } from '../../ui/panel.tsx';
import { Ago } from '../../ui/time.tsx';
import { activityOf, type Recent } from './activity.ts';

const ARROWS = { sent: '↑', received: '↓', forwarded: '→' } as const;
const SIGNS = { sent: '−', received: '+', forwarded: '' } as const;

/** Each row leads to its payment, or to the messages of a receipt or a forward. */
export function ActivityList({ recent }: { readonly recent: Recent }) {
  const rows = activityOf(recent, (id) => clusterMesh.value?.nodes.find(({ nodeId }) => nodeId === id)?.name);
  const all = (
    <span class="buttons">
      <a href={hrefOf({ view: 'payments' })}>All sent</a>
      <a href={hrefOf({ view: 'invoices' })}>All received</a>
    </span>
  );
  return (
    <Panel title="Activity" class="activity" aside={all}>
      {rows.length === 0 && <p class="muted">No payments yet.</p>}
      <ul>
        {rows.map(({ key, kind, paymentHash: id, title, note, timeMs, amountMsat, status }) => (
          <li key={key} class={status === undefined ? kind : undefined}>
            <a href={kind === 'sent' ? hrefOf({ view: 'payment', id }) : formatRoute({ view: 'sequence', id })}>
              <span class="direction" aria-hidden="true">
                {ARROWS[kind]}
              </span>
              <span class="wrap">
                <strong>{title}</strong>
                <small class="muted">{note}</small>
              </span>
              <span class="moved">
                <span>
                  {status === undefined && SIGNS[kind]}
                  <Sat msat={amountMsat} whole={amountMsat >= 1_000n} />
                </span>
                <small class="muted">
                  {status !== undefined && <Status status={status} />} <Ago timeMs={timeMs} />
                </small>
              </span>
            </a>
          </li>
        ))}
      </ul>
    </Panel>
  );
}
