import { Reader } from '../../../../protocols/wire/reader.ts';
import { AddressError } from '../../../lightning/payments/addresses/errors.ts';
import { recordsAt, TYPES, type Ask, type DnsRecord } from './message.ts';
import { isWithin, readName, showName, type Name } from './names.ts';

const MAX_ALIASES = 8;

/** The records of this name and type in the answer lead to the next step, or are the result. */
export interface Step {
  readonly answer: readonly DnsRecord[];
  readonly name: Name;
  readonly type: number;
}

/** Follows CNAME and DNAME records from a name. Returns the data at the end, and each step for a validator. */
export async function followAliases(
  ask: Ask,
  start: Name,
  type: number,
): Promise<{ readonly data: Uint8Array[]; readonly steps: Step[] }> {
  const steps: Step[] = [];
  let name = start;
  while (steps.length <= MAX_ALIASES) {
    const answer = await ask(name, type);
    // A DNAME record replaces the end of each name below it. The CNAME that a resolver makes of it has no signature.
    const alias =
      answer.find((each) => each.type === TYPES.DNAME && each.name.length < name.length && isWithin(name, each.name)) ??
      recordsAt(answer, name, TYPES.CNAME)[0];
    if (alias === undefined) {
      return { data: recordsAt(answer, name, type).map(({ data }) => data), steps: [...steps, { answer, name, type }] };
    }
    steps.push({ answer, name: alias.name, type: alias.type });
    name = [...name.slice(0, name.length - alias.name.length), ...readName(new Reader(alias.data))];
  }
  throw new AddressError('address_bad_answer', `${showName(start)} leads through more than ${MAX_ALIASES} aliases`);
}
