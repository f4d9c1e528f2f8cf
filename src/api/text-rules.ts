/**
 * Names the functions with which the most common fields clean and check a text. The command line finds them here by name,
 * so it reads these fields without zod (`src/cli/schemas/plain-schema.ts`).
 */
import { addressIn } from '../common/input/bitcoin-address.ts';
import { pastedId, pastedWord } from '../common/input/clean.ts';
import { codeIn, firstWayOf, kindOf, requestIn, type CodeKind } from '../common/input/payment-code.ts';
import { isPeerAddress } from '../common/input/peer-address.ts';

export const textRules = {
  pastedId,
  pastedWord,
  addressIn,
  isPeerAddress,
  codeIn: (text: string, kinds: readonly CodeKind[]): string => codeIn(text, kinds),
  requestIn: (text: string, kinds: readonly CodeKind[]): string => requestIn(text, kinds),
  isCode: (text: string, kinds: readonly CodeKind[]): boolean => kinds.some((kind) => kind === kindOf(text)),
  isRequest: (text: string, kinds: readonly CodeKind[]): boolean => textRules.isCode(firstWayOf(text), kinds),
  codeOrIdIn: (text: string, kinds: readonly CodeKind[]): string =>
    /ln[or]1/i.test(text) ? codeIn(text, kinds) : pastedId(text),
  isCodeOrId: (text: string, kinds: readonly CodeKind[]): boolean =>
    /^[0-9a-f]{4,64}$/.test(text) || textRules.isCode(text, kinds),
};

export type RuleName = keyof typeof textRules;
export type Rule = readonly [name: RuleName, kinds: readonly CodeKind[]];

const rules = new Map<unknown, Rule>(Object.entries(textRules).map(([name, run]) => [run, [name as RuleName, []]]));

/** Returns the rule for these kinds of codes, as a function of the text alone. */
export function ruleFor<Name extends RuleName>(
  name: Name,
  kinds: readonly CodeKind[],
): (text: string) => ReturnType<(typeof textRules)[Name]> {
  const run = (text: string) => textRules[name](text, kinds) as ReturnType<(typeof textRules)[Name]>;
  rules.set(run, [name, kinds]);
  return run;
}

/** Returns undefined for a function that is not from this file. */
export const ruleOf = (run: unknown): Rule | undefined => rules.get(run);
