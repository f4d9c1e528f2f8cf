/** Methods that make, list and revoke restricted tokens. */
import { z } from 'zod';
import { periodsMs, type Period } from '../../lightning/payments/budgets/budget.ts';
import { count, hash32, integer, msat, sat, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { rights } from '../rights.ts';
import { skippedRows } from './lists.ts';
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
  budgetSat: sat.meta({ description: 'Maximum that the token may spend in the period, fees included' }),
  per: period.meta({ description: 'How long a completed payment counts against the budget; `total` means forever' }),
  spentMsat: msat.meta({
    description: 'Budget used: payments within the period, plus payments in flight with their fee limits',
  }),
  leftMsat: msat.meta({ description: 'Remaining budget' }),
});

export const token = z
  .object({
    id: count.meta({ description: 'Id of the token, which its payments show as `tokenId`' }),
    name: z.string(),
    can: z.array(z.enum(rights)),
    fullAccess: z.boolean().optional().meta({ description: "Present for the token of lnd's admin or baked macaroons" }),
    budget: budget.optional(),
    topics: z.array(z.string()).optional().meta({ description: 'Mail topics that the token may send and read' }),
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

/** The input of a method that gives an app a token of its own. `of` has descriptions, and `terms` further fields. */
export const appInput = <Terms extends z.ZodRawShape>(of: { name: string; can: string; what: string }, terms: Terms) =>
  z
    .strictObject({
      name: tokenName.optional().meta({ description: of.name }),
      budgetSat: sat.optional().meta({ description: 'Maximum that the app may spend in the period, fees included' }),
      per: period.optional().meta({ description: 'Period of the budget (default: total)' }),
      can: z
        .array(z.enum(['read', 'invoice', 'pay']))
        .min(1)
        .optional()
        .meta({ description: of.can }),
      ...terms,
      expirySeconds: integer(1, 3_153_600_000)
        .optional()
        .meta({ description: `Time until the ${of.what} expires, such as 30d, 12h or seconds (default: never)` }),
    })
    .refine(
      ({ can, budgetSat }: AppLimits) => !Array.isArray(can) || can.includes('pay') === (budgetSat !== undefined),
      {
        error: 'required with the `pay` permission, and not allowed without it',
        path: ['budgetSat'],
      },
    )
    .refine(({ budgetSat, per }: AppLimits) => per === undefined || budgetSat !== undefined, {
      error: 'expected together with a budget',
      path: ['per'],
    });
type AppLimits = Partial<Record<'can' | 'budgetSat' | 'per', unknown>>;

export const tokensMethods = {
  createtoken: method({
    summary: 'Create a restricted token, for a program that should not have full access',
    description:
      'There are six permissions. `read` gives read-only access to everything except mail. `invoice` creates ' +
      "invoices and shows their status. `pay` makes payments within a budget, and shows the token's own payments. " +
      '`refund` refunds invoices that the same token created, up to the amount paid. `message` sends and reads mail ' +
      "in the token's topics. `login` signs in at any service with the node's key for it. The token is shown only " +
      'once, since the node stores only its hash.\n\n' +
      'A payment in flight counts against the budget with its full fee limit. The unused part is released when the ' +
      'payment completes. The period is a rolling window: with `--per day`, a payment counts for 24 hours after it ' +
      'completes.',
    http: { method: 'POST', path: '/v1/tokens', onlyReads: false, needsChain: false },
    needs: 'all',
    input: z
      .strictObject({
        name: tokenName.optional().meta({
          description: 'Name by which to revoke the token, such as `shop` (default: its permissions and its id)',
        }),
        can: z
          .array(z.enum(rights))
          .min(1)
          .meta({ description: 'Permissions, separated by commas: read, invoice, pay, refund, message, login' }),
        budgetSat: sat
          .optional()
          .meta({ description: 'Maximum that the token may spend in the period, fees included; needed with `pay`' }),
        per: period.optional().meta({ description: 'Period of the budget (default: total)' }),
        topics: z
          .array(topic)
          .min(1)
          .max(32)
          .optional()
          .meta({ description: 'Mail topics that the token may use, separated by commas; needed with `message`' }),
        expirySeconds: integer(1, 3_153_600_000)
          .optional()
          .meta({ description: 'Time until the token expires, such as 30d, 12h or seconds (default: never)' }),
      })
      .refine(({ can, budgetSat }) => can.includes('pay') === (budgetSat !== undefined), {
        error: 'required with the `pay` permission, and not allowed without it',
        path: ['budgetSat'],
      })
      .refine(({ can }) => !can.includes('refund') || can.includes('invoice'), {
        error: 'expected `invoice` together with `refund`, since a token refunds only invoices that it created',
        path: ['can'],
      })
      .refine(({ can, topics }) => can.includes('message') === (topics !== undefined), {
        error: 'required with the `message` permission, and not allowed without it',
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
    summary: 'List the restricted tokens and their remaining budgets',
    http: { method: 'GET', path: '/v1/tokens' },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({ tokens: z.array(token), ...skippedRows }),
    cli: { args: [], verb: 'token list', example: 'runnel token list' },
    example: { input: {}, output: { tokens: [exampleToken] } },
  }),
  showtoken: method({
    summary: 'Show the permissions and remaining budget of the token in use',
    http: { method: 'GET', path: '/v1/token' },
    needs: rights,
    input: z.strictObject({}),
    output: z.object({
      all: z.boolean().meta({ description: 'Whether this is the full-access token' }),
      token: token.optional().meta({ description: 'Permissions and limits; present for a restricted token' }),
    }),
    cli: { args: [], verb: 'token show', example: 'runnel token show' },
    example: { input: {}, output: { all: false, token: exampleToken } },
  }),
  revoketoken: method({
    summary: 'Revoke a token at once',
    description: 'Payments that are already in flight continue.',
    http: { method: 'DELETE', path: '/v1/tokens/{token}', onlyReads: false, needsChain: false },
    needs: 'all',
    input: z.strictObject({ token: z.string().min(1).max(64).meta({ description: 'Name or number of the token' }) }),
    output: token,
    cli: { args: ['token'], verb: 'token revoke', example: 'runnel token revoke agent' },
    example: { input: { token: 'agent' }, output: exampleToken },
  }),
};
