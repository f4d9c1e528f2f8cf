import { useEffect, useRef } from 'preact/hooks';
import { FEW_NODES } from './geometry.ts';
import type { Hit } from './hit.ts';
import { MeshCanvas } from './mesh-canvas.ts';
import { realNodes, type Mesh } from './model.ts';
import type { DrawnRoute, Leg } from './route.ts';
import type { Marks } from './scene.ts';

const ZOOM = 1.4;
const PAN = 80;
const KEYS: Readonly<Record<string, (canvas: MeshCanvas) => void>> = {
  ArrowLeft: (canvas) => canvas.panBy(PAN, 0),
  ArrowRight: (canvas) => canvas.panBy(-PAN, 0),
  ArrowUp: (canvas) => canvas.panBy(0, PAN),
  ArrowDown: (canvas) => canvas.panBy(0, -PAN),
  '+': (canvas) => canvas.zoomBy(ZOOM),
  '=': (canvas) => canvas.zoomBy(ZOOM),
  '-': (canvas) => canvas.zoomBy(1 / ZOOM),
  '0': (canvas) => canvas.fit(),
};

/** Shows the mesh as a picture. The lists under Find have the same content for people who cannot see it. */
export function MeshView(props: {
  readonly mesh: Mesh;
  readonly marks: Marks;
  readonly onSelect?: (hit: Hit | undefined) => void;
  /** Called with the canvas as soon as it exists. */
  readonly onReady?: (canvas: MeshCanvas) => void;
}) {
  const { mesh, marks } = props;
  const element = useRef<HTMLCanvasElement>(null);
  const drawn = useRef<MeshCanvas | undefined>(undefined);
  const select = useRef(props.onSelect);
  select.current = props.onSelect;

  useEffect(() => {
    if (element.current === null) return undefined;
    const canvas = new MeshCanvas(element.current, (hit) => select.current?.(hit));
    drawn.current = canvas;
    props.onReady?.(canvas);
    return () => canvas.destroy();
  }, []);
  useEffect(() => drawn.current?.show(mesh, marks), [mesh, marks.selectedNode, marks.selectedChannel, marks.route]);
  const press = (event: KeyboardEvent): void => {
    if (event.key === 'Escape') select.current?.(undefined);
    const act = KEYS[event.key];
    if (act === undefined || drawn.current === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    act(drawn.current);
  };

  const nodes = realNodes(mesh);
  const hasTower = nodes.length < mesh.nodes.size;
  const down = nodes.filter(({ state }) => state === 'down').length;
  const label = `The mesh: ${nodes.length} nodes${down > 0 ? `, ${down} of them down` : ''}, ${mesh.channels.size} channels${hasTower ? ', and a tower' : ''}`;
  return (
    <div class="mesh">
      <canvas ref={element} role="img" aria-label={label} tabIndex={0} onKeyDown={press} />
      <Legend mesh={mesh} route={marks.route} hasTower={hasTower} />
      <div class="mesh-zoom">
        {nodes.length > FEW_NODES && (
          <>
            <button type="button" aria-label="Zoom in" onClick={() => drawn.current?.zoomBy(ZOOM)}>
              +
            </button>
            <button type="button" aria-label="Zoom out" onClick={() => drawn.current?.zoomBy(1 / ZOOM)}>
              −
            </button>
          </>
        )}
        <button type="button" class="quiet" onClick={() => drawn.current?.fit()}>
          Fit
        </button>
      </div>
    </div>
  );
}

/** An entry has the classes of its symbol, its text, and whether the picture needs it. */
type Entry = readonly [symbol: string, text: string, isNeeded: boolean];

function Legend(props: { readonly mesh: Mesh; readonly route: DrawnRoute | undefined; readonly hasTower: boolean }) {
  const { mesh, route, hasTower } = props;
  const entries: Entry[] = [
    ...(route === undefined ? ofMesh(mesh) : ofRoute(route)),
    ['key-line watch', 'watchtower client', hasTower],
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
    ['key-bar', 'channel balances in sat', true],
    ['key-line plain', 'balances unknown', [...channels.values()].some(({ balance }) => balance === undefined)],
    ['key-line', 'opening, offline or closing', [...channels.values()].some(({ look }) => look !== 'open')],
    ['key-dot', 'HTLC', true],
    ['key-dot back', 'fulfill or fail', true],
    ['', 'Zoom in or select a node for more numbers.', nodes.size > FEW_NODES],
  ];
}

function ofRoute({ legs }: DrawnRoute): Entry[] {
  const has = (wanted: Leg['look']): boolean => legs.some(({ look }) => look === wanted);
  return [
    ['key-line carried', 'HTLC and its CLTV expiry', has('carried')],
    ['key-line returned', 'failed HTLC', has('returned')],
    ['key-line', 'hop not reached', has('beyond')],
    ['key-line blinded', 'blinded path', legs.some(({ shortChannelId }) => shortChannelId === undefined)],
    ['key-line plain', 'unknown to the chosen node', has('unseen')],
  ];
}
