/** Decides which names and numbers the picture has room for. What is selected or on a route comes first. */

import { toSatFloor, type Msat } from '../../../../../protocols/units.ts';
import { formatWholeSat } from '../../../../common/short-amounts.ts';
import { endsOf, pointAlong, pointOf, radiusOf, shapeScaleOf, type Ends } from './geometry.ts';
import { around, beside, crosses, LabelBoard, type Label, type Line, type Measure } from './label-board.ts';
import type { PlacedChannel, PlacedNode } from './layout.ts';
import { titleOf } from './model.ts';
import type { Scene } from './scene.ts';

/** If there are more nodes than this, those with the most channels show their names. */
const MOST_NAMES = 100;
/** Nobody reads the numbers of more channels than this at once. */
const MOST_NUMBERED = 40;

export function labelsOf(scene: Scene, measure: Measure): Label[] {
  const { width, height, transform, focus, route, legs, seenNodes, selectedNode, selectedChannel, hovered } = scene;
  const board = new LabelBoard(width, height, measure, scene.textScale);
  const isFaded = ({ id }: PlacedNode): boolean => focus.isAlone && !focus.nodes.has(id);
  const reserve = (node: PlacedNode): void => {
    const [[x, y], size] = [pointOf(node, transform), 2 * radiusOf(node, transform.k)];
    board.reserve({ x, y, width: size, height: size });
  };
  const screen = { x: width / 2, y: height / 2, width, height };
  const channels = scene.detailed
    .filter((placed) => crosses(endsOf(placed, transform), screen))
    .sort((a, b) => Number(focus.channels.has(b.key)) - Number(focus.channels.has(a.key)))
    .slice(0, MOST_NUMBERED);
  const lines = [...legs.map(({ ends }) => ends), ...channels.map((placed) => endsOf(placed, transform))];
  const rankOf = ({ id, node }: PlacedNode): number =>
    id === selectedNode || node.isOwn || node.watches
      ? 2
      : Number(focus.nodes.has(id) || (scene.isCrowded && id === hovered));
  const named = seenNodes.toSorted((a, b) => rankOf(b) - rankOf(a) || b.degree - a.degree).slice(0, MOST_NAMES);

  for (const node of seenNodes) if (!isFaded(node)) reserve(node);
  for (const node of named) if (!isFaded(node)) placeName(board, scene, node, lines, rankOf(node) > 0);
  for (const { leg, ends } of legs) if (leg.lines.length > 0) placeCard(board, leg.lines, ends, lines);
  if (route === undefined) {
    placeBreaches(board, scene);
    const left = channels.filter((placed) => !placeNumbers(board, scene, placed, lines));
    for (const placed of left) {
      const isWanted =
        focus.channels.has(placed.key) || (!scene.isCrowded && channels.length * CARD_ROOM < width * height);
      const card = isWanted ? cardOf(placed, placed.key === selectedChannel ? formatWholeSat : shortSat) : [];
      if (card.length > 0) placeCard(board, card, endsOf(placed, transform), lines);
    }
    for (const placed of channels) placeLinkWords(board, scene, placed, lines);
  }
  for (const node of seenNodes) if (isFaded(node)) reserve(node);
  for (const node of named) {
    if (!isFaded(node) || (scene.isCrowded && node.id !== hovered)) continue;
    const label = board.sized([{ text: titleOf(node.node), colour: 'strongLine' }]);
    board.placeFirst(around(label, ...pointOf(node, transform), radiusOf(node, transform.k) + 2), lines);
  }
  return board.labels;
}

/** A channel whose numbers do not fit along it gets a card, if each channel in view has so many square pixels. */
const CARD_ROOM = 150 * 150;
/** A channel that is shorter than this, in pixels, gets short numbers. */
const LONG = 170;
/** A card lies at one of these distances from what it describes, in pixels. */
const FAR = [10, 30, 56, 90, 130];

function placeName(board: LabelBoard, scene: Scene, node: PlacedNode, lines: readonly Ends[], isNeeded: boolean): void {
  const { transform, route, selectedNode, isCrowded, focus } = scene;
  const name: Line = { text: titleOf(node.node), colour: node.colour, isBold: !isCrowded || focus.nodes.has(node.id) };
  const { balanceMsat } = node.node;
  const hasRoom = route === undefined ? !isCrowded || isNeeded : scene.textScale > 1;
  const balance = hasRoom && balanceMsat !== undefined ? [{ text: `${formatWholeSat(balanceMsat)} sat` }] : [];
  const all: Line[] = [name, ...balance, ...(route?.notes.get(node.id) ?? [])];
  const anchor = pointOf(node, transform);
  const gap = radiusOf(node, transform.k) + (node.id === selectedNode ? 7 : 2);
  const near = (text: readonly Line[]): Label[] =>
    around(board.sized(text), ...anchor, gap).slice(0, isCrowded && !isNeeded ? 4 : undefined);
  const framed = (text: readonly Line[]): Label[] =>
    isNeeded
      ? FAR.slice(0, text === all && route !== undefined ? undefined : 2).flatMap((more) =>
          around({ ...board.sized(text, 3), anchor }, ...anchor, gap + more),
        )
      : [];
  // If no place near the node has room for the reason of a failure, the label leaves that to the list.
  const brief = all.filter(({ colour }) => colour !== 'bad');
  if (brief.length < all.length) brief.push({ text: 'failure', colour: 'bad' });
  const clear = all.length === 1 ? near(all) : [all, brief].flatMap((text) => [...near(text), ...framed(text)]);
  if (!board.placeFirst(clear, lines)) board.placeFirst([...near(brief), ...framed(brief), ...near([name])]);
}

/** Places a framed label with a pointer to a line, and clear of all `lines` if that is possible. */
function placeCard(board: LabelBoard, text: readonly Line[], ends: Ends, lines: readonly Ends[]): void {
  const label = board.sized(text, 3);
  const places = FAR.flatMap((gap) =>
    [0.5, 0.35, 0.65, 0.2, 0.8].flatMap((along) => {
      const anchor = pointAlong(ends, along);
      const card = { ...label, anchor };
      const sides = [gap, -gap].map((side) => beside(card, ends, along, side));
      return [...board.outermostFirst(sides), ...around(card, ...anchor, gap).slice(0, 4)];
    }),
  );
  if (!board.placeFirst(places, lines)) board.placeFirst(places);
}

type Format = (amountMsat: Msat) => string;

/** Writes sat with three digits, such as `4.99M`. It rounds down, so that no balance looks larger than it is. */
export function shortSat(amountMsat: Msat): string {
  const digits = String(toSatFloor(amountMsat));
  const groups = Math.floor((digits.length - 1) / 3);
  const point = digits.length - 3 * groups;
  const decimals = digits.slice(point, 3).replace(/0+$/, '');
  return `${digits.slice(0, point)}${decimals && `.${decimals}`}${['', 'k', 'M', 'G', 'T', 'P'][groups]}`;
}

/** A light node does not know the capacity of other nodes' channels, which is then 0. */
function capacityLines({ channel: { balance, capacityMsat } }: PlacedChannel, format: Format): Line[] {
  const text = `${balance === undefined ? 'capacity' : 'of'} ${format(capacityMsat)}`;
  return capacityMsat === 0n ? [] : [{ text, colour: 'strongLine' }];
}

function cardOf(placed: PlacedChannel, format: Format): Line[] {
  const {
    source,
    target,
    channel: { balance },
  } = placed;
  const sides = balance && [
    { text: `${source.node.name}: ${format(balance.aMsat)}`, colour: source.colour },
    { text: `${target.node.name}: ${format(balance.bMsat)}`, colour: target.colour },
  ];
  if (source.x > target.x) sides?.reverse();
  return [...(sides ?? []), ...capacityLines(placed, format)];
}

/** Writes each balance at its owner's end of a channel, and the capacity in the middle. Tells whether they had room. */
function placeNumbers(board: LabelBoard, scene: Scene, placed: PlacedChannel, lines: readonly Ends[]): boolean {
  const { balance } = placed.channel;
  const ends = endsOf(placed, scene.transform);
  // A number that stands close to another channel would be read as that one's.
  const others = lines.filter((line) => line.some((value, index) => value !== ends[index]));
  const isClear = ({ x, y, width, height }: Label): boolean =>
    !others.some((line) => crosses(line, { x, y, width: width + 18, height: height + 18 }));
  const isLong = Math.hypot(ends[2] - ends[0], ends[3] - ends[1]) >= LONG;
  // Balances stand above a channel if they can, whichever of its nodes is on the left.
  const up = (ends[0] < ends[2] ? -1 : 1) * shapeScaleOf(scene.textScale);
  return (isLong ? [formatWholeSat, shortSat] : [shortSat]).some((format) => {
    const capacity = capacityLines(placed, format).map((line) => board.sized([line]));
    const sides = (balance === undefined ? [] : [balance.aMsat, balance.bMsat]).map((amountMsat, side) =>
      board.sized([{ text: format(amountMsat), colour: (side === 0 ? placed.source : placed.target).colour }]),
    );
    return ARRANGEMENTS.some(([along, gap, capacityGap]) => {
      const labels = [
        ...sides.map((label, side) => beside(label, ends, side === 0 ? along : 1 - along, up * gap)),
        ...capacity.map((label) => beside(label, ends, 0.5, up * capacityGap)),
      ];
      return labels.every(isClear) && board.place(labels);
    });
  });
}

/** Each says how far along a channel the first balance stands, and on which sides balances and capacity do. */
const ARRANGEMENTS = [
  [0.28, 4, -4],
  [0.28, -4, 4],
  [0.36, 4, -4],
  [0.36, -4, 4],
  [0.22, 4, 4],
  [0.22, -4, -4],
] as const;

/** Says what a cluster does to a channel's link: its latency, and cuts in one direction. */
function placeLinkWords(board: LabelBoard, { transform }: Scene, placed: PlacedChannel, lines: readonly Ends[]): void {
  if (placed.channel.link === undefined) return;
  const { a, b, isCut, muted = [], shape } = placed.channel.link;
  const words = [
    ...(shape === undefined ? [] : [`${shape.latencyMs} ms`]),
    ...(isCut ? [] : muted.map((from) => `${from} → ${from === a ? b : a} cut`)),
  ].map((text): Line => ({ text, colour: 'warn' }));
  if (words.length > 0) placeCard(board, words, endsOf(placed, transform), lines);
}

/** Says at the line from a tower to a victim what is at stake. */
function placeBreaches(board: LabelBoard, { nodes, transform }: Scene): void {
  const tower = nodes.find(({ node }) => node.watches !== undefined);
  for (const { nodeId, breach } of tower?.node.watches ?? []) {
    const victim = breach && nodes.find(({ id }) => id === nodeId);
    if (tower === undefined || breach === undefined || victim === undefined) continue;
    const line: Line = { text: breach.text, colour: breach.isPunished ? 'good' : 'bad', isBold: true };
    placeCard(board, [line], endsOf({ source: tower, target: victim, lane: 0 }, transform), []);
  }
}
