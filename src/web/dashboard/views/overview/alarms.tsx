import type { ComponentChildren } from 'preact';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import { routeNode } from '../../api/location.ts';
import type { Output } from '../../api/types.ts';
import { harmless, shortId } from '../../lib/text.ts';
import { Ago } from '../../ui/time.tsx';

/** Shows what stands between backticks as code. */
const withCommands = (text: string): ComponentChildren =>
  harmless(text, 500)
    .split('`')
    .map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>));

/** Shows the problems that the node cannot solve by itself, each with advice. */
export function Alarms({
  alarms,
  node = routeNode.value,
}: {
  readonly alarms: Output<'overview'>['alarms'];
  readonly node?: string | undefined;
}) {
  if (alarms.length === 0) return null;
  return (
    <section class="alarms" aria-label={node === undefined ? 'Alarms' : `Alarms of ${node}`}>
      {alarms.map(({ code, message, channelId, sinceMs, advice, mild }) => (
        <div key={`${code} ${channelId}`} class={mild ? 'alarm mild' : 'alarm'}>
          <p>
            {node !== undefined && <span class="muted">{node}: </span>}
            <strong>{withCommands(message)}</strong>{' '}
            {channelId !== undefined && (
              <a href={formatRoute({ view: 'channel', id: channelId, ...(node !== undefined && { node }) })}>
                channel {shortId(channelId)}
              </a>
            )}{' '}
            <span class="muted">
              since <Ago timeMs={sinceMs} />
            </span>
          </p>
          <p>→ {withCommands(advice)}</p>
        </div>
      ))}
    </section>
  );
}
