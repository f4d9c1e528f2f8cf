/** The drawings: whole, without overlaps, and the ones in docs/reference/statecharts byte for byte what the machines give now. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { escapeMarkup } from '../../../../src/common/markup.ts';
import { BOLTS_COMMIT, splitCitation } from '../../../../src/web/statechart/bolt-links.ts';
import { chartOf } from '../../../../src/web/statechart/charts.ts';
import { dashboardData, documents, drawAll, picturesOf } from '../../../../src/web/statechart/files.ts';
import type { Box, LaidOutChart } from '../../../../src/web/statechart/laid-out.ts';
import { layOut, type Drawn } from '../../../../src/web/statechart/layout.ts';
import { chartNames, type ChartName } from '../../../../src/web/statechart/names.ts';
import { grown } from '../../../../src/web/statechart/svg-shapes.ts';
import { renderSvg } from '../../../../src/web/statechart/svg.ts';
import { tanglesOf } from '../../../harness/tangles.ts';

const folder = resolve(import.meta.dirname, '../../../../docs/reference/statecharts');

/** GitHub's column for a Markdown page is this wide in a window of 1440 pixels. */
const PAGE_WIDTH = 1_012;
/** The lines of these charts cross so often, on all their sheets together. Those of the others never do. */
const mostCrossings: Partial<Record<ChartName, number>> = {
  channel: 4,
  htlc: 1,
  payment: 2,
  forwarding: 2,
  invoice: 1,
  'client-session': 4,
  'balance-output': 1,
  'revoked-output': 1,
};

let all: Drawn[];
beforeAll(async () => void (all = await drawAll()), 120_000);

const drawnOf = (name: ChartName): Drawn => all.find(({ chart }) => chart.name === name)!;

const isIn = (inner: Box, outer: Box): boolean =>
  inner.x >= outer.x &&
  inner.y >= outer.y &&
  inner.x + inner.width <= outer.x + outer.width &&
  inner.y + inner.height <= outer.y + outer.height;
const overlap = (a: Box, b: Box): boolean =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

describe.each(chartNames)('the drawing of %s', (name) => {
  it('has every state in the one around it, and every transition that leads somewhere', () => {
    const { chart, whole: laidOut } = drawnOf(name);
    expect(laidOut.nodes.map(({ id }) => id)).toEqual(chart.states.map(({ id }) => id));
    const boxes = new Map(laidOut.nodes.map((node) => [node.id, node]));
    for (const { id, parent } of chart.states)
      if (parent !== undefined) expect(isIn(boxes.get(id)!, boxes.get(parent)!), id).toBe(true);
    const drawn = new Set(laidOut.edges.flatMap(({ transitions }) => transitions));
    expect([...drawn].sort()).toEqual(
      chart.transitions
        .filter(({ targets }) => targets.length > 0)
        .map(({ id }) => id)
        .sort(),
    );
    for (const { x, y } of laidOut.edges.flatMap(({ points }) => points))
      expect(isIn({ x, y, width: 0, height: 0 }, { x: 0, y: 0, ...laidOut })).toBe(true);
  });

  it('has no box or label over another', () => {
    const { whole: laidOut } = drawnOf(name);
    const leaves = laidOut.nodes.filter(({ type }) => type === 'atomic' || type === 'final');
    const labels = new Map(
      laidOut.edges.map(({ labelX: x, labelY: y, labelWidth: width, labelHeight: height, label }) => [
        `${x} ${y}`,
        { id: label.join(' '), x, y, width, height },
      ]),
    );
    const things = [...leaves, ...laidOut.references, ...labels.values()];
    things.forEach((thing, index) => {
      for (const other of things.slice(index + 1))
        expect(overlap(thing, other), `${thing.id} and ${other.id}`).toBe(false);
    });
  });

  it('has no line through a label, or through a box that it neither leaves nor enters', () => {
    const { whole: laidOut } = drawnOf(name);
    const labels = laidOut.edges
      .filter(({ text }) => text.length > 0)
      .map(({ labelX: x, labelY: y, labelWidth: width, labelHeight: height, label }) => ({
        id: label.join(' '),
        x,
        y,
        width,
        height,
      }));
    const leaves = laidOut.nodes.filter(({ type }) => type === 'atomic' || type === 'final');
    for (const { points, id } of laidOut.edges) {
      points.slice(1).forEach((to, index) => {
        const from = points[index]!;
        const line = {
          x: Math.min(from.x, to.x),
          y: Math.min(from.y, to.y),
          width: Math.abs(from.x - to.x),
          height: Math.abs(from.y - to.y),
        };
        // Upright or level, as all are, a line overlaps what it crosses; what it leaves or enters it only touches.
        expect(Math.min(line.width, line.height), id).toBeCloseTo(0);
        for (const thing of [...labels, ...leaves])
          expect(overlap(line, thing), `${id} through ${thing.id}`).toBe(false);
      });
    }
  });

  it('has few crossings, no two lines on one stretch, and no line through text', () => {
    const { crossings, ...others } = tanglesOf(drawnOf(name).whole);
    expect(crossings).toBeLessThanOrEqual(mostCrossings[name] ?? 0);
    expect(others).toEqual({ shared: 0, struck: 0 });
  });

  it('has in each group exactly the states that a line from the group stands for', () => {
    const { nodes, references, groups, edges } = drawnOf(name).whole;
    const boxes = [...nodes, ...references.map((reference) => ({ ...reference, id: reference.state }))];
    for (const { points, labelX, labelY, id } of edges.filter(({ isFromGroup }) => isFromGroup)) {
      const start = { ...points[0]!, width: 0, height: 0 };
      const group = groups.findLast((box) => isIn(start, grown(box, 1)))!;
      const inside = boxes.filter((box) => isIn(box, group));
      const outermost = inside.filter((box) => !inside.some((other) => other !== box && isIn(box, other)));
      const sources = edges
        .filter((edge) => edge.labelX === labelX && edge.labelY === labelY)
        .filter(({ points: [first] }) => first?.x === start.x && first.y === start.y)
        .map(({ source }) => source);
      expect(sources.sort(), id).toEqual(outermost.map((box) => box.id).sort());
    }
  });

  it('is a picture with every state, its description and its link, which loads nothing and has no script', () => {
    const { chart, whole: laidOut } = drawnOf(name);
    const svg = renderSvg(laidOut);
    for (const { path, label, description = '' } of chart.states) {
      const [element = ''] = svg.split(` data-state="${path.join('.')}">`)[1]?.split('</g>') ?? [];
      expect(description.length).toBeGreaterThanOrEqual(10);
      expect(element.replaceAll(/<[^>]*>/g, '')).toContain(escapeMarkup(description));
      expect(element).toContain(`>${label}</tspan>`);
      expect(/<a href="([^"]*)"/.exec(element)?.[1]).toBe(splitCitation(description).link?.url);
    }
    expect(svg).toContain('prefers-color-scheme:dark');
    const withoutLinks = svg
      .replace('http://www.w3.org/2000/svg', '')
      .replaceAll(`<a href="https://github.com/lightning/bolts/blob/${BOLTS_COMMIT}/`, '')
      .replaceAll(/<a class="[\w ]+" href="#/g, '');
    expect(withoutLinks).not.toMatch(/https?:|href|@import|<script|undefined|NaN/);
  });

  it('has pictures that GitHub shows in a page without shrinking their text', () => {
    for (const picture of picturesOf(drawnOf(name)))
      expect(Number(/ width="([\d.]+)"/.exec(renderSvg(picture))?.[1]), picture.name).toBeLessThanOrEqual(PAGE_WIDTH);
  });

  it('has parts, where it is large, that show together what the whole does', () => {
    const { chart, whole, parts } = drawnOf(name);
    const isParallel = chart.states[0]?.type === 'parallel';
    if (parts.length === 0) return;
    expect(parts.flatMap(({ nodes }) => nodes.map(({ id }) => id)).sort()).toEqual(
      whole.nodes
        .slice(isParallel ? 1 : 0)
        .map(({ id }) => id)
        .sort(),
    );
    expect(parts.flatMap(({ edges }) => edges.map(({ id }) => id)).sort()).toEqual(
      whole.edges.map(({ id }) => id).sort(),
    );
  });

  it('is data for the dashboard', () => {
    const data = JSON.parse(dashboardData(all).get(`${name}.json`) ?? '') as LaidOutChart;
    expect(data).toMatchObject({ name, nodes: drawnOf(name).whole.nodes.map(({ id }) => ({ id })) });
    expect(renderSvg(data) === renderSvg(drawnOf(name).whole), 'the same picture').toBe(true);
  });
});

describe('docs/reference/statecharts', () => {
  it('has what the machines give: after a change of one, run ./scripts/statecharts', () => {
    const files = documents(all);
    expect(readdirSync(folder).sort()).toEqual([...files.keys()].sort());
    for (const [name, text] of files)
      expect(readFileSync(join(folder, name), 'utf8') === text, `${name} has drifted: run ./scripts/statecharts`).toBe(
        true,
      );
  });

  it('has pictures whose links to other states lead to them', () => {
    const files = documents(all);
    const links = [...files].flatMap(([name, text]) =>
      [...text.matchAll(/ href="([\w.-]*)(?:#([^"]+))?"/g)].map(([, file, id]) => ({ file: file || name, id })),
    );
    expect(links.length).toBeGreaterThan(70);
    for (const { file, id } of links)
      expect(files.get(file), file).toContain(id === undefined ? '<svg' : ` id="${id}"`);
  });

  it('has pages with the link of every state, since GitHub shows a picture without its links', () => {
    const files = documents(all);
    for (const { chart, parts } of all) {
      const page = files.get(parts.length > 0 ? `${chart.name}-parts.md` : `${chart.name}.md`);
      for (const { description = '' } of chart.states.slice(1))
        expect(page).toContain(splitCitation(description).link?.url ?? '| state |');
    }
  });

  it('is drawn the same every time', async () => {
    expect((await layOut(await chartOf('peer'))).whole).toEqual(drawnOf('peer').whole);
  });
});
