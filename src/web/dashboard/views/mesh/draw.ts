/**
 * Draws the mesh on a canvas. Lines of the same style are drawn together, since a canvas is fast with a few long paths.
 */
import { toSatFloor, type Msat } from '../../../../../protocols/units.ts';
import { share } from '../../../../common/short-amounts.ts';
import { drawLabels } from './draw-labels.ts';
import { endsOf, pointAlong, radiusOf, shapeScaleOf } from './geometry.ts';
import type { Label } from './label-board.ts';
import type { ChannelLook } from './model.ts';
import type { Palette } from './palette.ts';
import type { Particle } from './particles.ts';
import type { Scene } from './scene.ts';

export interface Frame extends Scene {
  readonly labels: readonly Label[];
  readonly particles: Iterable<{ readonly particle: Particle; readonly progress: number }>;
  readonly palette: Palette;
}

const FADED = 0.25;

export function draw(context: CanvasRenderingContext2D, scene: Frame): void {
  const { width, height, palette, focus, detailed: channels, isCrowded } = scene;
  context.fillStyle = palette.surface;
  context.fillRect(0, 0, width, height);
  context.lineCap = 'butt';
  drawSlowLinks(context, scene);
  // A channel that is cut, offline or closing stays easy to see in a crowd.
  const unusual = focus.isAlone ? [] : scene.channels.filter(({ channel }) => channel.look !== 'open');
  context.globalAlpha = isCrowded && !focus.isAlone ? 0.6 : FADED;
  drawLines(context, scene);
  context.globalAlpha = 1;
  drawSelectedChannel(context, scene);
  drawLines(context, { ...scene, channels: [...channels, ...unusual] });
  drawBalances(context, { ...scene, channels });
  drawWatches(context, scene);
  drawRoute(context, scene);
  drawParticles(context, scene);
  drawNodes(context, scene);
  drawLabels(context, scene.labels, palette, scene.textScale);
}

const DASHES: Readonly<Record<ChannelLook, readonly number[]>> = {
  open: [],
  opening: [2, 3],
  offline: [6, 5],
  closing: [2, 5],
  cut: [10, 4, 2, 4],
};

function drawLines(context: CanvasRenderingContext2D, { channels, transform, palette }: Frame): void {
  for (const look of Object.keys(DASHES) as ChannelLook[]) {
    context.setLineDash([...DASHES[look]]);
    context.lineWidth = look === 'cut' ? 2 : 1;
    context.strokeStyle = look === 'cut' ? palette.bad : look === 'closing' ? palette.warn : palette.line;
    context.beginPath();
    for (const placed of channels) {
      if (placed.channel.look !== look) continue;
      const [x1, y1, x2, y2] = endsOf(placed, transform);
      context.moveTo(x1, y1);
      context.lineTo(x2, y2);
    }
    context.stroke();
  }
  context.setLineDash([]);
}

/** A channel that is shorter than this, in pixels, gets no bar. */
const SHORTEST = 26;
/** The bar covers this part of the channel's length. */
const [FROM, TO] = [0.16, 0.84];
const WIDTHS = [3.5, 5, 6.5, 8] as const;

/** The two shares are so many pixels apart, since neighbours in a large mesh may have the same colour. */
const GAP = 2;

/** Draws a bar along each channel whose balances are known. Each side's share is at its own end, in its own colour. */
function drawBalances(context: CanvasRenderingContext2D, { channels, textScale, transform, palette }: Frame): void {
  for (const placed of channels) {
    const { balance, capacityMsat } = placed.channel;
    const ends = endsOf(placed, transform);
    const length = Math.hypot(ends[2] - ends[0], ends[3] - ends[1]);
    if (balance === undefined || length < SHORTEST) continue;
    const split = FROM + (TO - FROM) * share(balance.aMsat, balance.aMsat + balance.bMsat);
    context.lineWidth = widthOf(capacityMsat) * shapeScaleOf(textScale);
    for (const [{ colour }, start, end] of [
      [placed.source, FROM, split - GAP / 2 / length],
      [placed.target, split + GAP / 2 / length, TO],
    ] as const) {
      if (end <= start) continue;
      context.strokeStyle = palette[colour ?? 'node'];
      context.beginPath();
      context.moveTo(...pointAlong(ends, start));
      context.lineTo(...pointAlong(ends, end));
      context.stroke();
    }
  }
}

function widthOf(capacityMsat: Msat): number {
  const digits = toSatFloor(capacityMsat).toString().length;
  return WIDTHS[Math.min(3, Math.max(0, digits - 5))] ?? WIDTHS[0];
}

function drawSelectedChannel(
  context: CanvasRenderingContext2D,
  { channels, transform, palette, selectedChannel, textScale }: Frame,
): void {
  context.strokeStyle = palette.accent;
  for (const placed of channels) {
    if (placed.key !== selectedChannel) continue;
    const [x1, y1, x2, y2] = endsOf(placed, transform);
    context.globalAlpha = 0.35;
    context.lineWidth = 13 * shapeScaleOf(textScale);
    context.beginPath();
    context.moveTo(x1, y1);
    context.lineTo(x2, y2);
    context.stroke();
    context.globalAlpha = 1;
  }
}

function drawParticles(context: CanvasRenderingContext2D, { particles, transform, textScale, palette }: Frame): void {
  for (const { particle, progress } of particles) {
    const [x1, y1, x2, y2] = endsOf(particle.channel, transform);
    const along = particle.isForward ? progress : 1 - progress;
    context.beginPath();
    context.arc(
      x1 + (x2 - x1) * along,
      y1 + (y2 - y1) * along,
      (particle.isReturn ? 4 : 5.5) * shapeScaleOf(textScale),
      0,
      2 * Math.PI,
    );
    context.fillStyle = particle.isReturn ? palette.good : palette.text;
    context.fill();
    context.lineWidth = 1.5;
    context.strokeStyle = palette.surface;
    context.stroke();
  }
}

const MIN_RADIUS_WITH_INITIAL = 14;

function drawNodes(context: CanvasRenderingContext2D, scene: Frame): void {
  const { seenNodes, transform, palette, selectedNode, hovered, focus } = scene;
  for (const placed of seenNodes) {
    const { id, node, colour, x, y } = placed;
    const [left, top] = [x * transform.k + transform.x, y * transform.k + transform.y];
    const radius = radiusOf(placed, transform.k);
    context.globalAlpha = focus.isAlone && !focus.nodes.has(id) ? FADED : 1;
    context.beginPath();
    if (node.watches === undefined) context.arc(left, top, radius, 0, 2 * Math.PI);
    else context.rect(left - radius, top - radius, 2 * radius, 2 * radius);
    const isDown = node.state === 'down';
    const own = palette[colour ?? 'node'];
    const isHollow = isDown || node.state === 'starting' || node.isOfRoute || node.isExternal;
    context.fillStyle = isHollow ? palette.surface : own;
    context.fill();
    context.lineWidth = 2;
    context.strokeStyle = isDown ? palette.bad : node.isOwn ? palette.text : own;
    context.stroke();
    if (isDown) cross(context, left, top, radius * 0.45);
    else if (radius >= MIN_RADIUS_WITH_INITIAL) {
      context.font = `600 ${Math.round(radius)}px system-ui, sans-serif`;
      context.textAlign = 'center';
      context.textBaseline = 'middle';
      context.fillStyle = isHollow ? own : palette.surface;
      // A node without an alias is named by its id, whose leading 0 would look like a balance.
      context.fillText(/^\p{L}/u.exec(node.name)?.[0].toUpperCase() ?? '', left, top + radius / 16);
    }
    context.globalAlpha = 1;
    if (id !== selectedNode && id !== hovered) continue;
    context.beginPath();
    context.arc(left, top, radius + 4.5, 0, 2 * Math.PI);
    context.lineWidth = id === selectedNode ? 3 : 1.5;
    context.strokeStyle = palette.accent;
    context.stroke();
  }
}

function cross(context: CanvasRenderingContext2D, x: number, y: number, size: number): void {
  context.beginPath();
  context.moveTo(x - size, y - size);
  context.lineTo(x + size, y + size);
  context.moveTo(x + size, y - size);
  context.lineTo(x - size, y + size);
  context.stroke();
}

// Draws a band under each link that a cluster has slowed down.

function drawSlowLinks(context: CanvasRenderingContext2D, { channels, textScale, transform, palette }: Frame): void {
  context.strokeStyle = palette.warn;
  context.globalAlpha = 0.25;
  for (const placed of channels) {
    const { shape } = placed.channel.link ?? {};
    if (shape === undefined) continue;
    const [x1, y1, x2, y2] = endsOf(placed, transform);
    context.lineWidth = (5 + 4 * Math.log10(1 + shape.latencyMs)) * shapeScaleOf(textScale);
    context.beginPath();
    context.moveTo(x1, y1);
    context.lineTo(x2, y2);
    context.stroke();
  }
  context.globalAlpha = 1;
}

const HEAD = 13;

/** Draws an arrow for each leg of a route, and a cross on a channel that failed. */
function drawRoute(context: CanvasRenderingContext2D, { legs, transform, palette }: Frame): void {
  const colours = { carried: palette.accent, returned: palette.bad, beyond: palette.line, unseen: palette.remote };
  for (const { leg, ends, target } of legs) {
    const [x1, y1, x2, y2] = ends;
    const length = Math.hypot(x2 - x1, y2 - y1);
    const tip = length - radiusOf(target, transform.k) - 3;
    context.save();
    context.translate(x1, y1);
    context.rotate(Math.atan2(y2 - y1, x2 - x1));
    context.strokeStyle = context.fillStyle = colours[leg.look];
    context.lineWidth = leg.look === 'carried' ? 4.5 : leg.look === 'unseen' ? 1.5 : 2.5;
    context.setLineDash(leg.shortChannelId === undefined ? [3, 5] : leg.look === 'beyond' ? [9, 5] : []);
    context.stroke(new Path2D(`M0 0H${tip - HEAD}`));
    context.beginPath();
    context.moveTo(tip, 0);
    context.lineTo(tip - HEAD, -7);
    context.lineTo(tip - HEAD, 7);
    context.fill();
    if (leg.isFault) {
      context.translate(length * 0.3, 0);
      context.rotate(-Math.atan2(y2 - y1, x2 - x1));
      context.setLineDash([]);
      context.fillStyle = palette.bad;
      context.beginPath();
      context.arc(0, 0, 9, 0, 2 * Math.PI);
      context.fill();
      context.strokeStyle = palette.surface;
      context.lineWidth = 2;
      context.stroke(new Path2D('M-4 -4l8 8m0 -8l-8 8'));
    }
    context.restore();
  }
}

/** Draws a line from a tower to each node that it watches for. The line to a victim is strong. */
function drawWatches(context: CanvasRenderingContext2D, { nodes, transform, palette }: Frame): void {
  const tower = nodes.find(({ node }) => node.watches !== undefined);
  if (tower === undefined) return;
  const { k, x, y } = transform;
  const byId = new Map(nodes.map((placed) => [placed.id, placed]));
  context.save();
  for (const { nodeId, breach } of tower.node.watches ?? []) {
    const node = byId.get(nodeId);
    if (node === undefined || (breach === undefined && tower.node.state !== 'up')) continue;
    const colour = breach === undefined || breach.isPunished ? palette.good : palette.bad;
    context.globalAlpha = breach === undefined ? 0.55 : 1;
    context.setLineDash(breach === undefined ? [1, 4] : []);
    context.lineWidth = breach === undefined ? 1.5 : 3;
    context.strokeStyle = colour;
    context.beginPath();
    context.moveTo(tower.x * k + x, tower.y * k + y);
    context.lineTo(node.x * k + x, node.y * k + y);
    context.stroke();
  }
  context.restore();
}
