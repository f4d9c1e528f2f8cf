/** Draws what a cluster does to its links: a band under each slow one, with its latency and one-way cuts in words. */
import type { Scene } from './draw.ts';
import { endsOf } from './geometry.ts';

/** A channel that is shorter than this, in pixels, gets no words unless it is selected. */
const SHORTEST = 90;
/** The words stand this far beside the channel. */
const ASIDE = 16;

export function drawSlowLinks(context: CanvasRenderingContext2D, { channels, transform, palette }: Scene): void {
  context.strokeStyle = palette.warn;
  context.globalAlpha = 0.25;
  for (const placed of channels) {
    const { shape } = placed.channel.link ?? {};
    if (shape === undefined) continue;
    const [x1, y1, x2, y2] = endsOf(placed, transform);
    context.lineWidth = 5 + 4 * Math.log10(1 + shape.latencyMs);
    context.beginPath();
    context.moveTo(x1, y1);
    context.lineTo(x2, y2);
    context.stroke();
  }
  context.globalAlpha = 1;
}

export function drawLinkWords(context: CanvasRenderingContext2D, scene: Scene): void {
  const { channels, transform, palette, selectedChannel } = scene;
  context.font = '12px system-ui, sans-serif';
  context.textBaseline = 'middle';
  context.lineJoin = 'round';
  context.lineWidth = 3;
  context.strokeStyle = palette.surface;
  context.fillStyle = palette.text;
  for (const placed of channels) {
    const { link } = placed.channel;
    if (link === undefined) continue;
    const { a, b, isCut, muted = [], shape } = link;
    const words = [
      ...(shape === undefined ? [] : [`${shape.latencyMs} ms`]),
      ...(isCut ? [] : muted.map((from) => `${from} → ${from === a ? b : a} cut`)),
    ].join(', ');
    const [x1, y1, x2, y2] = endsOf(placed, transform);
    const length = Math.hypot(x2 - x1, y2 - y1);
    if (words === '' || length === 0 || (length < SHORTEST && placed.key !== selectedChannel)) continue;
    const [acrossX, acrossY] = [(y1 - y2) / length, (x2 - x1) / length];
    const [x, y] = [(x1 + x2) / 2 + ASIDE * acrossX, (y1 + y2) / 2 + ASIDE * acrossY];
    context.textAlign = Math.abs(acrossX) < 0.2 ? 'center' : acrossX > 0 ? 'left' : 'right';
    context.strokeText(words, x, y);
    context.fillText(words, x, y);
  }
}
