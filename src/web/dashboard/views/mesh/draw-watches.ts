import type { Frame } from './draw.ts';

/** Draws a line from a tower to each node that it watches for. The line to a victim is strong. */
export function drawWatches(context: CanvasRenderingContext2D, { nodes, transform, palette }: Frame): void {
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
