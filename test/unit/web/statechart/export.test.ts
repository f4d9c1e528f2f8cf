/** The test of the audit viewer reads the SCXML with the browser's XML parser. */
import { runInThisContext } from 'node:vm';
import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { chartOf } from '../../../../src/web/statechart/charts.ts';
import { renderScxml } from '../../../../src/web/statechart/export/scxml.ts';
import { renderXstate } from '../../../../src/web/statechart/export/xstate.ts';
import { walk } from '../../../../src/web/statechart/model.ts';
import { chartNames } from '../../../../src/web/statechart/names.ts';

it.each(chartNames)('XState makes the same chart of the exported code of %s', async (name) => {
  const chart = await chartOf(name);
  const [, call] = renderXstate(chart).split('export const machine =');
  // The export has only the names of guards, so it cannot tell which states they ask for.
  const transitions = chart.transitions.map((transition) => ({ ...transition, needs: undefined }));
  expect(walk(name, chart.title, runInThisContext(`(createMachine) => ${call}`)(createMachine))).toEqual({
    ...chart,
    transitions,
  });
});

it.each(chartNames)('the conditions in the SCXML of %s are ECMAScript, and name its states', async (name) => {
  const chart = await chartOf(name);
  const scxml = renderScxml(chart);
  const conditions = [...scxml.matchAll(/ cond="(.*?)"/g)].map(([, text]) => text!.replaceAll('&amp;', '&'));
  expect(runInThisContext(`(guards, In) => [${conditions.join()}]`)({}, () => true)).toHaveLength(
    chart.transitions.filter(({ guard }) => guard).length,
  );
  for (const [, id] of scxml.matchAll(/In\('(.*?)'\)/g)) expect(scxml).toContain(` id="${id}"`);
  // SCXML allows no transition in a final state.
  expect(chart.transitions.filter(({ source }) => scxml.includes(`<final id="${source}"`))).toEqual([]);
});
