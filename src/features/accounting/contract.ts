/** The node's books for a period. `runnel audit report` shows them. */
import { z } from 'zod';
import type { Msat } from '../../../protocols/units.ts';
import { ALICE, BOB, CHANNEL, HASH, SCID } from '../../api/contract/examples.ts';
import { day } from '../../api/contract/lists.ts';
import { exchangeRate, fiatPrice } from '../../api/contract/rates.ts';
import {
  blockHeight,
  count,
  hash32,
  nodeId,
  shortChannelId,
  since,
  unixMs,
  until,
  type Unit,
} from '../../api/fields.ts';
import { withIso } from '../../api/iso-times.ts';
import { methodForPrograms } from '../../api/method.ts';
import { entryKinds } from './entry.ts';

/** Sums over a long time may exceed all bitcoin, so these amounts have no upper limit. */
const amount = (description: string): z.ZodCodec<z.ZodString, z.ZodType<Msat, Msat>> =>
  z
    .codec(z.string().regex(/^(0|-?[1-9][0-9]*)$/), z.bigint(), {
      decode: (text) => BigInt(text),
      encode: (value) => value.toString(),
    })
    .meta({ description, examples: ['1000'], 'x-unit': 'msat' satisfies Unit });

const period = {
  since: since.optional().meta({ description: "First moment of the period (default: the node's beginning)" }),
  until: until.optional().meta({ description: 'Last moment of the period (default: now)' }),
};

const cursor = z
  .string()
  .regex(/^[0-9]{1,16}(\.[0-9]{1,16}){2,3}$/, { error: 'expected a cursor of an earlier answer' });

const account = z.string().meta({
  description: '`wallet`, a channel id, a stream channel as `<outpoint>/<payer or payee>`, or `unassigned`',
});
const kind = z.enum(entryKinds);

const party = {
  counterparty: z.string().optional().meta({
    description: "Payee of a payment, otherwise the channel's peer or shop; absent for deposits and withdrawals",
  }),
  alias: z.string().optional().meta({ description: 'The name that this node gives itself today' }),
};

const sums = z
  .array(z.object({ kind, count, inMsat: amount('Sum of what came in'), outMsat: amount('Sum of what went out') }))
  .meta({ description: 'Entries added up by their kind' });

const balances = {
  openingMsat: amount('Balance at the beginning, from journals and coins'),
  sums,
  remainderMsat: amount(
    'What the closing balance has beyond the opening balance and the entries; 0 if all is explained',
  ),
  closingMsat: amount('Balance at the end, from journals and coins'),
};

export const bookEntry = z.object({
  ...withIso({ timeMs: unixMs }),
  account,
  kind,
  amountMsat: amount('Positive if it came into the account, negative if it left'),
  ...party,
  reference: hash32.meta({
    description:
      'Txid if the entry has a `blockHeight` or is `channelOpen` or `fundingLost`, otherwise the payment hash',
  }),
  blockHeight: blockHeight.optional(),
  description: z.string().optional(),
  label: z.string().optional(),
  price: fiatPrice.optional().meta({ description: 'Price of the invoice; of several parts only the first has it' }),
  exchangeRate: exchangeRate.optional().meta({ description: 'Rate at which that price was converted' }),
  numArchived: count
    .optional()
    .meta({ description: 'Present if this is the sum of so many archived entries. Its `reference` is all zeros' }),
});

const exampleBalances = {
  openingMsat: '500000000',
  sums: [{ kind: 'receipt' as const, count: 1, inMsat: '250000', outMsat: '0' }],
  remainderMsat: '0',
  closingMsat: '500250000',
};
const QUARTER = { since: 1_767_225_600_000, until: 1_775_001_599_999 };

export const methods = {
  books: methodForPrograms({
    summary: 'Add up the accounts of a period: balances, payments, fees and on-chain costs',
    description:
      'The balances at both ends come from the journals and the coins, and the entries from payments and ' +
      'transactions. What the entries do not explain is the remainder. `runnel audit report` shows this answer.',
    http: { method: 'GET', path: '/v1/books' },
    needs: ['read'],
    input: z.strictObject(period),
    output: z.object({
      nodeId,
      alias: party.alias,
      ...withIso({ madeAtMs: unixMs }),
      blockHeight: blockHeight.meta({ description: 'Last block that the node had seen' }),
      ...withIso({
        archivedBeforeMs: unixMs.optional().meta({
          description:
            'Present if the period has archived history. Before this time, payments, receipts and forwards are sums of a quarter of an hour, with the counterparty `archived`',
        }),
      }),
      isBalanced: z.boolean().meta({ description: 'Whether no account has a remainder' }),
      ...balances,
      accounts: z.array(
        z.object({
          account,
          type: z.enum(['wallet', 'channel', 'stream', 'unassigned']),
          shortChannelId: shortChannelId.optional(),
          ...party,
          ...balances,
          isChecked: z.boolean().meta({ description: 'False if a balance is not known apart from the entries' }),
          notes: z.array(z.string()).meta({ description: 'What was under way or cannot be known, for people' }),
        }),
      ),
      counterparties: z
        .array(z.object({ ...party, sums }))
        .meta({ description: 'Largest first. All after the first 1,000 are added up as `others`' }),
      cursor: cursor.meta({ description: 'With it, `bookentries` lists exactly the entries of these sums' }),
    }),
    example: {
      input: QUARTER,
      output: {
        nodeId: ALICE,
        madeAtMs: 1_775_030_400_000,
        blockHeight: 120,
        isBalanced: true,
        ...exampleBalances,
        accounts: [
          {
            account: CHANNEL,
            type: 'channel',
            shortChannelId: SCID,
            counterparty: BOB,
            ...exampleBalances,
            isChecked: true,
            notes: [],
          },
        ],
        counterparties: [{ counterparty: BOB, alias: 'bob', sums: exampleBalances.sums }],
        cursor: '1775030400001.120.1767225600000',
      },
    },
  }),
  bookdays: methodForPrograms({
    summary: 'Add up the accounting entries of each day of a period',
    description: 'The days add up to the `sums` of `books`. Days without an entry are left out.',
    http: { method: 'GET', path: '/v1/books/days' },
    needs: ['read'],
    input: z.strictObject({
      ...period,
      zone: z
        .string()
        .max(64)
        .optional()
        .meta({ description: "Time zone of the days, such as Europe/Berlin (default: the node's)" }),
    }),
    output: z.object({ days: z.array(z.object({ day, sums })) }),
    example: {
      input: { ...QUARTER, zone: 'UTC' },
      output: { days: [{ day: '2026-02-02', sums: exampleBalances.sums }] },
    },
  }),
  bookentries: methodForPrograms({
    summary: 'List the accounting entries of a period, oldest first',
    description: 'A page has some hundred entries. Give the same `since` and `until` with each cursor.',
    http: { method: 'GET', path: '/v1/books/entries' },
    needs: ['read'],
    input: z.strictObject({
      ...period,
      cursor: cursor.optional().meta({ description: 'The `cursor` of `books`, or the `next` of an earlier page' }),
    }),
    output: z.object({
      entries: z.array(bookEntry),
      next: cursor.optional().meta({ description: '`cursor` of the next page; absent on the last page' }),
    }),
    example: {
      input: QUARTER,
      output: {
        entries: [
          {
            timeMs: 1_770_000_000_000,
            account: CHANNEL,
            kind: 'receipt',
            amountMsat: '250000',
            counterparty: BOB,
            reference: HASH,
            description: 'coffee',
          },
        ],
      },
    },
  }),
};
