/** Derives the CLI's verbs from the API's contract: arguments, options, help, and the input that they make. */
import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { toSatFloor } from '../../protocols/units.ts';
import { jsonFromText, type Field } from '../api/text-field.ts';
import { feerateProblem, parseFeerate } from '../common/feerates.ts';
import { readAmountMsat, type OnAmbiguity } from '../common/input/amounts.ts';
import { parseSeconds } from '../common/input/durations.ts';
import { firstProblems } from '../common/input/error-size.ts';
import { InputError } from '../common/input/errors.ts';
import { namesCurrency } from '../common/input/prices.ts';
import { readPpm } from '../common/input/whole-numbers.ts';
import type { VerbName } from '../features/all/contract.ts';
import type { Given, MethodCommand } from './command.ts';
import { UsageError } from './exit.ts';
import { withLink } from './links.ts';
import { methods, type PlainMethod } from './schemas/methods.ts';
import { decoded } from './schemas/plain-schema.ts';
import { parseTimeMs, TIME_FORMS } from './times.ts';

/** A command and its name: one word, or its group's word and its own. */
export interface Verb {
  readonly words: string;
  readonly command: Command;
  /** The command takes over the process, and has its own options in place of the global ones. */
  readonly isProgram?: true;
}

/** Says where the user wants a QR code: in the terminal, in a file, or in both. */
export interface QrWish {
  readonly isShown: boolean;
  readonly file?: string | undefined;
}

export interface VerbCall {
  readonly name: VerbName;
  readonly command: MethodCommand;
  /** The input for the API's client, with amounts as bigint. */
  readonly input: unknown;
  /** The file that receives the answer. */
  readonly out?: string;
  readonly qr?: QrWish;
  /** The values of the command's own options, and of `--why`. */
  readonly options: Given;
  /** These sentences say how an ambiguous amount or a faulty link was read. */
  readonly warnings: readonly string[];
  /** The user has answered any question with yes beforehand. */
  readonly isConfirmed: boolean;
}

/** Makes the verb of a method. `run` gets what the user asked for. */
export function createVerb(name: VerbName, entry: MethodCommand, run: (call: VerbCall) => Promise<void>): Verb {
  const spec = methods[name] as Required<PlainMethod>;
  const description = [`${spec.summary}.`, spec.description].filter(Boolean).join('\n\n');
  const command = new Command(name).summary(spec.summary).description(description);
  command.addHelpText('after', `\nExample:\n  $ ${spec.cli.example}`);
  const names = new Map<string, string>();
  const fields = Object.entries(spec.fields)
    .map(([key, field]) => ({ key, field }))
    .filter(({ field }) => field.type !== 'object');
  const takesPrice = (key: string): boolean => key === 'amountMsat' && 'price' in spec.fields;
  const warnings: string[] = [];
  const warn = (warning: string): void => void warnings.push(warning);
  const read = (key: string, field: Field) => (text: string, earlier?: unknown) => {
    if (takesPrice(key) && namesCurrency(text)) return { price: text };
    const usual = (word: string): unknown =>
      fromText(field, spec.cli.flags?.[key] ?? '', word, ({ message }) => warn(message));
    return entry.read?.[key] === undefined ? usual(text) : entry.read[key](text, usual, earlier as string | undefined);
  };

  for (const key of spec.cli.args) {
    const field = fields.find((candidate) => candidate.key === key)?.field;
    if (field === undefined) throw new TypeError(`${name} has no field ${key}`);
    const title = (spec.cli.readsFile === key ? 'file' : kebabCase(key)) + (field.type === 'list' ? '...' : '');
    const argument = new Argument(
      field.optional ? `[${title}]` : `<${title}>`,
      describeArgument(field, spec.cli.flags?.[key], takesPrice(key)),
    );
    if (field.choices !== undefined) argument.choices(field.choices);
    else if (field.type !== 'list') argument.argParser(read(key, field));
    command.addArgument(argument);
    names.set(key, `<${title}>`);
  }
  const optionKeys = new Map<string, string>();
  for (const { key, field } of fields) {
    if (names.has(key)) continue;
    const value =
      field.unit ?? (field.timeEdge !== undefined ? 'time' : field.type === 'integer' ? 'n' : kebabCase(key));
    const flags = spec.cli.flags?.[key] ?? `--${kebabCase(key)}${field.type === 'boolean' ? '' : ` <${value}>`}`;
    const option = new Option(flags, describeOption(field));
    if (field.choices !== undefined) option.choices(field.choices);
    else if (field.type === 'list')
      option.argParser((text, earlier: unknown[] = []) => earlier.concat(read(key, field)(text)));
    else if (field.type !== 'boolean') option.argParser(read(key, field));
    option.makeOptionMandatory(!field.optional);
    command.addOption(option);
    optionKeys.set(option.attributeName(), key);
    names.set(key, option.long ?? flags);
  }
  const own: NonNullable<MethodCommand['options']> = {
    ...entry.options,
    ...(entry.fee && { yes: { help: 'Do not ask about a fee above a tenth of the amount, or about the fee reserve' } }),
    ...(entry.evidence && { why: { help: 'If it failed, show what was reported and what was ruled out' } }),
  };
  for (const [key, { help, value }] of Object.entries(own))
    command.option(`--${kebabCase(key)}${value === undefined ? '' : ` <${value}>`}`, help);
  if (spec.cli.writesFile !== undefined) command.option('--out <file>', 'Write to this file instead of printing');
  if (spec.cli.hasQr) {
    command.option('--qr', 'Also show a QR code, for a phone to scan');
    command.addOption(qrFileOption());
  }

  command.action(async () => {
    const { out, qr, qrFile, ...values } = command.opts<Given>();
    const given: Given = {};
    const options: Given = {};
    spec.cli.args.forEach((key, index) => {
      given[key] = command.processedArgs[index] as unknown;
    });
    for (const [attribute, value] of Object.entries(values)) {
      if (attribute in own) options[attribute] = value;
      else given[optionKeys.get(attribute) ?? attribute] = value;
    }
    if (typeof given.amountMsat === 'object') {
      if (given.price !== undefined) throw new UsageError('expected one price, got two', spec.cli.example);
      Object.assign(given, given.amountMsat, { amountMsat: undefined });
      names.set('price', '<amount>');
    }
    const arranged = (await entry.arrange?.(given, { options, example: spec.cli.example, warn })) ?? given;
    const json = withLink(arranged, warn, entry.link);
    await run({
      name,
      command: entry,
      input: decoded(spec.input, json)?.data ?? (await decodedByZod(name, json, names)),
      options,
      warnings,
      isConfirmed: options.yes === true,
      ...(typeof out === 'string' && { out }),
      ...((qr ?? qrFile) !== undefined && { qr: { isShown: qr === true, file: qrFile as string | undefined } }),
    });
  });
  return { words: spec.cli.verb ?? name, command };
}

/** Throws `UsageError` for a wrong input. `names` has the argument or flag of each field. */
async function decodedByZod(name: VerbName, json: Given, names: ReadonlyMap<string, string>): Promise<unknown> {
  const { input, cli } = (await import('../features/all/contract.ts')).contract[name];
  const result = input.safeParse(json);
  if (result.success) return result.data;
  const problems = result.error.issues.map(
    (issue) => `${names.get(String(issue.path[0])) ?? issue.path.join('.')}: ${issue.message}`,
  );
  throw new UsageError(firstProblems(problems).join('\n'), cli.example);
}

export const qrFileOption = (): Option =>
  new Option('--qr-file <file>', 'Write the QR code to this .png or .svg file').argParser(pictureFile);

function pictureFile(path: string): string {
  if (/\.(png|svg)$/i.test(path)) return path;
  throw new InvalidArgumentError('Expected the name of a file that ends in .png or .svg.');
}

export const satFromText = (text: string): unknown =>
  fromText({ type: 'text', unit: 'sat', timeEdge: undefined }, '', text);

/** Reads a word of the command line as the JSON value that the field takes. Throws if an amount is malformed. */
function fromText(
  field: Pick<Field, 'type' | 'unit' | 'timeEdge'>,
  flags: string,
  text: string,
  onAmbiguity?: OnAmbiguity,
): unknown {
  if (/<(time|seconds)>/.test(flags)) return parseSeconds(text) ?? text;
  if (flags.includes('<millionths>')) return readPpm(text) ?? jsonFromText(field, text);
  if (field.timeEdge !== undefined) {
    const unixMs = parseTimeMs(text, field.timeEdge, Date.now());
    if (unixMs === undefined) throw new InvalidArgumentError(`Expected a time: ${TIME_FORMS}.`);
    return unixMs;
  }
  if (field.unit === undefined) return jsonFromText(field, text);
  if (field.unit === 'sat/kw') return feerateFromText(text);
  const unit = field.unit === 'sat' || flags.includes('<sat>') ? 'sat' : 'msat';
  try {
    const amountMsat = readAmountMsat(text, { unit, isWholeSat: field.unit === 'sat' }, onAmbiguity);
    return (field.unit === 'sat' ? toSatFloor(amountMsat) : amountMsat).toString();
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new InvalidArgumentError(`${capitalized(error.message)}.`);
  }
}

/** Returns the feerate in sat per 1,000 weight units. Throws if it is malformed or out of bounds. */
export function feerateFromText(text: string): number {
  const feeratePerKw = parseFeerate(text);
  if (feeratePerKw === undefined)
    throw new InvalidArgumentError('Expected a feerate such as 10sat/vB, 2500sat/kw or 2500, which is in sat/kw.');
  const problem = feerateProblem(feeratePerKw);
  if (problem === undefined) return feeratePerKw;
  const isBare = /^[0-9]+$/.test(text.trim()) && feerateProblem(feeratePerKw * 250) === undefined;
  const advice = isBare ? ` For sat per virtual byte, write ${text.trim()}sat/vB.` : '';
  throw new InvalidArgumentError(`${capitalized(problem)}.${advice}`);
}

const capitalized = (text: string): string => `${text[0]?.toUpperCase()}${text.slice(1)}`;

/** Adds the unit to the help of an amount. Options need none, since their flag shows it. */
function describeArgument(field: Field, flags = '', takesPrice = false): string {
  if (field.unit === undefined) return field.description;
  if (takesPrice) return `${field.description} (in sat, or a price such as 2.50usd)`;
  return `${field.description} (in ${field.unit === 'sat' || flags.includes('<sat>') ? 'sat' : 'msat'})`;
}

/** Adds the units of a feerate to its help. The API takes only the one that the description names. */
function describeOption({ unit, timeEdge, description }: Field): string {
  if (timeEdge !== undefined) return `${description}: ${TIME_FORMS}`;
  return unit === 'sat/kw' ? `${description}. Write 10sat/vB; a bare number is in sat/kw` : description;
}

function kebabCase(key: string): string {
  return key.replace(/(Msat|Sat)$/, '').replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
