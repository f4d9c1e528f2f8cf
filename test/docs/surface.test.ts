/**
 * Programs keep working: no export, command, flag, setting, route or JSON field that `test/released/surface.txt` has may
 * go. `RUNNEL_WRITE_DOCS=1` adds new ones to that file, and never removes one.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { describeApi } from '../../src/api/openapi.ts';
import { ALL_COMMANDS, loadVerbs, NO_ACTIONS } from '../../src/cli/program.ts';
import { createDaemonCommand } from '../../src/cli/runneld-flags.ts';
import { configKeys } from '../../src/daemon/config/keys.ts';
import { contract } from '../../src/features/all/contract.ts';

const path = new URL('../released/surface.txt', import.meta.url);
const manifest = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));

/** Something that programs use, and the names in it. */
type Entry = readonly [title: string, names: readonly string[]];

interface Schema {
  readonly $ref?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
}
type Body = { readonly content?: Readonly<Record<string, { readonly schema?: Schema }>> } | undefined;
interface Operation {
  readonly parameters?: readonly { readonly name: string }[];
  readonly requestBody?: Body;
  readonly responses: Readonly<Record<string, Body>>;
}

/** A schema that has a name is listed once, by itself. */
function fieldsOf(schema: Schema | undefined, prefix: string): string[] {
  if (schema === undefined) return [];
  const { $ref, properties = {}, items, anyOf = [], oneOf = [], allOf = [] } = schema;
  if ($ref !== undefined) return [`${prefix}=${$ref.split('/').at(-1)}`];
  return [
    ...[...anyOf, ...oneOf, ...allOf].flatMap((choice) => fieldsOf(choice, prefix)),
    ...fieldsOf(items, `${prefix}[]`),
    ...Object.entries(properties).flatMap(([name, field]) => [
      `${prefix}.${name}`,
      ...fieldsOf(field, `${prefix}.${name}`),
    ]),
  ];
}

function apiEntries(): Entry[] {
  const { paths, components } = describeApi(contract, '') as unknown as {
    paths: Record<string, Record<string, Operation>>;
    components: { schemas: Record<string, Schema> };
  };
  const jsonOf = (body: Body): Schema | undefined => body?.content?.['application/json']?.schema;
  const routes = Object.entries(paths).flatMap(([route, methods]) =>
    Object.entries(methods).map(([method, { parameters = [], requestBody, responses }]): Entry => [
      `route ${method.toUpperCase()} ${route}`,
      [
        ...parameters.map(({ name }) => `in.${name}`),
        ...fieldsOf(jsonOf(requestBody), 'in'),
        ...fieldsOf(jsonOf(responses['200']), 'out'),
      ],
    ]),
  );
  const schemas = Object.entries(components.schemas).map(([name, each]): Entry => [
    `schema ${name}`,
    fieldsOf(each, ''),
  ]);
  return [...routes, ...schemas];
}

const commandEntries = (words: string, command: Command): Entry[] => [
  [`command ${words}`, command.options.flatMap(({ long }) => long ?? [])],
  ...command.commands.flatMap((inner) => commandEntries(`${words} ${inner.name()}`, inner)),
];

async function exportEntry([name, { types }]: [string, { types: string }]): Promise<Entry> {
  // Fixtures load only inside their own test runner.
  if (types.includes('/fixtures/')) return [`export ${name}`, []];
  const source = new URL(types.replace('./dist/', '../../').replace('.d.ts', '.ts'), import.meta.url);
  return [`export ${name}`, Object.keys(await import(source.href))];
}

async function present(): Promise<Entry[]> {
  const commands = await loadVerbs(ALL_COMMANDS, NO_ACTIONS);
  return [
    ...(await Promise.all(Object.entries<{ types: string }>(manifest.exports).map(exportEntry))),
    ...commands.flatMap(({ words, command }) => commandEntries(`runnel ${words}`, command)),
    ...commandEntries('runneld', createDaemonCommand()),
    ['settings', configKeys.flatMap(({ name, environment }) => [name, environment])],
    ...apiEntries(),
  ];
}

const promised = (): Entry[] =>
  readFileSync(path, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.split('\t') as [string, string?])
    .map(([title, names]) => [title, names?.split(' ') ?? []]);

const itemsOf = (entries: readonly Entry[]): Set<string> =>
  new Set(entries.flatMap(([title, names]) => [title, ...names.map((name) => `${title}: ${name}`)]));

function write(entries: readonly Entry[]): void {
  const titles = [...new Set(entries.map(([title]) => title))].sort();
  const lineOf = (title: string): string => {
    const names = new Set(entries.filter(([each]) => each === title).flatMap(([, each]) => each));
    return `${`${title}\t${[...names].sort().join(' ')}`.trimEnd()}\n`;
  };
  writeFileSync(path, titles.map(lineOf).join(''));
}

it('nothing that programs may use is gone, and all of it is listed', async () => {
  const entries = await present();
  if (process.env['RUNNEL_WRITE_DOCS'] !== undefined) write([...promised(), ...entries]);
  const [before, now] = [itemsOf(promised()), itemsOf(entries)];
  expect({
    gone: [...before].filter((item) => !now.has(item)),
    unlisted: [...now].filter((item) => !before.has(item)),
  }).toEqual({ gone: [], unlisted: [] });
});
