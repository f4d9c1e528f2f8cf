import type { Frame } from './draw.ts';
import { radiusOf } from './geometry.ts';

const HEAD = 13;

/** Draws an arrow for each leg of a route, and a cross on a channel that failed. */
export function drawRoute(context: CanvasRenderingContext2D, { legs, transform, palette }: Frame): void {
  const colours = { carried: palette.accent, returned: palette.bad, beyond: palette.line, unseen: palette.remote };
  for (const { leg, ends, target } of legs) {
    const [x1, y1, x2, y2] = ends;
    const length = Math.hypot(x2 - x1, y2 - y1);
    const tip = length - radiusOf(target.degree, transform.k) - 3;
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
