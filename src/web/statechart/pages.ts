/**
 * Writes the Markdown pages of `docs/reference/statecharts`. GitHub shows a picture in a page without its links and tips, so the
 * pages repeat those in tables.
 */
import { BOLTS_COMMIT, headingAnchor, splitCitation } from './bolt-links.ts';
import { glossary, splitTerms, type Term } from './glossary.ts';
import type { LaidOutChart } from './laid-out.ts';
import type { Drawn } from './layout.ts';
import { renderMermaid } from './mermaid.ts';
import type { Chart } from './model.ts';

export const partsFile = ({ name }: Chart): string => `${name}-parts.md`;

const aboutOf = ({ states: [root] }: Chart): string => root?.description ?? '';

const picture = ({ name, title }: LaidOutChart): string => `[![${title}](${name}.svg)](${name}.svg)`;

export const chartPage = ({ chart, whole, parts }: Drawn): string => `# ${chart.title}

${aboutOf(chart)} [How to read it, and all charts](README.md).

${picture(whole)}

## States

${parts.length > 0 ? `[Part by part](${partsFile(chart)}) has their transitions, and what each state means.\n` : statesTable(whole)}
## As a Mermaid diagram

\`\`\`mermaid
${renderMermaid(chart)}\`\`\`
${parts.length > 0 ? '' : termLinks([whole])}`;

export const partsPage = ({ chart, parts }: Drawn): string => `# ${chart.title}, part by part

[The overview](${chart.name}.md) shows where each part lies. [How to read them, and all charts](README.md).

${parts.map((part) => `## ${part.name.slice(chart.name.length + 1)}\n\n${picture(part)}\n\n${statesTable(part)}`).join('\n')}${termLinks(parts)}`;

function statesTable({ nodes }: LaidOutChart): string {
  const rows = nodes
    .filter(({ path }) => path.length > 0)
    .map(({ path, description = '' }) => {
      const { text, link } = splitCitation(description);
      const meaning = splitTerms(text).map((part) => (part.term ? `[${part.text}][${part.term.name}]` : part.text));
      const name = path.slice(Math.min(nodes[0]?.depth ?? 0, path.length - 1)).join('.');
      return `| \`${name}\` | ${meaning.join('')} | ${link ? `[${link.label}](${link.url})` : ''} |\n`;
    });
  return `| state | meaning | specification |\n|---|---|---|\n${rows.join('')}`;
}

/** Returns the targets of the links that `statesTable` makes of terms. A browser shows a link's title on hover. */
function termLinks(pictures: readonly LaidOutChart[]): string {
  const used = new Set<Term | undefined>(
    pictures
      .flatMap(({ nodes }) => nodes.filter(({ path }) => path.length > 0))
      .flatMap(({ description = '' }) => splitTerms(splitCitation(description).text).map(({ term }) => term)),
  );
  const links = glossary
    .filter((term) => used.has(term))
    .map(({ name, meaning }) => `[${name}]: README.md#glossary "${meaning}"\n`);
  return links.length === 0 ? '' : `\n${links.join('')}`;
}

export const indexPage = (all: readonly Drawn[]): string => `# Statecharts

\`./scripts/statecharts\` draws these charts from the machines that a node runs, and a test fails when they are out of date.
\`runnel statechart\` draws a chart as one picture, also a large one.

The page of each chart has its picture, what each state means, and a link to the section of the BOLTs that it stands for.
The links name commit \`${BOLTS_COMMIT.slice(0, 7)}\` of the BOLTs.

| chart | what it is about |
|---|---|
${all.map(({ chart }) => `| [${chart.title}](#${headingAnchor(chart.title)}) | ${aboutOf(chart)} |`).join('\n')}

## How to read them

| what you see | what it means |
|---|---|
| a box | a state: its name, its tags, its meaning, and below that what it does without leaving |
| an arrow | a transition: **event** [guard] / actions. Of several for one event, the first whose guard holds is taken |
| \`[else]\` | taken when no guard before it holds |
| \`always\`, a dashed arrow | taken at once when its guard holds, without an event |
| \`*\` | every event that no other transition takes |
| a filled dot | leads to the state that is entered first |
| a tinted frame without a name | states that share transitions; it is no state itself |
| a ring | on or in a tinted frame: from each state in that frame. Elsewhere: from anywhere in a state around it |
| a dashed frame | a region, which is active beside the others |
| a double frame | a final state |
| a thick frame, a dotted frame | a state that another picture shows in full |

Open a picture's file in a browser to explore it with the pointer or the Tab key. A line lights up with its label and the
states at its ends, and an underlined word shows its meaning. Pointing at a state lights the lines that leave it. A
citation leads to the BOLT, and a thick or dotted box to its picture.

## Glossary

| term | meaning |
|---|---|
${glossary.map(({ name, meaning }) => `| ${name} | ${meaning} |`).join('\n')}

${all.map(section).join('\n')}`;

const section = ({ chart, whole, parts }: Drawn): string => `## ${chart.title}

${aboutOf(chart)} ${parts.length > 0 ? `[Part by part](${partsFile(chart)}), [as a Mermaid diagram](${chart.name}.md)` : `[Its states, and a Mermaid diagram](${chart.name}.md)`}.

${picture(whole)}
`;
