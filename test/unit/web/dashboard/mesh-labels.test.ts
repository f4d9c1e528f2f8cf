/** The names and numbers in the picture of the mesh. */
import { expect, it } from 'vitest';
import { HashSeeded } from '../../../../src/devnet/testing/seeded.ts';
import { nodeColour, nodeColours } from '../../../../src/web/dashboard/lib/node-colour.ts';
import type { Label } from '../../../../src/web/dashboard/views/mesh/label-board.ts';
import { labelsOf, shortSat } from '../../../../src/web/dashboard/views/mesh/labels.ts';
import { Layout } from '../../../../src/web/dashboard/views/mesh/layout.ts';
import type { MeshChannel, MeshNode } from '../../../../src/web/dashboard/views/mesh/model.ts';
import { fitted, sceneOf, type Marks } from '../../../../src/web/dashboard/views/mesh/scene.ts';

const balance = { aMsat: 700_000_000n, bMsat: 300_000_000n };

function layoutOf(numNodes: number, numChannels: number, more: Partial<MeshChannel> = { balance }): Layout {
  const random = new HashSeeded('labels');
  const nodes = Array.from({ length: numNodes }, (_, index): MeshNode => ({
    id: `${index}`,
    name: `node${index}`,
    state: 'up',
    isOwn: false,
  }));
  const channels = Array.from({ length: numChannels }, (_, index): MeshChannel => {
    const b = 1 + (index % (numNodes - 1));
    return {
      key: `${index}`,
      a: `${random.below(b)}`,
      b: `${b}`,
      capacityMsat: 1_000_000_000n,
      look: 'open',
      state: 'normal',
      ...more,
    };
  });
  const layout = new Layout();
  layout.take({
    nodes: new Map(nodes.map((node) => [node.id, node])),
    channels: new Map(channels.map((channel) => [channel.key, channel])),
  });
  while (layout.isMoving) layout.tick();
  return layout;
}

/** Returns the labels of the view that the page would fit, after zooming into its middle. */
function labelsAt(layout: Layout, zoom: number, marks: Marks = {}, width = 900): Label[] {
  const { k, x, y } = fitted(layout, marks, width, 640)!;
  const transform = { k: k * zoom, x: width / 2 + (x - width / 2) * zoom, y: 320 + (y - 320) * zoom };
  return labelsOf(sceneOf(layout, { width, height: 640, transform }, marks), ({ text }) => 7 * text.length);
}

const textOf = ({ lines }: Label): string => lines.map(({ text }) => text.replaceAll('\u202f', ' ')).join(', ');
const count = (labels: readonly Label[], pattern: RegExp): number =>
  labels.filter((label) => pattern.test(textOf(label))).length;

it("writes each balance at its owner's end of the channel, and the capacity between them", () => {
  const fromLeft = labelsAt(layoutOf(2, 1), 1).sort((a, b) => a.x - b.x);
  expect(fromLeft.map(textOf)).toEqual(['node0', '700 000', 'of 1 000 000', '300 000', 'node1']);
  const [first, second] = nodeColours(['node0', 'node1']);
  expect(fromLeft.map(({ lines }) => lines[0]?.colour)).toEqual([first, first, 'strongLine', second, second]);
});

it.each([
  { a: '0', b: '1' },
  { a: '1', b: '0' },
])('writes the balances above the channel from $a to $b', (ends) => {
  const above = labelsAt(layoutOf(2, 1, { balance, ...ends }), 1).filter(({ y }) => y < 320);
  expect(above.map(textOf)).toEqual(['700 000', '300 000']);
});

it('gives the first eight nodes different colours, and alice the same one in any company', () => {
  expect(new Set(nodeColours(Array.from({ length: 8 }, (_, index) => `node${index}`))).size).toBe(8);
  expect(nodeColour('alice', ['bob', 'shop', 'alice'])).toBe(nodeColour('alice', ['alice']));
});

it('draws a line as a zigzag from left to right, also with a gap in it, and rearranges it when it forks', () => {
  const layout = new Layout();
  const settle = (...pairs: string[]): { order: string; rows: number } => {
    const terms = { capacityMsat: 1n, look: 'open', state: 'normal' } as const;
    layout.take({
      nodes: new Map([...'abcd'].map((id) => [id, { id, name: id, state: 'up', isOwn: false }])),
      channels: new Map(pairs.map((key) => [key, { key, a: key[0]!, b: key[1]!, ...terms }])),
    });
    while (layout.isMoving) layout.tick();
    const ys = layout.nodes.map(({ y }) => y);
    const order = layout.nodes.toSorted((a, b) => a.x - b.x).map(({ id }) => id);
    return { order: order.join(''), rows: new Set(ys).size };
  };
  expect(settle('ca', 'bd', 'cb')).toEqual({ order: 'acbd', rows: 2 });
  expect(settle('bd', 'cb')).toEqual({ order: 'acbd', rows: 2 });
  expect(settle('ab', 'ac', 'ad').rows).toBeGreaterThan(2);
});

it.each([
  [1_246, 620],
  [364, 520],
])('fills a canvas of %i by %i pixels, and labels each node with its balance', (width, height) => {
  for (const numNodes of [3, 5, 8]) {
    const layout = layoutOf(numNodes, numNodes + 1);
    layout.resize(width, height);
    for (const placed of layout.nodes) placed.node = { ...placed.node, balanceMsat: 700_000_000n };
    const transform = fitted(layout, {}, width, height)!;
    const spanOf = (values: number[]): number => (Math.max(...values) - Math.min(...values)) * transform.k;
    expect(spanOf(layout.nodes.map(({ x }) => x))).toBeGreaterThan(0.7 * width);
    expect(spanOf(layout.nodes.map(({ y }) => y))).toBeGreaterThan(0.7 * height);
    const labels = labelsOf(sceneOf(layout, { width, height, transform }, {}), ({ text }) => 7 * text.length);
    expect(count(labels, /^node., 700 000 sat$/)).toBe(numNodes);
  }
});

it('writes no balance and no capacity that the node does not know', () => {
  expect(labelsAt(layoutOf(2, 1, {}), 1).map(textOf)).toEqual(['node0', 'node1', 'capacity 1 000 000']);
  expect(labelsAt(layoutOf(2, 1, { capacityMsat: 0n }), 1).map(textOf)).toEqual(['node0', 'node1']);
});

it('rounds short amounts down', () => {
  const amountsSat = [0n, 999n, 1_000n, 10_500n, 999_999n, 4_999_999n, 100_000_000n];
  expect(amountsSat.map((each) => shortSat(each * 1_000n)).join(' ')).toBe('0 999 1k 10.5k 999k 4.99M 100M');
});

it('names most of 100 nodes, adds numbers by zoom and selection, and lets no labels overlap', () => {
  const layout = layoutOf(100, 160);
  const whole = labelsAt(layout, 1);
  const zoomed = labelsAt(layout, 4);
  const selected = labelsAt(layout, 1, { selectedNode: '10' });
  expect(count(whole, /^node/)).toBeGreaterThan(80);
  expect(count(whole, /of 1/)).toBe(0);
  expect(count(zoomed, /of 1/)).toBeGreaterThan(0);
  expect(count(selected, /of 1/)).toBe(layout.node('10')?.degree);
  const areApart = (a: Label, b: Label): boolean =>
    Math.abs(a.x - b.x) >= (a.width + b.width) / 2 || Math.abs(a.y - b.y) >= (a.height + b.height) / 2;
  for (const labels of [whole, zoomed, selected, labelsAt(layout, 1, { selectedNode: '0' }, 360)])
    expect(labels.filter((a) => labels.some((b) => a !== b && !areApart(a, b)))).toEqual([]);
});
