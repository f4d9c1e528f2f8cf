/** `runnel statechart` draws the node's state machines. */
import { Argument, Option } from 'commander';
import { harmless, json, table } from '../../common/text.ts';
import { chartNames, chartTitles, type ChartName } from '../../web/statechart/names.ts';
import { UsageError } from '../exit.ts';
import { ORDINARY_MODE, writeNamedFile } from '../files.ts';
import type { LocalVerb } from './local-verbs.ts';

const formats = ['svg', 'mermaid', 'json', 'scxml', 'xstate'] as const;
type Format = (typeof formats)[number];

const example = 'runnel statechart channel --format svg --out channel.svg';

export const statechartVerb: LocalVerb = {
  words: 'statechart',
  summary: 'Draw a statechart of the node, or list all of them',
  description:
    'A statechart shows the states of a part of the node (a channel, an HTLC, a payment, …), what leads from one ' +
    'to the next, and the section of the BOLTs that each state implements. No node needs to run.',
  example,
  args: [new Argument('[name]', `Statechart to draw (default: list all): ${chartNames.join(', ')}`)],
  options: [
    new Option(
      '--format <format>',
      "Picture (svg), Mermaid diagram, data, SCXML, or code for Stately's editor (xstate) (default: svg; json with --json)",
    ).choices(formats),
    new Option('--out <file>', 'Write to this file instead of printing'),
  ],
  async run({ args: [name], options, json: asJson, surroundings }) {
    const { format = asJson ? 'json' : 'svg', out } = options as {
      readonly format?: Format;
      readonly out?: string;
    };
    if (name === undefined) {
      if (Object.keys(options).length > 0)
        throw new UsageError(`expected the name of a statechart: ${chartNames.join(', ')}`, example);
      const rows = chartNames.map((known) => [known, chartTitles[known]]);
      const list = rows.map(([chart, title]) => ({ name: chart, title }));
      surroundings.out(`${asJson ? json(list) : table(['NAME', 'CHART OF'], rows, '')}
`);
      return;
    }
    if (!isChartName(name))
      throw new UsageError(`there is no statechart ${name}; expected one of ${chartNames.join(', ')}`, example);
    const content = await written(name, format);
    const text = asJson && format !== 'json' ? `${json({ name, format, content })}\n` : content;
    if (out === undefined) surroundings.out(text);
    else {
      writeNamedFile(out, text, ORDINARY_MODE);
      surroundings.err(`written to ${harmless(out)}\n`);
    }
  },
};

const isChartName = (name: string): name is ChartName => Object.hasOwn(chartTitles, name);

async function written(name: ChartName, format: Format): Promise<string> {
  if (format !== 'scxml' && format !== 'xstate')
    return (await import('../../web/statechart/drawn.ts')).drawn(name, format);
  const chart = await (await import('../../web/statechart/charts.ts')).chartOf(name);
  return format === 'scxml'
    ? (await import('../../web/statechart/export/scxml.ts')).renderScxml(chart)
    : (await import('../../web/statechart/export/xstate.ts')).renderXstate(chart);
}
