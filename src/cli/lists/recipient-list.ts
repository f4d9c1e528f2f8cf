/** Reads the recipients that `runnel withdraw` is to pay. */
import { InvalidArgumentError } from 'commander';
import { toSatFloor, type Sat } from '../../../protocols/units.ts';
import { MAX_RECIPIENTS } from '../../api/contract/recipients.ts';
import { bitcoinAddress } from '../../api/fields.ts';
import { InputError } from '../../common/input/errors.ts';
import { termsOfLink } from '../../common/input/link-terms.ts';
import { readNamedFile, readStandardInput } from '../files.ts';
import { satFromText } from '../verbs.ts';
import { ADDRESS, looksLikeAddress } from './address-word.ts';
import type { ListKind } from './list-kind.ts';
import { agreedSat, at, itemsOfText, wrong, type Item, type Warn } from './list.ts';

/** Each row of the longest list may have 2 kB. */
const MAX_LIST_BYTES = MAX_RECIPIENTS * 2_000;

const RECIPIENTS: ListKind = {
  does: 'is paid',
  doesNothing: 'is not paid',
  payee: { expected: 'an address', noun: 'address', example: 'bc1q…,50000' },
  gives: 'A list has one column of amounts',
  id: ADDRESS,
  headings: [
    /(?:bitcoin|btc|wallet|chain).?address/i,
    /^(?!e-?mail).*(?:addr|adress)/i,
    /wallet|destination|link|uri/i,
    /recipient|payee|^to$/i,
  ],
  amounts: /amount|capacity|size|value|sat|btc|^(?:bitcoins?|sum|total|payout)$/i,
  notes:
    /note|comment|remark|memo|description|label|reason|name|date|contact|mail|phone|invoice|reference|^(?:#|no\.?|nr\.?|id|row|ref\.?)$/i,
  hasOnlyIds: true,
  isStrict: true,
  amountOf: amountOfLink,
  maxRows: MAX_RECIPIENTS,
};

interface Recipient {
  readonly address: string;
  readonly amountSat: string;
}

/** The file `-` is standard input. Throws `NotDoneError` that names the wrong line. */
export function recipientsOfFile(file: string, warn: Warn): Recipient[] {
  const isPiped = file === '-';
  const text = isPiped ? readStandardInput(MAX_LIST_BYTES) : readNamedFile(file, MAX_LIST_BYTES);
  return recipientsOf(itemsOfText(RECIPIENTS, text, isPiped ? 'standard input' : file, warn));
}

/** Reads addresses that are each followed by an amount, unless they are links with one. Throws `NotDoneError`. */
export function recipientsOfWords(words: readonly string[]): Recipient[] {
  const items: Pick<Item, 'where' | 'payee' | 'amountSat'>[] = [];
  for (let index = 0; index < words.length; index++) {
    const [payee = '', next] = [words[index], words[index + 1]];
    const where = `recipient ${items.length + 1}`;
    const amount = next === undefined || looksLikeAddress(next) ? undefined : words[++index];
    const amountSat = at({ where }, () => {
      addressOf(payee);
      return agreedSat(RECIPIENTS, payee, amount === undefined ? undefined : BigInt(String(satFromText(amount))));
    });
    items.push({ where, payee, amountSat });
  }
  return recipientsOf(items);
}

function recipientsOf(items: readonly Pick<Item, 'where' | 'payee' | 'amountSat'>[]): Recipient[] {
  const places = new Map<string, string>();
  return items.map(({ where, payee, amountSat }) => {
    const address = at({ where }, () => addressOf(payee));
    const first = places.get(address);
    if (first !== undefined)
      throw wrong(`${where}: ${address} is also in ${first}. Remove one of the two, or add up their amounts.`);
    places.set(address, where);
    return { address, amountSat: String(amountSat) };
  });
}

function addressOf(payee: string): string {
  const { data } = bitcoinAddress.safeParse(payee);
  if (data !== undefined) return data;
  throw new InvalidArgumentError(`Expected a whole bitcoin address, got "${payee.slice(0, 100)}".`);
}

/** A fault that only gets a warning in a single withdrawal is refused here, where it would be overlooked. */
function amountOfLink(payee: string, isAmountOpen: boolean): Sat | undefined {
  try {
    const { amountMsat, warnings } = termsOfLink(payee, 'chain', { isAmountOpen });
    if (warnings[0] !== undefined) throw new InvalidArgumentError(warnings[0]);
    return amountMsat === undefined ? undefined : toSatFloor(amountMsat);
  } catch (error) {
    throw error instanceof InputError ? new InvalidArgumentError(error.message) : error;
  }
}
