/** Lists the ways to lay out a sheet. The first one that makes the sheet narrow enough for a page is taken. */
import type { LayoutOptions } from 'elkjs';

export interface Attempt {
  /** These are the greatest widths of text in a state's box and at a line. */
  readonly stateWidth: number;
  readonly labelWidth: number;
  readonly options: LayoutOptions;
}

const usual: Attempt = {
  stateWidth: 200,
  labelWidth: 125,
  options: {
    // ELK orders the lines inside and outside of a frame together, which avoids crossings at its border.
    'elk.hierarchyHandling': 'INCLUDE_CHILDREN',
    'elk.layered.nodePlacement.strategy': 'LINEAR_SEGMENTS',
  },
};

const shortRows: Attempt = {
  ...usual,
  options: {
    ...usual.options,
    'elk.layered.layering.strategy': 'COFFMAN_GRAHAM',
    'elk.layered.layering.coffmanGraham.layerBound': '3',
  },
};

/** Narrows the text, lets lines bend more, and stacks the parts that no line connects. */
const tight: Attempt = {
  stateWidth: 165,
  labelWidth: 90,
  options: {
    'elk.hierarchyHandling': 'SEPARATE_CHILDREN',
    'elk.layered.nodePlacement.strategy': 'SIMPLE',
    'elk.aspectRatio': '0.7',
  },
};

export const attempts: readonly [Attempt, ...Attempt[]] = [usual, shortRows, tight];
