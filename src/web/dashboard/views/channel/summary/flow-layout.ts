/** Lays out the flow of a channel's money: a band from the funding through the splices, which fans out to its owners. */
import { maxOf, sumOf, type Msat } from '../../../../../../protocols/units.ts';
import { formatWholeSat, msatOf, share } from '../../../../../common/short-amounts.ts';
import type { Aliases } from '../../../../../features/audit/notes.ts';
import { withAliases } from '../../../../../features/audit/story/aliases.ts';
import type { Output } from '../../../api/types.ts';

export type Flow = NonNullable<NonNullable<Output<'journalstory'>['story']>['flow']>;
type Splice = Flow['splices'][number];
type Party = Flow['shares'][number]['party'];

export interface Shape {
  readonly path: string;
  readonly class: string;
}

export interface Label {
  readonly x: number;
  readonly y: number;
  readonly text: string;
  readonly class: 'title' | 'total' | 'detail' | 'inside';
}

export interface FlowLayout {
  readonly height: number;
  readonly shapes: readonly Shape[];
  readonly labels: readonly Label[];
}

export const OWNERS: Readonly<Record<Party, string>> = {
  node: 'This node',
  peer: 'The peer',
  undecided: 'Not decided',
  unknown: 'Not known',
  miners: 'Miners',
  anchors: 'Anchor outputs',
};

const moverOf = (party: Party): string =>
  party === 'node' ? 'this node' : party === 'peer' ? 'the peer' : 'either side';

export const NARROW = 560;
const TOP = 54;
const BAR = 7;
const LINE = 16;
/** A fee would be thinner than a pixel. */
const THINNEST = 1.2;

/** Returns the outline of a band of one thickness that leads from one height to another. */
function band(x0: number, y0: number, x1: number, y1: number, thickness: number): string {
  const middle = (x0 + x1) / 2;
  const [low0, low1] = [y0 + thickness, y1 + thickness];
  return `M${x0} ${y0}C${middle} ${y0} ${middle} ${y1} ${x1} ${y1}V${low1}C${middle} ${low1} ${middle} ${low0} ${x0} ${low0}Z`;
}

const box = (x: number, y: number, width: number, height: number): string => `M${x} ${y}h${width}v${height}h${-width}Z`;

const totalOf = (items: readonly { readonly amountMsat: string }[]): Msat =>
  sumOf(items.map(({ amountMsat }) => msatOf(amountMsat)));

/** Returns one splice that does what all of these do. */
function merged(splices: readonly Splice[]): Splice {
  const moves = new Map<string, Splice['moves'][number]>();
  for (const move of splices.flatMap((splice) => splice.moves)) {
    const key = `${move.party} ${move.direction}`;
    moves.set(key, { ...move, amountMsat: String(msatOf(move.amountMsat) + msatOf(moves.get(key)?.amountMsat)) });
  }
  return { capacityMsat: splices.at(-1)?.capacityMsat ?? '0', moves: [...moves.values()] };
}

export function layoutOf(flow: Flow, width: number, aliases?: Aliases): FlowLayout {
  const named = (role: string): string => withAliases(role, aliases);
  const isNarrow = width < NARROW;
  const isMerged = flow.splices.length > (isNarrow ? 1 : 2);
  const splices = isMerged ? [merged(flow.splices)] : flow.splices;
  const ownersX = width - (isNarrow ? 126 : Math.max(300, width * 0.36));
  const endX = ownersX - (isNarrow ? 44 : Math.max(80, ownersX * (splices.length === 0 ? 0.5 : 0.25)));
  const column = endX / (splices.length + 1);
  const fullest = splices.map(
    ({ capacityMsat, moves }) => msatOf(capacityMsat) + totalOf(moves.filter(({ direction }) => direction === 'out')),
  );
  const maxMsat = fullest.reduce((a, b) => maxOf(a, b), msatOf(flow.fundingMsat));
  const thick = (amountMsat: Msat): number => Math.max(THINNEST, share(amountMsat, maxMsat) * (isNarrow ? 130 : 170));
  const shapes: Shape[] = [];
  const labels: Label[] = [];
  const head = (x: number, title: string, amountMsat: Msat, detail?: string): void => {
    const amount = `${formatWholeSat(amountMsat)}${isNarrow ? '' : ' sat'}`;
    const lines = [title, amount, ...(detail === undefined ? [] : [detail])];
    labels.push(
      ...lines.map((text, at): Label => ({ x, y: 13 + at * LINE, text, class: at === 0 ? 'title' : 'detail' })),
    );
  };

  let capacityMsat = msatOf(flow.fundingMsat);
  let bottom = TOP;
  const accepterMsat = msatOf(flow.accepterMsat);
  const openerHeight = thick(capacityMsat - accepterMsat);
  head(0, 'Funding', capacityMsat, `by ${accepterMsat > 0n ? 'both sides' : named(moverOf(flow.opener))}`);
  shapes.push({ path: box(0, TOP, BAR, openerHeight), class: flow.opener });
  if (accepterMsat > 0n)
    shapes.push({
      path: box(0, TOP + openerHeight, BAR, thick(accepterMsat)),
      class: flow.opener === 'node' ? 'peer' : 'node',
    });
  const trunk = (from: number): void =>
    void shapes.push({ path: box(from + BAR, TOP, column - BAR, thick(capacityMsat)), class: 'band trunk' });
  trunk(0);
  for (const [place, splice] of splices.entries()) {
    const x = column * (place + 1);
    const afterMsat = msatOf(splice.capacityMsat);
    head(x, isMerged ? `${flow.splices.length} splices` : 'Splice', afterMsat, 'after it');
    shapes.push({ path: box(x, TOP, BAR, thick(fullest[place] ?? 0n)), class: 'transaction' });
    for (const direction of ['in', 'out'] as const) {
      const moves = splice.moves.filter((move) => move.direction === direction);
      if (moves.length === 0) continue;
      const isIn = direction === 'in';
      const farX = isIn ? x - column * 0.7 : x + column * 0.7;
      let nearY = TOP + thick(isIn ? capacityMsat : afterMsat);
      let farY = Math.max(bottom + 8, nearY + 22);
      for (const { party, amountMsat } of moves) {
        const thickness = thick(msatOf(amountMsat));
        shapes.push({ path: band(isIn ? x : x + BAR, nearY, farX, farY, thickness), class: `band ${party}` });
        shapes.push({ path: box(isIn ? farX - BAR : farX, farY, BAR, thickness), class: party });
        nearY += thickness;
        farY += thickness;
      }
      const left = Math.max(0, isIn ? farX - BAR : Math.min(x, farX - 100));
      for (const { party, amountMsat } of moves) {
        const what = `${formatWholeSat(msatOf(amountMsat))} sat`;
        const lines =
          party === 'miners' ? [`${what} fee`] : [what, `${isIn ? 'added' : 'taken out'} by ${named(moverOf(party))}`];
        for (const text of lines) labels.push({ x: left, y: (farY += LINE), text, class: 'detail' });
      }
      bottom = farY + 4;
    }
    capacityMsat = afterMsat;
    trunk(x);
  }
  head(endX, flow.end, capacityMsat);
  shapes.push({ path: box(endX, TOP, BAR, thick(capacityMsat)), class: 'transaction' });

  let fromY = TOP;
  let toY = TOP;
  for (const { party, amountMsat, parts, sweepFeesMsat } of flow.shares) {
    const x = ownersX + BAR + 7;
    const total = msatOf(amountMsat) === 0n ? 'nothing' : `${formatWholeSat(msatOf(amountMsat))} sat`;
    const fees =
      msatOf(sweepFeesMsat) > 0n
        ? [`−${formatWholeSat(msatOf(sweepFeesMsat))} sat sweep fees, to the miners below`]
        : [];
    const itemized = [...parts.map((part) => `${formatWholeSat(msatOf(part.amountMsat))} sat ${part.what}`), ...fees];
    const details = isNarrow ? [] : itemized.length > 1 ? itemized : parts.map(({ what }) => what);
    const titles = isNarrow ? [named(OWNERS[party]), total] : [`${named(OWNERS[party])}: ${total}`];
    const lines = [...titles, ...details];
    for (const [at, text] of lines.entries())
      labels.push({
        x,
        y: toY + 11 + at * LINE + Math.min(at, 1),
        text,
        class: at < titles.length ? 'total' : 'detail',
      });
    const thickness = parts.length === 0 ? 0 : thick(msatOf(amountMsat));
    let offset = 0;
    for (const part of parts) {
      const own = thickness * share(msatOf(part.amountMsat), totalOf(parts));
      const path = band(endX + BAR, fromY + offset, ownersX, toY + offset, own);
      shapes.push({ path, class: `band ${party} ${part.what.startsWith('balance') ? '' : 'special'}` });
      // A band that is straight and has the room is named where it is.
      if (parts.length > 1 && fromY === toY && own > LINE && part.what.length * 7 < ownersX - endX - 24)
        labels.push({ x: endX + BAR + 10, y: toY + offset + own / 2 + 4, text: part.what, class: 'inside' });
      offset += own;
    }
    shapes.push({ path: box(ownersX, toY, BAR, thickness), class: party });
    fromY = Math.min(fromY + thickness, TOP + thick(capacityMsat) - THINNEST);
    toY += Math.max(thickness, lines.length * LINE) + 12;
  }
  return { height: Math.max(bottom, toY - 8), shapes, labels };
}
