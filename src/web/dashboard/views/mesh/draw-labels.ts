import { LINE_HEIGHT, type Label, type Line, type Measure } from './label-board.ts';
import type { Palette } from './palette.ts';

const fontOf = ({ isBold }: Line, scale = 1): string =>
  `${isBold === true ? 600 : 400} ${12 * scale}px system-ui, sans-serif`;

export function measureOn(context: CanvasRenderingContext2D): Measure {
  return (line) => {
    context.font = fontOf(line);
    return context.measureText(line.text).width;
  };
}

export function drawLabels(
  context: CanvasRenderingContext2D,
  labels: readonly Label[],
  palette: Palette,
  scale: number,
): void {
  context.textAlign = 'center';
  context.textBaseline = 'middle';
  context.lineWidth = 1;
  context.strokeStyle = palette.line;
  context.beginPath();
  for (const { x, y, anchor } of labels) {
    if (anchor === undefined) continue;
    context.moveTo(x, y);
    context.lineTo(...anchor);
  }
  context.stroke();
  for (const { x, y, width, height, lines, anchor } of labels) {
    context.beginPath();
    context.roundRect(x - width / 2 + 1, y - height / 2 + 1, width - 2, height - 2, 4);
    context.fillStyle = palette.surface;
    context.fill();
    if (anchor !== undefined) context.stroke();
    for (const [index, line] of lines.entries()) {
      context.font = fontOf(line, scale);
      context.fillStyle = palette[line.colour ?? 'text'];
      context.fillText(line.text, x, y + 1 + (index - (lines.length - 1) / 2) * LINE_HEIGHT * scale);
    }
  }
}
