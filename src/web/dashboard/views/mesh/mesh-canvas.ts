/** Shows the mesh on its canvas, and draws only when something moves or changes. */
import { select } from 'd3-selection';
import { zoom, zoomIdentity, type ZoomBehavior } from 'd3-zoom';
import { measureOn } from './draw-labels.ts';
import { draw } from './draw.ts';
import { pointOf, type Point, type Transform } from './geometry.ts';
import { hitAt, type Hit } from './hit.ts';
import type { Label } from './label-board.ts';
import { labelsOf } from './labels.ts';
import { Layout, type PlacedNode } from './layout.ts';
import type { Mesh } from './model.ts';
import { paletteOf, type Palette } from './palette.ts';
import { Particles } from './particles.ts';
import { withRoute } from './route.ts';
import { fitted, sceneOf, type Marks, type Scene } from './scene.ts';

/** The layout may take this many milliseconds of each frame. */
const LAYOUT_MS = 9;
const MARGIN = 48;

export class MeshCanvas {
  readonly #canvas: HTMLCanvasElement;
  readonly #context: CanvasRenderingContext2D;
  readonly #onSelect: (hit: Hit | undefined) => void;
  readonly #layout = new Layout();
  readonly #particles = new Particles();
  readonly #zoom: ZoomBehavior<HTMLCanvasElement, unknown>;
  readonly #calm = matchMedia('(prefers-reduced-motion: reduce)');
  readonly #ends: (() => void)[] = [];
  #palette: Palette;
  #marks: Marks = {};
  #hovered: string | undefined;
  #dragged: PlacedNode | undefined;
  #transform: Transform = zoomIdentity;
  #size = { width: 0, height: 0 };
  /** The view follows the mesh and what is marked in it until somebody zooms or pans. */
  #isFitted = true;
  #frame: number | undefined;
  #scene: (Scene & { readonly labels: readonly Label[] }) | undefined;

  constructor(canvas: HTMLCanvasElement, onSelect: (hit: Hit | undefined) => void) {
    this.#canvas = canvas;
    this.#context = canvas.getContext('2d', { alpha: false }) as CanvasRenderingContext2D;
    this.#onSelect = onSelect;
    this.#palette = paletteOf(document.body);
    this.#zoom = zoom<HTMLCanvasElement, unknown>()
      .scaleExtent([0.05, 8])
      // d3 would otherwise ask the element for its size, and the browser would compute the page's layout in every
      // frame.
      .extent(() => [
        [0, 0],
        [this.#size.width, this.#size.height],
      ])
      .filter((event: MouseEvent) => event.type === 'wheel' || (!event.button && this.#nodeOf(event) === undefined))
      .on('zoom', ({ transform, sourceEvent }: { transform: Transform; sourceEvent: unknown }) => {
        this.#transform = transform;
        if (sourceEvent !== null && sourceEvent !== undefined) this.#isFitted = false;
        this.redraw();
      });
    select(canvas).call(this.#zoom);
    this.#listen();
  }

  show(mesh: Mesh, marks: Marks): void {
    if (marks.route !== undefined && this.#marks.route === undefined) this.#isFitted = true;
    this.#marks = marks;
    this.#layout.take(withRoute(mesh, marks.route));
    if (this.#calm.matches) while (this.#layout.isMoving) this.#layout.tick();
    this.redraw();
  }

  /** Shows an HTLC that moves along a channel, away from a node or back to it. */
  pulse(channelKey: string, fromId: string, isReturn: boolean, delayMs = 0): void {
    const channel = this.#layout.channel(channelKey);
    if (channel === undefined || this.#calm.matches || document.hidden) return;
    const isForward = (channel.source.id === fromId) !== isReturn;
    this.#particles.add({ channel, isForward, isReturn, startMs: performance.now() + delayMs });
    this.#askForFrame();
  }

  /** Zooms around the selection, if there is one. */
  zoomBy(factor: number): void {
    this.#isFitted = false;
    const middle = this.#middleOf(this.#marks);
    if (middle !== undefined) select(this.#canvas).call(this.#zoom.translateTo, middle.x, middle.y);
    select(this.#canvas).call(this.#zoom.scaleBy, factor);
  }

  panBy(x: number, y: number): void {
    this.#isFitted = false;
    select(this.#canvas).call(this.#zoom.translateBy, x / this.#transform.k, y / this.#transform.k);
  }

  fit(): void {
    this.#layout.resize(this.#size.width, this.#size.height);
    this.#isFitted = true;
    this.redraw();
  }

  /** Moves a selection into view if it is outside. */
  reveal(marks: Marks): void {
    const middle = this.#middleOf(marks);
    if (middle === undefined || this.#isFitted) return;
    const [left, top] = pointOf(middle, this.#transform);
    const isSeen =
      left > MARGIN && top > MARGIN && left < this.#size.width - MARGIN && top < this.#size.height - MARGIN;
    if (!isSeen) select(this.#canvas).call(this.#zoom.translateTo, middle.x, middle.y);
  }

  redraw(): void {
    this.#scene = undefined;
    this.#askForFrame();
  }

  destroy(): void {
    if (this.#frame !== undefined) cancelAnimationFrame(this.#frame);
    for (const end of this.#ends) end();
    select(this.#canvas).on('.zoom', null);
  }

  #middleOf({ selectedNode = '', selectedChannel = '' }: Marks): Point | undefined {
    const { source, target } = this.#layout.channel(selectedChannel) ?? {};
    return source && target
      ? { x: (source.x + target.x) / 2, y: (source.y + target.y) / 2 }
      : this.#layout.node(selectedNode);
  }

  #askForFrame(): void {
    this.#frame ??= requestAnimationFrame((now) => this.#tick(now));
  }

  #tick(now: number): void {
    this.#frame = undefined;
    const until = performance.now() + LAYOUT_MS;
    while (this.#layout.isMoving && performance.now() < until) this.#layout.tick();
    if (this.#isFitted) this.#fitNow();
    const { devicePixelRatio } = window;
    this.#context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
    if (this.#scene === undefined) {
      const viewport = { ...this.#size, transform: this.#transform, hovered: this.#hovered };
      const scene = sceneOf(this.#layout, viewport, this.#marks);
      this.#scene = { ...scene, labels: labelsOf(scene, measureOn(this.#context)) };
    }
    draw(this.#context, { particles: this.#particles.at(now), palette: this.#palette, ...this.#scene });
    if (this.#layout.isMoving) this.redraw();
    else if (!this.#particles.isEmpty) this.#askForFrame();
  }

  #fitNow(): void {
    const { k, x, y } = fitted(this.#layout, this.#marks, this.#size.width, this.#size.height) ?? this.#transform;
    const now = this.#transform;
    if (now.k === k && now.x === x && now.y === y) return;
    select(this.#canvas).call(this.#zoom.transform, zoomIdentity.translate(x, y).scale(k));
  }

  #hitOf(event: MouseEvent): Hit | undefined {
    const { left, top } = this.#canvas.getBoundingClientRect();
    return hitAt(
      { nodes: this.#layout.nodes, channels: this.#layout.channels, transform: this.#transform },
      event.clientX - left,
      event.clientY - top,
    );
  }

  #nodeOf(event: MouseEvent): PlacedNode | undefined {
    const hit = this.#hitOf(event);
    return hit !== undefined && 'node' in hit ? hit.node : undefined;
  }

  #listen(): void {
    const on = <Type extends keyof HTMLElementEventMap>(
      type: Type,
      listener: (event: HTMLElementEventMap[Type]) => void,
    ): void => {
      this.#canvas.addEventListener(type, listener);
      this.#ends.push(() => this.#canvas.removeEventListener(type, listener));
    };
    on('click', (event) => this.#onSelect(this.#hitOf(event)));
    on('pointerdown', (event) => {
      const node = this.#nodeOf(event);
      // A finger pans and zooms, and does not drag nodes.
      if (event.button !== 0 || event.pointerType === 'touch' || node === undefined) return;
      this.#dragged = node;
      this.#canvas.setPointerCapture(event.pointerId);
    });
    on('pointermove', (event) => this.#move(event));
    on('pointerup', () => this.#drop());
    on('pointercancel', () => this.#drop());
    on('pointerleave', () => this.#hover(undefined));

    const resized = new ResizeObserver(() => this.#resize());
    resized.observe(this.#canvas);
    const recolour = (): void => {
      this.#palette = paletteOf(document.body);
      this.redraw();
    };
    const themed = new MutationObserver(recolour);
    themed.observe(document.documentElement, { attributes: true, attributeFilter: ['data-theme'] });
    const dark = matchMedia('(prefers-color-scheme: dark)');
    dark.addEventListener('change', recolour);
    this.#ends.push(
      () => resized.disconnect(),
      () => themed.disconnect(),
      () => dark.removeEventListener('change', recolour),
    );
  }

  #move(event: PointerEvent): void {
    if (this.#dragged !== undefined) {
      const { left, top } = this.#canvas.getBoundingClientRect();
      const { k, x, y } = this.#transform;
      this.#dragged.fx = (event.clientX - left - x) / k;
      this.#dragged.fy = (event.clientY - top - y) / k;
      this.#isFitted = false;
      this.#layout.warm();
      this.redraw();
      return;
    }
    if (event.pointerType !== 'touch' && event.buttons === 0) this.#hover(this.#hitOf(event));
  }

  #hover(hit: Hit | undefined): void {
    const id = hit !== undefined && 'node' in hit ? hit.node.id : undefined;
    this.#canvas.style.cursor = hit === undefined ? 'grab' : 'pointer';
    if (id === this.#hovered) return;
    this.#hovered = id;
    this.redraw();
  }

  #drop(): void {
    if (this.#dragged === undefined) return;
    this.#dragged.fx = null;
    this.#dragged.fy = null;
    this.#dragged = undefined;
  }

  #resize(): void {
    const { clientWidth: width, clientHeight: height } = this.#canvas;
    this.#size = { width, height };
    // Once the user has zoomed or dragged, the nodes stay where they are.
    if (this.#isFitted) this.#layout.resize(width, height);
    this.#canvas.width = Math.round(width * devicePixelRatio);
    this.#canvas.height = Math.round(height * devicePixelRatio);
    this.redraw();
  }
}
