/** Derives the CLI's verbs from the API's contract: arguments, options, help, and the input that they make. */
import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { z } from 'zod';
import { toSatFloor } from '../../protocols/units.ts';
import { sat } from '../api/fields.ts';
import type { VerbSpec } from '../api/method.ts';
import { fieldOf, jsonFromText, type Field } from '../api/text-input.ts';
import { feerateProblem, parseFeerate } from '../common/feerates.ts';
import { readAmountMsat, type OnAmbiguity } from '../common/input/amounts.ts';
import { parseSeconds } from '../common/input/durations.ts';
import { firstProblems } from '../common/input/error-size.ts';
import { InputError } from '../common/input/errors.ts';
import { namesCurrency } from '../common/input/prices.ts';
import { contract, verbNames, type VerbName } from '../features/all/contract.ts';
import { readChannels } from './channel-list.ts';
import { canPrintCsv } from './csv/verbs.ts';
import { UsageError } from './exit.ts';
import { withLink } from './links.ts';
import { addToList } from './list-option.ts';
import { isAll, readSplice } from './splice-words.ts';
import { parseTimeMs, TIME_FORMS } from './times.ts';
import { topics } from './topics.ts';

/** Says what a verb waits for after the node's answer: a first result (`reached`), or a final one (`resolved`). */
export type Waiting = 'reached' | 'resolved';

/** Lists the verbs that can wait for more than the node's answer, with the flags for it. */
const waitingVerbs: Partial<Record<VerbName, readonly { flag: string; waiting: Waiting; help: string }[]>> = {
  open: [{ flag: '--wait', waiting: 'reached', help: 'Wait until the channel can be used' }],
  openmany: [{ flag: '--wait', waiting: 'reached', help: 'Wait until all channels can be used' }],
  spliceIn: [{ flag: '--wait', waiting: 'reached', help: 'Wait until the channel has its new size' }],
  spliceOut: [{ flag: '--wait', waiting: 'reached', help: 'Wait until the channel has its new size' }],
  close: [
    { flag: '--wait', waiting: 'reached', help: 'Wait until the closing transaction is in a block' },
    { flag: '--wait-resolved', waiting: 'resolved', help: 'Wait until all money is back and 100 blocks confirm it' },
  ],
  feed: [{ flag: '--follow', waiting: 'resolved', help: 'Go on printing events as they happen, until Ctrl-C' }],
  inbox: [{ flag: '--follow', waiting: 'resolved', help: 'Go on printing messages as they arrive, until Ctrl-C' }],
  invoices: [
    {
      flag: '--wait',
      waiting: 'reached',
      help: 'Wait until the invoice named is paid, or accepted if it is a hold invoice',
    },
  ],
};

/** These verbs can show the evidence for a failure: what was reported, and how many channels were ruled out. */
const explainingVerbs: ReadonlySet<VerbName> = new Set(['pay', 'keysend', 'refund', 'rebalance', 'payment', 'probe']);
/** These verbs make a transaction whose fee may be out of proportion. */
const payingVerbs: ReadonlySet<VerbName> = new Set([
  'withdraw',
  'consolidate',
  'open',
  'openmany',
  'spliceIn',
  'spliceOut',
  'close',
  'bumpfee',
]);

const groupSummaries: Readonly<Record<string, string>> = {
  audit: 'Export a channel as a file that proves its history, and check such files',
  backup: 'Export or check the backup of the channels',
  demo: 'Try what Runnel is for, with play money',
  liquidity: 'Buy and sell inbound liquidity',
  nwc: 'Connect wallet apps by Nostr Wallet Connect, each with its own budget',
  paywall: "Move a paywall's credit to PostgreSQL",
  splice: 'Resize a channel while it stays open',
  psbt: 'Open channels with the coins of an outside wallet, which signs a PSBT',
  stream: 'Open and close stream channels, through which a payment is one signature',
  token: 'Make, list and revoke tokens with limits, for shops, apps and Prometheus',
  tower: 'Use watchtowers that punish cheaters while this node is away, or be one (`runneld --tower`)',
  webhook: 'Have events about money posted to your server, signed and until it acknowledges them',
};

/** A command and its name: one word, or its group's word and its own. */
export interface Verb {
  readonly words: string;
  readonly command: Command;
}

/** Says where the user wants a QR code: in the terminal, in a file, or in both. */
export interface QrWish {
  readonly isShown: boolean;
  readonly file?: string | undefined;
}

export interface VerbCall {
  readonly name: VerbName;
  /** The input for the API's client, with amounts as bigint. */
  readonly input: unknown;
  /** The file that receives the answer. */
  readonly out?: string;
  /** Whether to print the whole list as CSV. */
  readonly csv?: boolean;
  readonly qr?: QrWish;
  readonly waiting: Waiting | undefined;
  /** The user wants to see the evidence for a failure. */
  readonly why?: boolean;
  /** These sentences say how an ambiguous amount or a faulty link was read. */
  readonly warnings: readonly string[];
  /** The user has answered any question with yes beforehand. */
  readonly isConfirmed: boolean;
}

/** Makes a verb for each method of the contract that people use. `run` gets what the user asked for. */
export function createVerbs(run: (call: VerbCall) => Promise<void>): Verb[] {
  return verbNames.map((name) => {
    const spec: VerbSpec = contract[name];
    return { words: spec.cli.verb ?? name, command: createVerb(name, spec, run) };
  });
}

/** Puts each verb below its topic, and verbs of two words into their group. */
export function inGroups(verbs: readonly Verb[]): Command[] {
  const groups = new Map<string, Command>();
  const commands = new Map(verbs.map(({ words, command }) => [words, command]));
  const unlisted = [...commands.keys()].filter((words) => !topics.some(([, listed]) => listed.includes(words)));
  if (unlisted.length > 0) throw new TypeError(`src/cli/topics.ts does not list ${unlisted.join(', ')}`);
  return topics.flatMap(([topic, listed]) =>
    listed.flatMap((words) => {
      const command = commands.get(words);
      if (command === undefined) throw new TypeError(`runnel has no command ${words}`);
      const [group = words, word] = words.split(' ');
      if (word === undefined || word.startsWith('--')) return [command.name(words).helpGroup(`${topic}:`)];
      const known = groups.get(group);
      if (known !== undefined) {
        known.addCommand(command.name(word));
        return [];
      }
      const made = new Command(group).addCommand(command.name(word)).helpGroup(`${topic}:`);
      groups.set(group, made.summary(groupSummaries[group] ?? group).description(`${groupSummaries[group] ?? group}.`));
      return [made];
    }),
  );
}

function createVerb(name: VerbName, spec: VerbSpec, run: (call: VerbCall) => Promise<void>): Command {
  const description = [`${spec.summary}.`, spec.description].filter(Boolean).join('\n\n');
  const command = new Command(name).summary(spec.summary).description(description);
  command.addHelpText('after', `\nExample:\n  $ ${spec.cli.example}`);
  const names = new Map<string, string>();
  const fields = Object.entries(spec.input.shape)
    .map(([key, schema]) => ({ key, field: fieldOf(schema) }))
    .filter(({ field }) => field.type !== 'object');
  const takesPrice = (key: string): boolean => key === 'amountMsat' && 'price' in spec.input.shape;
  const warnings: string[] = [];
  const warn = (warning: string): void => void warnings.push(warning);
  const read = (key: string, field: Field) => (text: string) =>
    takesPrice(key) && namesCurrency(text)
      ? { price: text }
      : (name === 'offer' && key === 'amountMsat' ? priceFromText : fromText)(
          field,
          spec.cli.flags?.[key] ?? '',
          text,
          ({ message }) => warn(message),
        );

  for (const key of spec.cli.args) {
    const field = fields.find((candidate) => candidate.key === key)?.field;
    if (field === undefined) throw new TypeError(`${name} has no field ${key}`);
    const title = (spec.cli.readsFile === key ? 'file' : kebabCase(key)) + (field.type === 'list' ? '...' : '');
    const argument = new Argument(
      field.optional ? `[${title}]` : `<${title}>`,
      describeArgument(field, spec.cli.flags?.[key], takesPrice(key)),
    );
    if (field.choices !== undefined) argument.choices(field.choices);
    else if (name === 'withdraw' && key === 'amountSat')
      argument.argParser((text) => (isAll(text) ? text : read(key, field)(text)));
    else if (field.type !== 'list' && !isSplice(name)) argument.argParser(read(key, field));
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
    // The API takes the parts of a payer proof as one text with commas.
    else if (name === 'payerproof' && key === 'show') option.argParser(addToList);
    else if (field.type !== 'boolean') option.argParser(read(key, field));
    option.makeOptionMandatory(!field.optional);
    command.addOption(option);
    optionKeys.set(option.attributeName(), key);
    names.set(key, option.long ?? flags);
  }
  const waits = (waitingVerbs[name] ?? []).map(({ flag, waiting, help }) => {
    const option = new Option(flag, help);
    command.addOption(option);
    return { waiting, attribute: option.attributeName() };
  });

  if (payingVerbs.has(name))
    command.option('--yes', 'Do not ask about a fee above a tenth of the amount, or about the fee reserve');
  if (name === 'offer') command.option('--description <description>', 'The same as the argument');
  if (name === 'addtower') command.option('--yes', 'Do not ask whether the tower is really yours');
  if (canPrintCsv(name)) command.option('--csv', 'Print all entries as CSV, for spreadsheets and bookkeeping');
  if (explainingVerbs.has(name)) command.option('--why', 'If it failed, show what was reported and what was ruled out');
  if (spec.cli.writesFile !== undefined) command.option('--out <file>', 'Write to this file instead of printing');
  if (spec.cli.qr !== undefined) {
    command.option('--qr', 'Also show a QR code, for a phone to scan');
    command.addOption(qrFileOption());
  }

  return command.action(async () => {
    const { out, csv, yes, qr, qrFile, ...options } = command.opts<Record<string, unknown>>();
    // The flags are in order, so the last one given waits longest.
    const waiting = waits.findLast(({ attribute }) => options[attribute] === true)?.waiting;
    for (const { attribute } of waits) delete options[attribute];
    const isExplained = explainingVerbs.has(name) && options.why === true;
    if (explainingVerbs.has(name)) delete options.why;
    const given: Record<string, unknown> = {};
    spec.cli.args.forEach((key, index) => {
      given[key] = command.processedArgs[index] as unknown;
    });
    for (const [attribute, value] of Object.entries(options)) given[optionKeys.get(attribute) ?? attribute] = value;
    if (typeof given.amountMsat === 'object') {
      if (given.price !== undefined) throw new UsageError('expected one price, got two', spec.cli.example);
      Object.assign(given, given.amountMsat, { amountMsat: undefined });
      names.set('price', '<amount>');
    }
    const result = z.safeDecode(spec.input, withLink(name, arrangers[name]?.(given) ?? given, warn));
    if (!result.success) {
      const problems = result.error.issues.map(
        (issue) => `${names.get(String(issue.path[0])) ?? issue.path.join('.')}: ${issue.message}`,
      );
      throw new UsageError(firstProblems(problems).join('\n'), spec.cli.example);
    }
    await run({
      name,
      input: result.data,
      waiting,
      warnings,
      isConfirmed: yes === true,
      ...(isExplained && { why: true }),
      ...(typeof out === 'string' && { out }),
      ...(csv === true && { csv }),
      ...((qr ?? qrFile) !== undefined && { qr: { isShown: qr === true, file: qrFile as string | undefined } }),
    });
  });
}

export const qrFileOption = (): Option =>
  new Option('--qr-file <file>', 'Write the QR code to this .png or .svg file').argParser(pictureFile);

function pictureFile(path: string): string {
  if (/\.(png|svg)$/i.test(path)) return path;
  throw new InvalidArgumentError('Expected the name of a file that ends in .png or .svg.');
}

/** Turns what a user writes into the input of a method whose fields are not words of their own. */
const arrangers: Partial<Record<VerbName, (given: Record<string, unknown>) => Record<string, unknown>>> = {
  connect: splitAddress,
  spliceIn: (given) => spliceInput(given, contract.spliceIn),
  spliceOut: (given) => spliceInput(given, contract.spliceOut),
  withdraw: withdrawalInput,
  openmany: withChannels,
  psbtOpen: withChannels,
};

function withdrawalInput(given: Record<string, unknown>): Record<string, unknown> {
  return isAll(given.amountSat) ? { ...given, amountSat: undefined, all: true } : given;
}

function withChannels(given: Record<string, unknown>): Record<string, unknown> {
  return { ...given, channels: readChannels(given.channels as string[], (text) => fromText(fieldOf(sat), '', text)) };
}

/** The words of a splice are read together, since either of them may be the amount. */
const isSplice = (name: VerbName): boolean => name === 'spliceIn' || name === 'spliceOut';

function spliceInput(given: Record<string, unknown>, { cli }: VerbSpec): Record<string, unknown> {
  const readSat = (text: string): unknown => fromText(fieldOf(sat), '', text);
  return readSplice(given, readSat, (message) => new UsageError(message, cli.example));
}

/** Splits `<node id>@<address>`, the usual way to write a node. */
function splitAddress(given: Record<string, unknown>): Record<string, unknown> {
  const { nodeId } = given;
  if (typeof nodeId !== 'string' || given.address !== undefined) return given;
  const at = nodeId.indexOf('@');
  return at < 0 ? given : { ...given, nodeId: nodeId.slice(0, at), address: nodeId.slice(at + 1) };
}

/** Reads a word of the command line as the JSON value that the field takes. Throws if an amount is malformed. */
function fromText(field: Field, flags: string, text: string, onAmbiguity?: OnAmbiguity): unknown {
  if (/<(time|seconds)>/.test(flags)) return parseSeconds(text) ?? text;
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

/** Reads the amount of an offer. As in Core Lightning, `any` leaves it to the payer, so that a description can follow. */
function priceFromText(field: Field, flags: string, text: string, onAmbiguity?: OnAmbiguity): unknown {
  if (/^any$/i.test(text.trim())) return undefined;
  if (/[0-9]/.test(text)) return fromText(field, flags, text, onAmbiguity);
  throw new InvalidArgumentError(
    'Expected an amount in sat, or `any` to let the payer choose. The description follows it.',
  );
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
  return unit === 'sat/kw' ? `${description}. Other units: 10sat/vB` : description;
}

function kebabCase(key: string): string {
  return key.replace(/(Msat|Sat)$/, '').replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
