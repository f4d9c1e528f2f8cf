/** Lays out a channel's balances over the entries of its journal, with marks above them. */
import { maxOf, minOf, type Msat } from '../../../../../../protocols/units.ts';
import { msatOf } from '../../../../../common/short-amounts.ts';
import type { Output } from '../../../api/types.ts';

export type Plot = Output<'journalstory'>['plot'];
type Mark = Plot['marks'][number];

export const ROW = 15;
export const AREA = 56;
/** The lowest and the highest balance stay this far from the edges, so that both sides' areas are always visible. */
const MARGIN = 8;
/** The middle of the slider's thumb stays this far from each end. */
const INSET = 8;
/** No letter of a label is wider than this on average. */
const LETTER = 6.8;

export interface PlacedMark extends Mark {
  readonly x: number;
  readonly y: number;
  /** A mark without room for its label has no side. */
  readonly side: 'start' | 'end' | undefined;
}

export interface PlotLayout {
  /** The highest and the lowest balance of this node, or only one bound if the balance never changed. */
  readonly bounds: readonly { readonly amountMsat: Msat; readonly y: number }[];
  /** Each area reaches down to the axis, and covers the lower part of the one before. */
  readonly areas: readonly { readonly party: string; readonly path: string }[];
  readonly marks: readonly PlacedMark[];
}

export function plotLayoutOf(plot: Plot, first: number, last: number, width: number, numRows: number): PlotLayout {
  const xOf = (sequence: number): number =>
    INSET + (width - 2 * INSET) * Math.min(1, Math.max(0, (sequence - first) / Math.max(1, last - first)));
  // The first entries of a journal have no balances yet, and must not stretch the scale down to zero.
  const stacks = plot.points.flatMap(({ sequence, localMsat, inHtlcsMsat, remoteMsat }) => {
    const node = msatOf(localMsat);
    const undecided = node + msatOf(inHtlcsMsat);
    const peer = undecided + msatOf(remoteMsat);
    return peer === 0n ? [] : { x: xOf(sequence), node, undecided, peer };
  });
  const maxMsat = stacks.reduce((max, { undecided }) => maxOf(max, undecided), 0n);
  const minMsat = stacks.reduce((min, { node }) => minOf(min, node), maxMsat);
  const top = numRows * ROW;
  const axis = top + AREA;
  // No area may lie below a balance of zero.
  const bottom = minMsat === 0n ? axis : axis - MARGIN;
  const yOf = (amountMsat: Msat): number => {
    if (minMsat === maxMsat) return amountMsat > maxMsat ? top : minMsat === 0n ? axis : axis - AREA / 2;
    return Math.max(top, bottom - ((bottom - top - MARGIN) * Number(amountMsat - minMsat)) / Number(maxMsat - minMsat));
  };
  const areas = (['peer', 'undecided', 'node'] as const).map((party) => {
    const steps = stacks.map((stack) => `H${stack.x.toFixed(1)}V${yOf(stack[party]).toFixed(1)}`);
    return { party, path: `M${INSET} ${axis}${steps.join('')}H${width}V${axis}Z` };
  });
  const bounds = [...new Set(stacks.length === 0 ? [] : [maxMsat, minMsat])].map((amountMsat) => ({
    amountMsat,
    y: yOf(amountMsat),
  }));
  const shown = plot.marks.filter(({ sequence }) => sequence >= first && sequence <= last);
  return { bounds, areas, marks: placed(shown, xOf, width, numRows) };
}

/** Gives each label the lowest free place beside its mark. Failures may be many, so they come last, and are named once. */
function placed(
  marks: readonly Mark[],
  xOf: (sequence: number) => number,
  width: number,
  numRows: number,
): PlacedMark[] {
  const taken: { readonly row: number; readonly from: number; readonly to: number }[] = [];
  const named = new Set<string>();
  const rows = Array.from({ length: numRows }, (_, row) => numRows - 1 - row);
  return marks
    .toSorted((a, b) => Number(a.kind === 'failure') - Number(b.kind === 'failure'))
    .map((mark) => {
      const x = xOf(mark.sequence);
      const length = mark.label.length * LETTER + 12;
      const places = rows.flatMap((row) => [
        { row, side: 'end' as const, from: x - length, to: x + 6 },
        { row, side: 'start' as const, from: x - 6, to: x + length },
      ]);
      const free = places.find(
        ({ row, from, to }) =>
          from >= 0 && to <= width && taken.every((other) => other.row !== row || other.to < from || other.from > to),
      );
      if (free === undefined || (mark.kind === 'failure' && named.has(mark.label)))
        return { ...mark, x, y: numRows * ROW + 3, side: undefined };
      taken.push(free);
      named.add(mark.label);
      return { ...mark, x, y: free.row * ROW + 7, side: free.side };
    });
}
