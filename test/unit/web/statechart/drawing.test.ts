/** The drawings: whole, without overlaps, and the ones in docs/reference/statecharts byte for byte what the machines give now. */
// @module-tag long
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { escapeMarkup } from '../../../../src/common/markup.ts';
import { litArrows } from '../../../../src/web/dashboard/ui/chart/lit.ts';
import { nextTransitions } from '../../../../src/web/dashboard/ui/chart/next.ts';
import { waysFrom } from '../../../../src/web/dashboard/ui/chart/ways.ts';
import { BOLTS_COMMIT, splitCitation } from '../../../../src/web/statechart/bolt-links.ts';
import { chartOf } from '../../../../src/web/statechart/charts.ts';
import { dashboardData, documents, drawAll } from '../../../../src/web/statechart/files.ts';
import { fitted } from '../../../../src/web/statechart/fitted.ts';
import type { Box, LaidOutChart } from '../../../../src/web/statechart/laid-out.ts';
import { layOut } from '../../../../src/web/statechart/layout.ts';
import { chartNames, type ChartName } from '../../../../src/web/statechart/names.ts';
import type { Documented } from '../../../../src/web/statechart/pages.ts';
import { picture } from '../../../../src/web/statechart/picture.ts';
import { arrange, firstViews, fullViews, toggled } from '../../../../src/web/statechart/regions.ts';
import { renderSvg, svgOf } from '../../../../src/web/statechart/svg.ts';
import { phrases, sentBy, stateTitles } from '../../../../src/web/statechart/titles.ts';
import { distance, tanglesOf } from '../../../harness/tangles.ts';

const folder = resolve(import.meta.dirname, '../../../../docs/reference/statecharts');

/** GitHub's column for a Markdown page is this wide in a window of 1440 pixels. */
const PAGE_WIDTH = 1_012;
/** The lines of these charts cross so often, on all their views together. Those of the others never do. */
const mostCrossings: Partial<Record<ChartName, number>> = {
  channel: 9,
  interactive: 1,
  forwarding: 1,
  invoice: 1,
  'client-session': 1,
  'liquidity-purchase': 4,
};

let all: Documented[];
beforeAll(async () => void (all = await drawAll()));

const drawnOf = (name: ChartName): Documented => all.find(({ chart }) => chart.name === name)!;

const isIn = (inner: Box, outer: Box): boolean =>
  inner.x >= outer.x &&
  inner.y >= outer.y &&
  inner.x + inner.width <= outer.x + outer.width &&
  inner.y + inner.height <= outer.y + outer.height;

describe.each(chartNames)('the drawing of %s', (name) => {
  it('has, when unfolded, every state and every transition that leads somewhere', () => {
    const { chart, laidOut } = drawnOf(name);
    const views = fullViews(laidOut);
    const states = [name, ...views.flatMap(({ region, shapes }) => [region, ...shapes.map(({ id }) => id)])];
    expect(chart.states.filter(({ id }) => !states.includes(id))).toEqual([]);
    const drawn = views
      .flatMap(({ links }) => links)
      .flatMap(({ reasons }) => reasons.flatMap(({ transitions }) => transitions));
    expect(new Set(drawn)).toEqual(
      new Set(chart.transitions.filter(({ targets }) => targets.length > 0).map(({ id }) => id)),
    );
  });

  it('has each shape in the one around it, and each arrow between its shapes', () => {
    for (const view of drawnOf(name).laidOut.views) {
      const boxOf = (id: string): Box =>
        id === view.region ? { x: 0, y: 0, ...view } : view.shapes.find((shape) => shape.id === id)!;
      for (const shape of view.shapes) expect(isIn(shape, boxOf(shape.parent)), shape.id).toBe(true);
      for (const { from, to, points, label } of view.links) {
        expect(distance(points[0]!, boxOf(from)), from).toBeLessThanOrEqual(1);
        expect(distance(points.at(-1)!, boxOf(to)), to).toBeLessThanOrEqual(1);
        expect(isIn(label, boxOf(view.region))).toBe(true);
      }
    }
  });

  it('has few crossings, no overlap, no arrow through text, and each label on its arrow', () => {
    const tangles = drawnOf(name).laidOut.views.map(tanglesOf);
    expect(tangles.reduce((sum, { crossings }) => sum + crossings, 0)).toBeLessThanOrEqual(mostCrossings[name] ?? 0);
    for (const each of tangles) {
      expect(each).toMatchObject({ shared: 0, overlaps: 0, struck: 0 });
      expect(each.labelDistance).toBeLessThanOrEqual(1);
    }
  });

  it('has in each group exactly the states that an arrow from the group stands for', () => {
    const { views, transitions } = drawnOf(name).laidOut;
    for (const { shapes, links } of views) {
      const members = (group: string): string[] =>
        shapes
          .filter(({ parent }) => parent === group)
          .flatMap(({ id, kind }) => (kind === 'group' ? members(id) : id));
      for (const { from, reasons } of links.filter((link) => link.from.startsWith('group ')))
        for (const reason of reasons) {
          const sources = transitions.filter(({ id }) => reason.transitions.includes(id)).map(({ source }) => source);
          expect(new Set(sources)).toEqual(new Set(members(from)));
        }
    }
  });

  it('can unfold each folded state, and fold each unfolded one', () => {
    const { laidOut } = drawnOf(name);
    for (const view of laidOut.views) {
      for (const { id } of view.shapes.filter(({ kind }) => kind === 'folded'))
        expect(toggled(laidOut, view, id).unfolded).toContain(id);
      for (const id of view.unfolded) expect(toggled(laidOut, view, id).unfolded).not.toContain(id);
    }
  });

  it('is a picture with every state, its description and its link, which loads nothing and has no script', () => {
    const { chart, laidOut } = drawnOf(name);
    const svg = renderSvg(laidOut);
    const printed = [...svg.matchAll(/>([^<]*)<\/text>/g)].map(([, line]) => line).join(' ');
    for (const { path, description = '' } of chart.states) {
      const { text, link } = splitCitation(description);
      expect(description.length).toBeGreaterThanOrEqual(10);
      expect(printed).toContain(escapeMarkup(text));
      expect(printed).toContain(path.join('.'));
      if (link) expect(svg).toContain(`<a href="${link.url}"`);
    }
    for (const action of chart.transitions.flatMap(({ actions }) => actions)) expect(printed).toContain(action);
    expect(printed).not.toMatch(/or \d+ more|\+ \d+ states|\[none left\]/);
    expect(svg).toContain('prefers-color-scheme:dark');
    const withoutLinks = svg
      .replace('http://www.w3.org/2000/svg', '')
      .replaceAll(`<a href="https://github.com/lightning/bolts/blob/${BOLTS_COMMIT}/`, '');
    expect(withoutLinks).not.toMatch(/https?:|href|@import|<script|undefined|NaN/);
  });

  it('fits a page of GitHub, or a laptop screen if it is on the page of a channel', () => {
    const { laidOut } = drawnOf(name);
    const width = Number(/ width="(\d+)"/.exec(svgOf(laidOut, [firstViews(laidOut)]))?.[1]);
    expect(width).toBeLessThanOrEqual(name === 'channel' || name === 'htlc' ? 1_380 : PAGE_WIDTH);
  });

  it('is data for the dashboard', () => {
    const data = JSON.parse(dashboardData(all).get(`${name}.json`) ?? '') as LaidOutChart;
    expect(renderSvg(data) === renderSvg(drawnOf(name).laidOut), 'the same picture').toBe(true);
  });
});

it('the regions of the channel have no crossing, all but funding fit 680 pixels of height, and its main path leads right', () => {
  const views = firstViews(drawnOf('channel').laidOut);
  expect(views.at(-1)?.region).toBe('channel.funding');
  expect(arrange(views.slice(0, -1), 1_380).height).toBeLessThanOrEqual(680);
  expect(arrange(views, 1_380).height).toBeLessThanOrEqual(1_080);
  expect(views.map((view) => tanglesOf(view).crossings)).toEqual([0, 0, 0, 0, 0, 0, 0]);
  const main = views.flatMap(({ links }) => links.filter(({ isMain }) => isMain));
  expect(main.map(({ points }) => points.at(-1)!.x > points[0]!.x)).toEqual(Array(6).fill(true));
});

it.each(['channel.lifecycle', 'channel.remoteCommitment', 'channel.localCommitment', 'channel.funding', 'htlc'])(
  'the small layout of %s has each state and arrow of the machine, without a crossing or an overlap',
  (id) => {
    const original = all.flatMap(({ laidOut }) => firstViews(laidOut)).find(({ region }) => region === id)!;
    const view = fitted(original);
    expect(view, 'give the new state or arrow a position in fitted.ts').not.toBe(original);
    expect(tanglesOf(view)).toEqual({ crossings: 0, shared: 0, overlaps: 0, struck: 0, labelDistance: 0 });
    const boxOf = (state: string): Box => view.shapes.find((shape) => shape.id === state)!;
    for (const { from, to, points } of view.links)
      expect([distance(points[0]!, boxOf(from)), distance(points.at(-1)!, boxOf(to))], `${from} > ${to}`).toEqual([
        0, 0,
      ]);
  },
);

it("a picture's file names the main cause of an arrow, and lists the others in its tooltip", () => {
  expect(renderSvg(drawnOf('channel').laidOut)).toMatch(/<title>failure\nor disconnect\n[^<]*<\/title>.*>failure …</);
});

// With `negotiating` unfolded, five states of `funding` all have a path of their own to each other. No plane holds that.
it('only the region funding of the channel has crossings, and only while its negotiation is unfolded', () => {
  const tangled = drawnOf('channel').laidOut.views.filter((view) => tanglesOf(view).crossings > 0);
  expect(tangled.filter(({ unfolded }) => !unfolded.includes('channel.funding.negotiating'))).toEqual([]);
});

it.each(chartNames)('the plain words of %s are for names that its machine has', (name) => {
  const { states, transitions } = drawnOf(name).chart;
  const names = transitions.flatMap(({ event, guard }) => [event, guard]);
  expect(
    Object.keys(stateTitles[name] ?? {}).filter((key) => !states.some(({ id }) => id.endsWith(`.${key}`))),
  ).toEqual([]);
  expect(Object.keys(phrases[name] ?? {}).filter((key) => !names.includes(key))).toEqual([]);
});

it('the actions that are said to send a message are those of the channel', () => {
  const actions = drawnOf('channel').chart.transitions.flatMap((transition) => transition.actions);
  expect(actions).toEqual(expect.arrayContaining(Object.keys(sentBy)));
});

it.each(['failed', 'normal'])('our commitment in a block lights one arrow from %s, although it has two', (state) => {
  const { laidOut } = drawnOf('channel');
  const { id } = laidOut.transitions.find(({ guard }) => guard === 'isLocalCommitment')!;
  const views = firstViews(laidOut);
  const [from, to] = [`channel.lifecycle.${state}`, 'channel.lifecycle.closing.local'];
  const course = { taken: [{ id, from, to, sequence: 1, cause: 'fundingSpent' }] };
  const arrows = litArrows(laidOut, views, { course, coming: { ids: new Set(), origins: [] } });
  const drawn = JSON.stringify(picture(laidOut, arrange(views, laidOut.width), { arrows }));
  expect(drawn.match(/edge[a-z ]* taken/g)).toEqual([state === 'failed' ? 'edge taken' : 'edge everywhere taken']);
});

it.each([
  ['opening.idle', 'we open / send open_channel → Peer must accept'],
  ['confirming.theirs.received', 'both ready [online] → Open for payments'],
  ['shuttingDown.draining', '[no HTLCs] → Signing the close'],
  ['failed', 'funding spent [by us] → Closing on chain'],
  ['closing.mutual', 'block [resolved] → Closed'],
])('the usual way out of %s is told first', (state, way) => {
  const [{ laidOut }, id] = [drawnOf('channel'), `channel.lifecycle.${state}`];
  expect(waysFrom(laidOut, id, nextTransitions(laidOut, [{ id }]))[0]).toBe(way);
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

  it('has pages with the link of every state, since GitHub shows a picture without its links', () => {
    const files = documents(all);
    for (const { chart } of all) {
      const page = files.get(`${chart.name}.md`);
      for (const { description = '' } of chart.states.slice(1))
        expect(page).toContain(splitCitation(description).link?.url ?? '| state |');
    }
  });

  it('is drawn the same every time', async () => {
    expect(await layOut(await chartOf('peer'))).toEqual(drawnOf('peer').laidOut);
  });
});
