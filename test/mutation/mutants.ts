/** Lists the small wrong changes that can be made to the money code, and draws some of them by a seed. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { parseSync, Visitor, type Span } from 'oxc-parser';

/** A mutant replaces the text from `start` to `end`. */
export interface Mutant extends Span {
  readonly file: string;
  readonly line: number;
  readonly replacement: string;
  /** The expression that holds the change. A test which never evaluates it cannot notice the change. */
  readonly expression: Span;
  /** The changed line, before and after. */
  readonly before: string;
  readonly after: string;
}

const both = (...pairs: [string, string][]) => new Map(pairs.flatMap(([a, b]) => [[a, b] as const, [b, a] as const]));
const OPERATORS = both(['===', '!=='], ['<', '<='], ['>', '>='], ['&&', '||'], ['+', '-'], ['*', '/'], ['+=', '-=']);
const FUNCTIONS = both(['min', 'max'], ['minOf', 'maxOf'], ['ceil', 'floor'], ['some', 'every']);
/** The lists of these names in a chart hold actions or guards. */
const CHART_LISTS = /^(actions|entry|exit|and|or)$/;
/** What these calls are given is only text for people. */
const LOGGING = /\b(log|logger)\??\.(trace|debug|info|warn|error)$/;

/** Returns the folders of each area in ARCHITECTURE.md's table of the code that guards money. */
export function areas(): string[][] {
  const rows = readFileSync('ARCHITECTURE.md', 'utf8').matchAll(/^\| [1-8] \| [^|]*\? \| ([^|]*) \|/gm);
  return [...rows].map(([, folders]) => folders!.replaceAll('`', '').split(', '));
}

/** Lists the mutants of these files and folders. */
export function mutantsOf(paths: readonly string[]): Mutant[] {
  const filesOf = (path: string): string[] =>
    statSync(path).isDirectory() ? readdirSync(path).flatMap((name) => filesOf(`${path}/${name}`)) : [path];
  return [...new Set(paths.flatMap((path) => filesOf(path.replace(/\/$/, ''))))]
    .filter((file) => file.endsWith('.ts'))
    .sort()
    .flatMap((file) => mutantsIn(file, readFileSync(file, 'utf8')));
}

export function mutantsIn(file: string, text: string): Mutant[] {
  const mutants: Mutant[] = [];
  const skipped: Span[] = [];
  const textOf = ({ start, end }: Span): string => text.slice(start, end);
  const add = ({ start, end }: Span, replacement: string | undefined, expression: Span): void => {
    if (replacement === undefined || skipped.some((each) => each.start <= start && end <= each.end)) return;
    const [head, tail] = [
      text.slice(text.lastIndexOf('\n', start) + 1, start),
      text.slice(end, text.indexOf('\n', end)),
    ];
    const [before = '', after = ''] = [textOf({ start, end }), replacement].map((middle) =>
      `${head}${middle}${tail}`.replaceAll(/\s+/g, ' ').trim(),
    );
    const line = text.slice(0, start).split('\n').length;
    mutants.push({
      file,
      line,
      start,
      end,
      replacement,
      expression: { start: expression.start, end: expression.end },
      before,
      after,
    });
  };
  const swap = (node: Span & { left: Span; right: Span; operator: string }): void => {
    const isText = [node.left, node.right].some((side) => /^['"`]|['"`]$/.test(textOf(side)));
    if (isText && node.operator.startsWith('+')) return;
    const start = text.indexOf(` ${node.operator}`, node.left.end) + 1;
    add({ start, end: start + node.operator.length }, OPERATORS.get(node.operator), node);
  };
  const dropEach = (name: string, list: Span & { type: string; elements?: (Span | null)[] }): void => {
    const items = CHART_LISTS.test(name) ? (list.elements ?? []) : [];
    for (const item of items.filter((each) => textOf(each!).startsWith("'")))
      add(list, `[${items.flatMap((each) => (each === item ? [] : textOf(each!))).join(', ')}]`, list);
  };
  new Visitor({
    TSLiteralType: (node) => void skipped.push(node),
    TemplateLiteral: (node) => void skipped.push(node),
    BinaryExpression: swap,
    LogicalExpression: swap,
    AssignmentExpression: swap,
    UnaryExpression: (node) =>
      void (node.operator === '!' && add({ start: node.start, end: node.start + 1 }, '', node)),
    Literal: (node) => void (typeof node.value === 'boolean' && add(node, String(!node.value), node)),
    IfStatement: ({ test }) => add(test, `false as boolean`, test),
    Property: ({ key, value }) => dropEach(textOf(key), value),
    VariableDeclarator({ id, init }) {
      if (/^[A-Z][A-Z_0-9]*\b/.test(textOf(id)) && init !== null && /^[1-9][0-9_]*n?$/.test(textOf(init)))
        add(init, `${textOf(init)} * 2${textOf(init).endsWith('n') ? 'n' : ''}`, init);
    },
    ExpressionStatement({ expression }) {
      const call = expression.type === 'AwaitExpression' ? expression.argument : expression;
      const isCall = call.type === 'CallExpression' && call.callee.type !== 'Super';
      if (isCall && !LOGGING.test(textOf(call.callee))) add(expression, 'void 0', expression);
    },
    CallExpression(node) {
      const {
        callee,
        arguments: [first],
      } = node;
      if (LOGGING.test(textOf(callee))) skipped.push(node);
      const name = callee.type === 'MemberExpression' ? callee.property : callee;
      if (first !== undefined) dropEach(textOf(name), first);
      // An argument is wrapped in place of the call, which may be a link of an optional chain.
      if (first !== undefined)
        add(name, FUNCTIONS.get(textOf(name)), first.type === 'SpreadElement' ? first.argument : first);
    },
  }).visit(parseSync(file, text).program);
  return mutants;
}

/** Each place is as likely as any other. Seeds are independent, so two of them may draw the same mutant. */
export function drawn(mutants: readonly Mutant[], seed: string, count: number): Mutant[] {
  const rankOf = ({ file, line, after }: Mutant, index: number): string =>
    createHash('sha256')
      .update(JSON.stringify([seed, file, line, after, index]))
      .digest('hex');
  const ranked = mutants.map((mutant, index) => ({ mutant, rank: rankOf(mutant, index) }));
  const chosen = new Set(ranked.toSorted((a, b) => (a.rank < b.rank ? -1 : 1)).slice(0, count));
  return ranked.flatMap((each) => (chosen.has(each) ? each.mutant : []));
}

/** Two mutants that change the same text cannot be tried together. */
export const overlap = (a: Mutant, b: Mutant): boolean => a.file === b.file && a.start < b.end && b.start < a.end;

/** Returns the text of a file with these mutants. */
export function mutated(text: string, mutants: readonly Pick<Mutant, 'start' | 'end' | 'replacement'>[]): string {
  // Without its function, any test that reaches such a mutant would kill it.
  const missing = Object.entries({ minOf: '<', maxOf: '>' })
    .filter(([name]) => mutants.some(({ replacement }) => replacement === name) && !text.includes(name))
    .map(([name, sign]) => `function ${name}(a: bigint, b: bigint): bigint { return a ${sign} b ? a : b; }\n`);
  return mutants
    .toSorted((a, b) => b.start - a.start)
    .reduce(
      (rest, { start, end, replacement }) => rest.slice(0, start) + replacement + rest.slice(end),
      text + missing.join(''),
    );
}

export const mutantText = ({ file, line, before, after }: Mutant): string => `${file}:${line}\n- ${before}\n+ ${after}`;
