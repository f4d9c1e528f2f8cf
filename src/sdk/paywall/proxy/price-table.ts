import { METHODS } from 'node:http';
import { unescape } from 'node:querystring';
import { z } from 'zod';
import { readDataFile } from '../../../adapters/files/data-file.ts';
import type { OnAmbiguity } from '../../../common/input/amounts.ts';
import { withoutInvisible } from '../../../common/input/clean.ts';
import { InputError } from '../../../common/input/errors.ts';
import { costOf, tariffOf, type Price, type Tariff } from '../prices.ts';
import { readPrice } from './price-text.ts';
import { pathReadings } from './readings.ts';

/** A line of the table, such as `GET /quote/:symbol: 250 msat`. */
export interface Rule {
  /** Undefined stands for all methods. */
  readonly method: string | undefined;
  readonly path: string;
  readonly price: Price;
  readonly tariff: Tariff;
  /** The decoded segments before a last `*`. Undefined stands for any one segment. */
  readonly segments: readonly (string | undefined)[];
  readonly isSubtree: boolean;
  /** A closer path has a higher rank: one with more named segments, then a longer one, then one without a last `*`. */
  readonly rank: number;
}

const ROUTE = 'expected a route such as /quote, GET /quote/:symbol or /api/*';
const PLACEHOLDER = /^(\*|:\w+|\{\w+\}|<\w+>)$/;

/** Makes a rule. Throws `InputError` for a route that no request could match. */
export function ruleOf(route: string, price: Price): Rule {
  const [, word, path = ''] = /^(?:([a-z-]+)\s+)?(\/.*)$/i.exec(withoutInvisible(route).trim()) ?? [];
  const method = word?.toUpperCase();
  if (path === '' || (method !== undefined && !METHODS.includes(method))) throw wrongRoute(ROUTE);
  if (method === 'HEAD') throw wrongRoute('HEAD costs what GET does: name GET');
  if (method === 'OPTIONS') throw wrongRoute('OPTIONS is always free, since browsers cannot pay for it');
  if (/[?#;\\]|\/\//.test(path) || pathReadings(path) === undefined) {
    throw wrongRoute(`${ROUTE}, without a query, ";", "//" or ".."`);
  }
  const parts = path.slice(1).split('/');
  const isSubtree = /^\*\*?$/.test(parts.at(-1) ?? '');
  const segments = (isSubtree ? parts.slice(0, -1) : parts).map((part) => {
    if (PLACEHOLDER.test(part)) return undefined;
    if (/^:|[*{}<>]/.test(part)) throw wrongRoute(`${ROUTE}: "*" and ":name" stand for a whole segment`);
    return unescape(part);
  });
  // A last slash does not count, so that of `/a` and `/a/` neither hides the other.
  const [length, literals] = [segments.filter((part) => part !== '').length, segments.filter(Boolean).length];
  const rank = (literals * 10_000 + length) * 2 + (isSubtree ? 0 : 1);
  return { method, path, price, tariff: tariffOf(price), segments, isSubtree, rank };
}

const wrongRoute = (message: string): InputError => new InputError('invalid_file', message);

const rulesSchema = (onAmbiguity: OnAmbiguity | undefined) =>
  z
    .record(z.string(), z.unknown(), 'expected a line for each route, such as "GET /quote: 250 msat"')
    .transform((lines, context) =>
      Object.entries(lines).flatMap(([route, price]) => {
        try {
          const text = typeof price === 'string' || typeof price === 'number' ? String(price) : '';
          return ruleOf(route, readPrice(text, onAmbiguity));
        } catch (error) {
          if (!(error instanceof InputError)) throw error;
          context.addIssue({ code: 'custom', path: [route], message: error.message });
          return [];
        }
      }),
    );

/** Reads a file of prices by route. Throws `InputError`, which names the lines that are wrong. */
export const readRules = (path: string, onAmbiguity?: OnAmbiguity): Promise<Rule[]> =>
  readDataFile(path, rulesSchema(onAmbiguity));

/** Tells whether a rule covers all requests. */
export const isForAll = ({ method, segments, isSubtree }: Rule): boolean =>
  method === undefined && isSubtree && segments.length === 0;

/** Finds what a request costs, in whichever way the upstream server reads it. */
export class PriceTable {
  readonly rules: readonly Rule[];

  /** One of the rules must cover all requests. */
  constructor(rules: readonly Rule[]) {
    this.rules = rules;
  }

  /** Returns the rules that may be meant, the closest first. Without `method`, the request may have any. */
  candidates(method: string | undefined, readings: readonly (readonly string[])[]): Rule[] {
    const methods = method === undefined ? new Set(this.rules.map((rule) => rule.method)) : [method];
    const found = [...methods].flatMap((each) => readings.flatMap((path) => this.#candidatesOf(each, path)));
    return [...new Set(found)].toSorted((a, b) => b.rank - a.rank);
  }

  /** The closest rule that matches to the letter applies. So may each closer one that a lenient server would take. */
  #candidatesOf(method: string | undefined, path: readonly string[]): Rule[] {
    const fits = (rule: Rule): boolean => rule.method === undefined || rule.method === method;
    const closeness = (rule: Rule): number => rule.rank * 2 + (rule.method !== undefined && fits(rule) ? 1 : 0);
    const exact = this.rules.filter((rule) => fits(rule) && matches(rule, path));
    const best = Math.max(...exact.map(closeness));
    const folded = path.map(fold);
    // Many handlers never look at the method. So a closer path counts, whichever method its rule names.
    const isRival = (rule: Rule): boolean => (fits(rule) ? closeness(rule) >= best : rule.rank > Math.floor(best / 2));
    return this.rules.filter((rule) => isRival(rule) && (exact.includes(rule) || resembles(rule, folded)));
  }
}

function matches({ segments, isSubtree }: Rule, path: readonly string[]): boolean {
  if (isSubtree ? path.length <= segments.length : path.length !== segments.length) return false;
  return segments.every((part, i) =>
    part === undefined ? path[i] !== '' : [part, encodeURI(part)].includes(path[i] ?? ''),
  );
}

/** Lenient servers ignore case, an ending such as `.json`, a last slash, and segments behind a script's name. */
function resembles({ segments, isSubtree }: Rule, folded: readonly string[]): boolean {
  const parts = segments.filter((part) => part !== '');
  if (parts.length === 0) return isSubtree || folded.join('') === '';
  return parts.every((part, i) => {
    const given = folded[i] ?? '';
    if (part === undefined) return given !== '';
    const name = fold(part);
    return given.startsWith(name) && /^($|[.:\s])/.test(given.slice(name.length));
  });
}

const fold = (text: string): string => text.normalize('NFKC').toUpperCase().toLowerCase();

/** Returns the most expensive rule, or undefined if they cannot be compared, like seconds and bytes, or sat and USD. */
export function dearestOf(rules: readonly Rule[]): Rule | undefined {
  const paid = rules.filter(({ tariff }) => tariff.rateMsat > 0n);
  const units = new Set(
    paid.map(({ tariff: { unit, price } }) => price?.currency ?? (unit === 'maximum' ? 'request' : unit)),
  );
  if (units.size > 1) return undefined;
  return paid.toSorted((a, b) => Number(costOf(b.tariff) - costOf(a.tariff)))[0] ?? rules[0];
}
