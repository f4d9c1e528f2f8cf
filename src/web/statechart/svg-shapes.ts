/** Writes the plain elements of a picture. */
import { escapeMarkup } from '../../common/markup.ts';
import type { Box, Point, TextLine } from './laid-out.ts';
import { runsWidth } from './text.ts';

export const round = (length: number): number => Math.round(length * 10) / 10;

export const position = ({ x, y }: Point): string => `x="${round(x)}" y="${round(y)}"`;

/** Holds text to the width that the layout reserved, also where the reader has only a wider font. */
export const fitted = (width: number): string => `textLength="${round(width)}" lengthAdjust="spacingAndGlyphs"`;

export function pathElement(name: string, points: readonly Point[]): string {
  return `<path class="${name}" d="M${points.map(({ x, y }) => `${round(x)} ${round(y)}`).join('L')}"/>`;
}

export function dotElement(name: string, point: Point | undefined, radius = 4.5): string {
  return point === undefined
    ? ''
    : `<circle class="${name}" cx="${round(point.x)}" cy="${round(point.y)}" r="${radius}"/>`;
}

export function rectElement(name: string, box: Box, radius = 8): string {
  return `<rect class="${name}" ${position(box)} width="${round(box.width)}" height="${round(box.height)}" rx="${radius}"/>`;
}

/** Returns a box that is larger on each side by `margin`. */
export const grown = ({ x, y, width, height }: Box, margin: number): Box => ({
  x: x - margin,
  y: y - margin,
  width: width + 2 * margin,
  height: height + 2 * margin,
});

export function textElements(lines: readonly TextLine[]): string {
  return lines
    .map((line) => {
      const spans = line.runs.map(
        ({ kind, text }, index) => `<tspan class="${kind}">${index === 0 ? '' : ' '}${escapeMarkup(text)}</tspan>`,
      );
      return `<text ${position(line)} ${fitted(runsWidth(line.runs))}>${spans.join('')}</text>`;
    })
    .join('');
}
