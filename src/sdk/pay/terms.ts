import { MAX_MSAT, toMsat, type Msat, type Sat } from '../../../protocols/units.ts';
import { pastedId, pastedWord } from '../../common/input/clean.ts';
import { DayBudget } from './day-budget.ts';
import { wrongOption } from './errors.ts';
import { checkedHost } from './hosts.ts';
import { connectNode, type PayerNode } from './node.ts';
import type { Budget, PayerOptions } from './options.ts';

const PER_DAY_MSAT: Msat = 1_000_000n;

/** What holds however a request is paid. */
export interface Limits {
  readonly perRequestMsat: Msat;
  /** The same for something that plays: the budget of a request or a day, whichever is given. */
  readonly perPlayMsat: Msat;
  /** The most that a second may cost. Undefined if only the sum counts. */
  readonly perSecondMsat?: Msat | undefined;
  readonly hosts: readonly string[] | undefined;
  readonly timeoutMs: number;
  readonly maxBodyBytes: number;
  readonly fetch: typeof globalThis.fetch;
}

/** What also holds for payments by a node. */
export interface Terms extends Limits {
  readonly node: PayerNode;
  readonly day: DayBudget;
  readonly maxFeeMsat: Msat | undefined;
  readonly creditMsat: Msat | undefined;
  readonly streamSat: Sat | undefined;
}

/** Checks the options, which may come from JavaScript or from variables that are not set. Throws `PayError`. */
export function limitsOf(options: PayerOptions): Limits {
  if (typeof options !== 'object' || options === null) {
    throw wrongOption('options', "an object such as { node: 'http://127.0.0.1:9737', token }", options);
  }
  const { budget = {}, timeoutSeconds = 60, maxBodyBytes = 8 * 1_024 * 1_024 } = options;
  checkBudget(budget);
  if (!(timeoutSeconds > 0 && timeoutSeconds <= 240)) throw wrongOption('timeoutSeconds', '1 to 240', timeoutSeconds);
  if (!(maxBodyBytes >= 0)) throw wrongOption('maxBodyBytes', 'a number of bytes', maxBodyBytes);
  const perRequestMsat = amount(budget, 'perRequest');
  return {
    perRequestMsat: perRequestMsat ?? 10_000n,
    // Without a node, the capacity of the purse is the limit.
    perPlayMsat: perRequestMsat ?? amount(budget, 'perDay') ?? (options.node === undefined ? MAX_MSAT : PER_DAY_MSAT),
    hosts: budget.hosts?.map(checkedHost),
    timeoutMs: timeoutSeconds * 1_000,
    maxBodyBytes,
    // A browser's function must be called as one of its window.
    fetch: options.fetch ?? ((...request) => globalThis.fetch(...request)),
  };
}

/** Returns the terms of payments by a node. Throws `PayError` if the options name none, or are wrong. */
export function termsOf(options: PayerOptions, limits: Limits): Terms {
  const { budget = {}, streamSat } = options;
  if (streamSat !== undefined && (typeof streamSat !== 'bigint' || streamSat <= 0n)) {
    throw wrongOption('streamSat', 'a bigint such as 20000n', streamSat);
  }
  const node = nodeOf(options);
  return {
    ...limits,
    node,
    day: dayBudgetOf(options, limits, node),
    maxFeeMsat: amount(budget, 'maxFee'),
    creditMsat: amount(options, 'credit'),
    streamSat,
  };
}

/** Returns the limits of a day. Without a node they have no default: the capacity of the purse is the limit. */
export function dayBudgetOf({ budget = {} }: PayerOptions, { timeoutMs }: Limits, node?: PayerNode): DayBudget {
  const perDayMsat = amount(budget, 'perDay') ?? (node === undefined ? MAX_MSAT : PER_DAY_MSAT);
  return new DayBudget({ perDayMsat, perHostDayMsat: amount(budget, 'perHostDay') ?? perDayMsat }, node, timeoutMs);
}

function nodeOf({ node, token }: PayerOptions): PayerNode {
  if (node instanceof Promise) throw wrongOption('node', 'the result of `await openNode(…)`', 'a promise');
  if (typeof node === 'object' && node !== null) return node;
  const url = typeof node === 'string' ? pastedWord(node) : '';
  if (!/^https?:\/\/[^/]/i.test(url) || !URL.canParse(url)) {
    throw wrongOption('node', "the address of the node's API, such as http://127.0.0.1:9737", node);
  }
  const secret = typeof token === 'string' ? pastedId(token) : '';
  // The message must not show a token that was cut or mistyped.
  if (/^[\da-f]{64}$/.test(secret)) return connectNode(url, secret);
  const got = secret === '' ? 'nothing' : `${secret.length} characters`;
  throw wrongOption('token', '64 hex digits from `runnel token create --can pay --budget-sat <sat>`', got);
}

const LIMIT = /^(perRequest|perDay|perHostDay|maxFee)(Sat|Msat)$/;

/** A limit with a wrong name would not hold, so it is refused. */
function checkBudget(budget: Budget): void {
  if (typeof budget !== 'object' || budget === null)
    throw wrongOption('budget', 'limits such as { perDaySat: 1000n }', budget);
  const unknown = Object.keys(budget).find((name) => name !== 'hosts' && !LIMIT.test(name));
  if (unknown !== undefined) throw wrongOption('budget', 'limits such as perDaySat', unknown);
  if (budget.hosts !== undefined && !Array.isArray(budget.hosts)) {
    throw wrongOption('hosts', "a list such as ['api.example']", budget.hosts);
  }
}

/** Reads an amount that is given in msat or in sat. */
function amount(given: object, name: string): Msat | undefined {
  const { [`${name}Msat`]: msat, [`${name}Sat`]: sat } = given as Readonly<Record<string, unknown>>;
  const [unit, value] = msat === undefined ? ['Sat', sat] : ['Msat', msat];
  if (value === undefined) return undefined;
  if (msat !== undefined && sat !== undefined) throw wrongOption(name, `either ${name}Msat or ${name}Sat`, 'both');
  if (typeof value === 'number') throw wrongOption(`${name}${unit}`, `a bigint such as ${Math.trunc(value)}n`, value);
  if (typeof value !== 'bigint' || value < 0n) throw wrongOption(`${name}${unit}`, 'a bigint of 0n or more', value);
  return unit === 'Sat' ? toMsat(value) : value;
}
