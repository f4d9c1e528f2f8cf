/** Writes docs/reference/http-api from the OpenAPI document that the daemon serves, with one page for each help topic. */
import type { MethodSpec } from '../../../src/api/method.ts';
import { describeApi } from '../../../src/api/openapi.ts';
import { topics } from '../../../src/cli/topics.ts';
import { contract } from '../../../src/features/all/contract.ts';
import { code, escaped, table } from './markdown.ts';

interface Schema extends Partial<Record<'$ref' | 'type' | 'description' | 'const' | 'x-unit', string>> {
  enum?: string[];
  required?: string[];
  properties?: Record<string, Schema>;
  additionalProperties?: Schema;
  propertyNames?: Schema;
  items?: Schema;
  oneOf?: Schema[];
  anyOf?: Schema[];
}
type Body = { content?: Record<string, { schema: Schema; example?: object }> };
interface Operation extends Record<'operationId' | 'method' | 'path' | 'summary' | 'description', string> {
  parameters?: {
    name: string;
    in: string;
    required: boolean;
    schema: Schema;
    description?: string;
    example?: string;
  }[];
  requestBody?: Body;
  responses: Record<number, Body>;
}

const api = describeApi(contract, '') as {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Schema> };
};
const operations = Object.entries(api.paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => ({ ...operation, path, method: method.toUpperCase() })),
);

/** Returns the pages by their file names. */
export function httpApiPages(): Record<string, string> {
  const chapters = topics
    .map(([title, , word]) => ({ title, file: `${word}.md`, own: operations.filter((each) => topicOf(each) === word) }))
    .filter(({ own }) => own.length > 0);
  const intro = 'This page is generated. It belongs to the [HTTP API reference](README.md).';
  const objects = Object.keys(api.components.schemas).toSorted();
  const pages = {
    'README.md': indexPage(chapters),
    'objects.md': ['# HTTP API: Objects', intro, ...objects.flatMap(objectSection)],
    ...Object.fromEntries(
      chapters.map(({ title, file, own }) => [file, [`# HTTP API: ${title}`, intro, ...own.flatMap(operationSection)]]),
    ),
  };
  return Object.fromEntries(
    Object.entries(pages).map(([file, blocks]) => [file, `${blocks.filter(Boolean).join('\n\n')}\n`]),
  );
}

function topicOfCommand({ operationId = '' }: Partial<Operation>) {
  const cli = (contract as Record<string, MethodSpec>)[operationId]?.cli;
  return cli && topics.find(([, commands]) => commands.includes(cli.verb ?? operationId))?.[2];
}

/** A method without a command is listed with the command that is named here, or else with one that has a similar route. */
const LISTED_WITH: Record<string, string> = {
  allowance: 'purchases',
  auditchain: 'journal',
  bookdays: 'journal',
  bookentries: 'journal',
  books: 'journal',
  closehook: 'forwards',
  decidechannel: 'forwards',
  decideforward: 'forwards',
  journalmessages: 'journal',
  journalstory: 'journal',
  journaltransitions: 'journal',
  pollhook: 'forwards',
  receivable: 'invoice',
  zapinvoice: 'invoice',
  zapkey: 'invoice',
};

function topicOf(operation: Operation) {
  const { operationId, path } = operation;
  const similar = operations.filter((other) => other.path.split('/')[2] === path.split('/')[2]);
  return [operation, { operationId: LISTED_WITH[operationId] }, ...similar].map(topicOfCommand).find(Boolean) ?? 'node';
}

const tableOf = (head: string[], rows: string[][]) => rows.length > 0 && table(head, rows).join('\n');

const indexPage = (chapters: { title: string; file: string; own: Operation[] }[]) => [
  '# HTTP API reference',
  'To call a node on this machine, set these two variables. All examples use them.',
  '```\nAPI=http://127.0.0.1:9737\nAUTH="Authorization: Bearer $(cat ~/.runnel/api-token)"\ncurl -H "$AUTH" "$API/v1/info"\n```',
  "[The API guide](../../building/api.md) explains tokens, pagination, idempotency and the TypeScript client. A method's name\n" +
    'is also its name in that client. [Objects](objects.md) describes the responses that several methods share.',
  '- The ids, hashes, addresses and invoices in the examples are placeholders. Replace them with your own.\n' +
    '- A field with `?` after its name is optional.\n' +
    '- An amount is a decimal string, in the unit that ends the name of its field.\n' +
    '- Each time in a response is repeated in ISO 8601: `createdAt` comes with `createdAtIso`. The tables omit those fields.\n' +
    '- A failed request has a status of 400 or above, and an [Error](objects.md#error) as its body.',
  'These pages are generated from the same contract as `GET /openapi.json`, which also has every limit and an example of each\n' +
    'response. `RUNNEL_WRITE_DOCS=1 npx vitest run test/docs` regenerates them.',
  ...chapters.flatMap(({ title, file, own }) => [
    `## ${title}`,
    tableOf(
      ['method', 'route', 'purpose'],
      own.map(({ operationId, method, path, summary }) => [
        `[${operationId}](${file}#${operationId.toLowerCase()})`,
        code(`${method} ${path}`),
        escaped(summary),
      ]),
    ),
  ]),
];

function operationSection(operation: Operation) {
  const { operationId, method, path, summary, description, parameters = [], requestBody, responses } = operation;
  const body = requestBody?.content?.['application/json'];
  const response = (responses[200] ?? responses[101])?.content?.['application/json']?.schema;
  const parameterRows = parameters.map(({ name, required, schema, description }) =>
    fieldRow(name, required, { description, ...schema }),
  );
  return [
    `## ${operationId}`,
    `${code(`${method} ${path}`)}: ${escaped(summary)}.`,
    responses[200] && `\`\`\`\n${curlOf(operation, body?.example)}\n\`\`\``,
    escaped(description),
    tableOf(['URL parameter', 'type', 'meaning'], parameterRows),
    body && tableOf(['request field', 'type', 'meaning'], fieldRows(body.schema)),
    response &&
      (tableOf(['response field', 'type', 'meaning'], fieldRows(response)) || `Response: ${typeOf(response)}.`),
  ];
}

function curlOf({ method, path, parameters = [] }: Operation, body?: object) {
  const examples = (place: string) =>
    parameters
      .filter((each) => each.in === place && 'example' in each)
      .map(({ name, example }): [string, string] => [name, String(example)]);
  const route = path.replaceAll(/\{(\w+)\}/g, (_, name) => encodeURIComponent(new Map(examples('path')).get(name)!));
  const query = new URLSearchParams(examples('query')).toString();
  const call = `curl -H "$AUTH" ${method === 'DELETE' ? '-X DELETE ' : ''}"$API${route}${query && `?${query}`}"`;
  return body ? `${call} \\\n  --json '${JSON.stringify(body).replaceAll("'", "'\\''")}'` : call;
}

function objectSection(name: string) {
  const schema = api.components.schemas[name]!;
  const forms = (schema.oneOf ?? [schema]).map(
    (form) => tableOf(['field', 'type', 'meaning'], fieldRows(form)) || `Type: ${typeOf(form)}.`,
  );
  return [`## ${name}`, escaped(schema.description ?? ''), schema.oneOf && 'It has one of these forms.', ...forms];
}

/** Lists an object's fields. Those of a nested object without a name of its own follow it, as `hops[].nodeId`. */
function fieldRows(schema: Schema, path = ''): string[][] {
  const { properties = {}, required = [], items, additionalProperties, oneOf, anyOf } = schema;
  const own = Object.entries(properties)
    .filter(([name]) => !name.endsWith('Iso'))
    .flatMap(([name, field]) => {
      const full = path === '' ? name : `${path}.${name}`;
      return [fieldRow(full, required.includes(name), field), ...fieldRows(field, full)];
    });
  return [
    ...own,
    ...(items ? fieldRows(items, `${path}[]`) : []),
    ...(additionalProperties ? fieldRows(additionalProperties, `${path}.*`) : []),
    ...(oneOf ?? anyOf ?? []).flatMap((form) => fieldRows(form, path)),
  ];
}

const fieldRow = (name: string, isRequired: boolean, schema: Schema) => [
  code(isRequired ? name : `${name}?`),
  typeOf(schema),
  escaped(schema.description ?? '').replaceAll('\n', ' '),
];

function typeOf(schema: Schema): string {
  const name = schema.$ref?.split('/').at(-1);
  const values = schema.enum ?? (schema.const !== undefined && [schema.const]);
  const forms = schema.oneOf ?? schema.anyOf;
  if (name) return `[${name}](objects.md#${name.toLowerCase()})`;
  if (values) return values.map(code).join(', ');
  if (forms) return [...new Set(forms.map(typeOf))].join(' or ');
  if (schema.items) return `list of ${typeOf(schema.items)}`;
  if (schema.propertyNames) return `map of ${typeOf(schema.additionalProperties ?? {})}`;
  return [schema.type ?? 'any value'].flat().join(' or ') + (schema['x-unit'] ? ` (${schema['x-unit']})` : '');
}
