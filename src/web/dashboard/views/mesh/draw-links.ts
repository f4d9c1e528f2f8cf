/** Draws a band under each link that a cluster has slowed down. */
import type { Frame } from './draw.ts';
import { endsOf } from './geometry.ts';

export function drawSlowLinks(context: CanvasRenderingContext2D, { channels, transform, palette }: Frame): void {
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
