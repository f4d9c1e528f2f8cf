import type { Mesh } from './model.ts';
import type { DrawnRoute, Leg } from './route.ts';
import { FEW_NODES } from './scene.ts';

/** An entry has the classes of its symbol, its text, and whether the picture needs it. */
type Entry = readonly [symbol: string, text: string, isNeeded: boolean];

export function Legend(props: {
  readonly mesh: Mesh;
  readonly route: DrawnRoute | undefined;
  readonly hasTower: boolean;
}) {
  const { mesh, route, hasTower } = props;
  const entries: Entry[] = [
    ...(route === undefined ? ofMesh(mesh) : ofRoute(route)),
    ['key-line watch', 'the tower watches for this node', hasTower],
  ];
  return (
    <ul class="mesh-legend" aria-label="Legend">
      {entries.map(
        ([symbol, text, isNeeded]) =>
          isNeeded && (
            <li key={text}>
              <span class={symbol} aria-hidden="true" /> {text}
            </li>
          ),
      )}
    </ul>
  );
}

function ofMesh({ nodes, channels }: Mesh): Entry[] {
  return [
    ['key-bar', "balances in sat, in their owners' colours", true],
    ['key-line plain', 'balances unknown', [...channels.values()].some(({ balance }) => balance === undefined)],
    ['key-line', 'opening, offline or closing', [...channels.values()].some(({ look }) => look !== 'open')],
    ['key-dot', 'HTLC', true],
    ['key-dot back', 'its answer', true],
    ['', 'Zoom in or select a node for more numbers.', nodes.size > FEW_NODES],
  ];
}

function ofRoute({ legs }: DrawnRoute): Entry[] {
  const has = (wanted: Leg['look']): boolean => legs.some(({ look }) => look === wanted);
  return [
    ['key-line carried', 'HTLC and its time lock', has('carried')],
    ['key-line returned', 'HTLC that came back', has('returned')],
    ['key-line', 'planned beyond the failure', has('beyond')],
    ['key-line blinded', 'blinded path', legs.some(({ shortChannelId }) => shortChannelId === undefined)],
    ['key-line plain', 'unknown to the chosen node', has('unseen')],
  ];
}
