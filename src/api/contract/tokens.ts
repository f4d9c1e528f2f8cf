/** Methods that make, list and revoke tokens with limits. */
import { z } from 'zod';
import { periodsMs, type Period } from '../../lightning/payments/budget.ts';
import { count, hash32, integer, msat, sat, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { rights } from '../rights.ts';
import { topic } from './mail-fields.ts';

export const period = z.enum(Object.keys(periodsMs) as [Period, ...Period[]]);

export const tokenName = z
  .string()
  .trim()
  .min(1, { error: 'expected a name' })
  .max(64, { error: 'expected at most 64 characters' })
  // A token can also be revoked by its number. The names `.` and `..` would change the path of that request.
  .regex(/[^0-9.]/, { error: 'expected a name of more than digits and dots' })
  .regex(/^\P{C}*$/u, { error: 'expected a name without control characters' });

const budget = z.object({
  budgetSat: sat.meta({ description: 'Most that the token may spend in the period, fees included' }),
  per: period.meta({ description: 'How long a payment counts after it has ended; `total`: always' }),
  spentMsat: msat.meta({ description: 'What counts now: payments of the period, and those in flight at their most' }),
  leftMsat: msat.meta({ description: 'What the token may spend now' }),
});

export const token = z
  .object({
    id: count.meta({ description: 'Number of the token; the payments that it made have it as `tokenId`' }),
    name: z.string(),
    can: z.array(z.enum(rights)),
    budget: budget.optional(),
    topics: z.array(z.string()).optional().meta({ description: 'Topics whose mail it sends and reads' }),
    ...withIso({ createdAt: unixSeconds, expiresAt: unixSeconds.optional() }),
    expired: z.boolean(),
  })
  .meta({ id: 'Token' });

const exampleToken = {
  id: 3,
  name: 'agent',
  can: ['pay'],
  budget: { budgetSat: '10000', per: 'day', spentMsat: '1001100', leftMsat: '8998900' },
  createdAt: 1_795_000_000,
  expired: false,
} satisfies z.input<typeof token>;

export const tokensMethods = {
  createtoken: method({
    summary: 'Make a token with limits, for a program that should not have the whole node',
    description:
      '`read` sees everything but mail, and changes nothing. `invoice` makes invoices and sees how they are paid, and nothing ' +
      'else. `pay` pays within a budget, and sees its own payments. `refund` gives back what was paid for invoices that ' +
      'the same token made, and no more. `message` sends and reads the mail of its topics. The answer is the only ' +
      'place where the token itself is shown: the node keeps a hash of it.\n\n' +
      'A payment counts against the budget from its start, with the highest fee that it may cost. What it did not ' +
      'cost comes back when it ends. It counts until the period after its end is over: `--per day` means any 24 ' +
      'hours, not a calendar day.',
    http: { method: 'POST', path: '/v1/tokens', onlyReads: false, needsChain: false },
    needs: 'all',
    input: z
      .strictObject({
        name: tokenName.optional().meta({
          description: 'Name by which to revoke the token, such as `shop` (default: its rights and its number)',
        }),
        can: z
          .array(z.enum(rights))
          .min(1)
          .meta({ description: 'Rights, with commas between them: read, invoice, pay, refund, message' }),
        budgetSat: sat
          .optional()
          .meta({ description: 'Most that the token may spend in the period, fees included; needed with `pay`' }),
        per: period.optional().meta({ description: 'Period of the budget (default: total)' }),
        topics: z
          .array(topic)
          .min(1)
          .max(32)
          .optional()
          .meta({ description: 'Topics of its mail, with commas between them; needed with `message`' }),
        expirySeconds: integer(1, 3_153_600_000)
          .optional()
          .meta({ description: 'Time until the token expires, such as 30d, 12h or seconds (default: never)' }),
      })
      .refine(({ can, budgetSat }) => can.includes('pay') === (budgetSat !== undefined), {
        error: 'needed for a token that may pay, and only for that',
        path: ['budgetSat'],
      })
      .refine(({ can }) => !can.includes('refund') || can.includes('invoice'), {
        error: 'expected `invoice` beside `refund`, since a token refunds only invoices that it made',
        path: ['can'],
      })
      .refine(({ can, topics }) => can.includes('message') === (topics !== undefined), {
        error: 'needed for a token that may message, and only for that',
        path: ['topics'],
      })
      .refine(({ budgetSat, per }) => per === undefined || budgetSat !== undefined, {
        error: 'expected together with a budget',
        path: ['per'],
      }),
    output: token.extend({ token: hash32.meta({ description: 'The token: keep it secret' }) }),
    cli: {
      args: ['name'],
      verb: 'token create',
      writesFile: 'token',
      flags: { can: '--can <rights>', budgetSat: '--budget-sat <sat>', expirySeconds: '--expiry <time>' },
      example: 'runnel token create agent --can pay --budget-sat 10000 --per day',
    },
    example: {
      input: { name: 'agent', can: ['pay'], budgetSat: '10000', per: 'day' },
      output: { ...exampleToken, token: 'ab'.repeat(32) },
    },
  }),
  tokens: method({
    summary: 'List the tokens with limits, and what is left of their budgets',
    http: { method: 'GET', path: '/v1/tokens' },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({ tokens: z.array(token) }),
    cli: { args: [], verb: 'token list', example: 'runnel token list' },
    example: { input: {}, output: { tokens: [exampleToken] } },
  }),
  showtoken: method({
    summary: 'Show what the token in use may do, and what is left of its budget',
    http: { method: 'GET', path: '/v1/token' },
    needs: rights,
    input: z.strictObject({}),
    output: z.object({
      all: z.boolean().meta({ description: 'Whether it is the token that may do all' }),
      token: token.optional().meta({ description: 'Its limits, if it has any' }),
    }),
    cli: { args: [], verb: 'token show', example: 'runnel token show' },
    example: { input: {}, output: { all: false, token: exampleToken } },
  }),
  revoketoken: method({
    summary: 'Revoke a token at once',
    description: 'Payments that it began go on.',
    http: { method: 'DELETE', path: '/v1/tokens/{token}', onlyReads: false, needsChain: false },
    needs: 'all',
    input: z.strictObject({ token: z.string().min(1).max(64).meta({ description: 'Name or number of the token' }) }),
    output: token,
    cli: { args: ['token'], verb: 'token revoke', example: 'runnel token revoke agent' },
    example: { input: { token: 'agent' }, output: exampleToken },
  }),
};
