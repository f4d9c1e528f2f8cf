/**
 * Writes the Markdown pages of `docs/reference/statecharts`. GitHub shows a picture in a page without its links and tips, so the
 * pages repeat those in tables.
 */
import { BOLTS_COMMIT, headingAnchor, splitCitation } from './bolt-links.ts';
import { glossary, splitTerms, type Term } from './glossary.ts';
import type { LaidOutChart } from './laid-out.ts';
import { renderMermaid } from './mermaid.ts';
import type { Chart } from './model.ts';
import { detailViews } from './svg.ts';

export interface Documented {
  readonly chart: Chart;
  readonly laidOut: LaidOutChart;
}

const aboutOf = ({ states: [root] }: Chart): string => root?.description ?? '';

const picture = ({ name, title }: Pick<Chart, 'name' | 'title'>): string => `[![${title}](${name}.svg)](${name}.svg)`;

export const chartPage = ({ chart, laidOut }: Documented): string => `# ${chart.title}

${aboutOf(chart)} [How to read it, and all charts](README.md).

${[chart, ...detailViews(laidOut).map(({ region }) => ({ name: region, title: `${region}, unfolded` }))].map(picture).join('\n\n')}

## States

${statesTable(laidOut)}
## As a Mermaid diagram

\`\`\`mermaid
${renderMermaid(chart)}\`\`\`
${termLinks(laidOut)}`;

function statesTable({ nodes }: LaidOutChart): string {
  const rows = nodes
    .filter(({ path }) => path.length > 0)
    .map(({ path, title, description = '' }) => {
      const { text, link } = splitCitation(description);
      const meaning = splitTerms(text).map((part) => (part.term ? `[${part.text}][${part.term.name}]` : part.text));
      return `| ${title} | \`${path.join('.')}\` | ${meaning.join('')} | ${link ? `[${link.label}](${link.url})` : ''} |\n`;
    });
  return `| state | id | meaning | specification |\n|---|---|---|---|\n${rows.join('')}`;
}

/** Returns the targets of the links that `statesTable` makes of terms. A browser shows a link's title on hover. */
function termLinks({ nodes }: LaidOutChart): string {
  const used = new Set<Term | undefined>(
    nodes
      .filter(({ path }) => path.length > 0)
      .flatMap(({ description = '' }) => splitTerms(splitCitation(description).text).map(({ term }) => term)),
  );
  const links = glossary
    .filter((term) => used.has(term))
    .map(({ name, meaning }) => `[${name}]: README.md#glossary "${meaning}"\n`);
  return links.length === 0 ? '' : `\n${links.join('')}`;
}

export const indexPage = (all: readonly Documented[]): string => `# Statecharts

\`./scripts/statecharts\` draws these charts from the machines that a node runs, and a test fails when they are out of date.
\`runnel statechart\` draws a chart with a note on each state, for print.

The page of each chart has its picture, what each state means, and a link to the section of the BOLTs that it stands for.
The links name commit \`${BOLTS_COMMIT.slice(0, 7)}\` of the BOLTs.

| chart | what it is about |
|---|---|
${all.map(({ chart }) => `| [${chart.title}](#${headingAnchor(chart.title)}) | ${aboutOf(chart)} |`).join('\n')}

## How to read them

[Reading a statechart](../../operating/statecharts.md) explains the shapes. In a browser, point at a state of a picture's
file for its id and meaning, and at an arrow for its guards and actions. A label that ends in “…” names the main cause of
its arrow, and its tooltip lists the other causes. The Mermaid diagrams have all of these in full.

## Glossary

| term | meaning |
|---|---|
${glossary.map(({ name, meaning }) => `| ${name} | ${meaning} |`).join('\n')}

${all.map(section).join('\n')}`;

const section = ({ chart }: Documented): string => `## ${chart.title}

${aboutOf(chart)} [Its states, and a Mermaid diagram](${chart.name}.md).

${picture(chart)}
`;
