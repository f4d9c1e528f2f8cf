/** Reads what the server of a withdraw link offers (LUD-03, step 3). */
import { z } from 'zod';
import { harmless } from '../../../../protocols/harmless-text.ts';
import { MAX_MSAT, minOf, type Msat } from '../../../../protocols/units.ts';
import { kindOfTag, requireLnurlKind } from '../../../common/input/lnurl.ts';
import { zapIn } from '../../../common/zap-description.ts';
import { AddressError } from '../../../lightning/payments/addresses/errors.ts';
import type { Fields } from './web.ts';

export interface WithdrawTerms {
  readonly callback: string;
  readonly k1: string;
  readonly minMsat: Msat;
  /** Below `minMsat` if there is nothing to withdraw. */
  readonly maxMsat: Msat;
  /** Fit for an invoice, and free of the link's secret. */
  readonly description: string;
  /** Whether the link stands for a balance, from which one can withdraw again (LUD-14). */
  readonly keepsRest: boolean;
}

/** A character takes up to 4 of the 639 bytes of an invoice's description. */
const MAX_DESCRIPTION_LENGTH = 159;

/** Some servers write numbers as text, or with fractions. Some subtract their fee from a balance of zero. */
const number = z
  .union([
    z.number(),
    z
      .string()
      .regex(/^-?\d{1,20}(?:\.\d{1,20})?$/)
      .transform(Number),
  ])
  .transform((msat) => Math.max(0, msat));

const response = z.object({
  tag: z.string(),
  callback: z.string(),
  k1: z.union([z.string(), z.int().transform(String)]),
  minWithdrawable: number.nullish(),
  maxWithdrawable: number,
  defaultDescription: z.string().catch(''),
  balanceCheck: z.string().catch(''),
});

export function withdrawTermsOf(url: URL, fields: Fields): WithdrawTerms {
  if (typeof fields['tag'] === 'string') requireLnurlKind(kindOfTag(fields['tag']), 'withdrawLink');
  const { data } = response.safeParse(fields);
  if (data === undefined)
    throw new AddressError('address_bad_answer', `the answer of ${url.host} is not an LNURL-withdraw response`);
  const { callback, k1, defaultDescription: text } = data;
  const description = harmless(Array.from(text.trim()).slice(0, MAX_DESCRIPTION_LENGTH).join(''));
  // Lists would show a description in the form of a zap's as a zap from the sender that it names.
  const isUsable = description !== '' && !revealsLink(text, url, k1) && zapIn(description) === undefined;
  return {
    callback,
    k1,
    minMsat: BigInt(Math.max(1, Math.ceil(data.minWithdrawable ?? 0))),
    maxMsat: minOf(BigInt(Math.floor(data.maxWithdrawable)), MAX_MSAT),
    description: isUsable ? description : `Withdraw link of ${url.host}`,
    keepsRest: data.balanceCheck !== '',
  };
}

/** Every `read` token sees an invoice's description, and so does whoever gets an export. */
function revealsLink(text: string, { host, pathname, search }: URL, k1: string): boolean {
  // Words such as `withdraw` and the description of LUD-08's fast form are part of links too, but are no secrets.
  const ids = `${pathname} ${search}`.match(/[\w-]{8,}/g)?.filter((word) => !/^[A-Z]?[a-z]{1,15}$/.test(word)) ?? [];
  const secrets = [`${host}/`, 'lnurl1', ...ids, ...(k1.length < 8 ? [] : [k1])];
  const small = text.toLowerCase();
  return secrets.some((secret) => small.includes(secret.toLowerCase()));
}
