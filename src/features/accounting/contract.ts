/** The node's ledger for a period. `runnel audit report` shows them. */
import { z } from 'zod';
import type { Msat } from '../../../protocols/units.ts';
import { ALICE, BOB, CHANNEL, HASH, SCID } from '../../api/contract/examples.ts';
import { day, skippedRows } from '../../api/contract/lists.ts';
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
  since: since.optional().meta({ description: 'Start of the period (default: when the node was created)' }),
  until: until.optional().meta({ description: 'End of the period, inclusive (default: now)' }),
};

const cursor = z
  .string()
  .regex(/^[0-9]{1,16}(\.[0-9]{1,16}){2,3}$/, { error: 'expected a cursor of an earlier response' });

const account = z.string().meta({
  description: '`wallet`, a channel id, a stream channel as `<outpoint>/<payer or payee>`, or `unassigned`',
});
const kind = z.enum(entryKinds);

const party = {
  counterparty: z.string().optional().meta({
    description: "Payee of a payment, otherwise the channel's peer or shop; absent for deposits and withdrawals",
  }),
  alias: z.string().optional().meta({ description: 'Current alias of the node' }),
};

const sums = z
  .array(z.object({ kind, count, inMsat: amount('Total inflow'), outMsat: amount('Total outflow') }))
  .meta({ description: 'Totals by kind of entry' });

const balances = {
  openingMsat: amount('Opening balance, computed from channel journals and UTXOs'),
  sums,
  remainderMsat: amount('Closing balance minus the opening balance and the entries; 0 if the account reconciles'),
  closingMsat: amount('Closing balance, computed from channel journals and UTXOs'),
};

export const bookEntry = z.object({
  ...withIso({ timeMs: unixMs }),
  account,
  kind,
  amountMsat: amount('Positive for an inflow to the account, negative for an outflow'),
  ...party,
  reference: hash32.meta({
    description:
      'Txid if the entry has a `blockHeight` or is `channelOpen` or `fundingLost`, otherwise the payment hash',
  }),
  blockHeight: blockHeight.optional(),
  description: z.string().optional(),
  label: z.string().optional(),
  price: fiatPrice
    .optional()
    .meta({ description: 'Price of the invoice; for a multi-part payment, only the first entry has it' }),
  exchangeRate: exchangeRate.optional().meta({ description: 'Rate at which `price` was converted' }),
  numArchived: count
    .optional()
    .meta({ description: 'Number of archived entries that this entry sums up, if any. `reference` is then all zeros' }),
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
    summary: 'Summarize the ledger for a period: balances, payments, fees and on-chain costs',
    description:
      'The opening and closing balances come from channel journals and UTXOs. The entries come from payments and ' +
      'transactions. Any difference that the entries do not explain is reported as the remainder. `runnel audit ' +
      'report` displays this response.',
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
            'Present if the period has archived history. Before this time, payments, receipts and forwards appear as ' +
            '15-minute totals, with the counterparty `archived`',
        }),
      }),
      isBalanced: z.boolean().meta({ description: 'Whether all accounts reconcile without a remainder' }),
      ...skippedRows,
      ...balances,
      accounts: z.array(
        z.object({
          account,
          type: z.enum(['wallet', 'channel', 'stream', 'unassigned']),
          shortChannelId: shortChannelId.optional(),
          ...party,
          ...balances,
          isChecked: z
            .boolean()
            .meta({ description: 'False if a balance could not be determined independently of the entries' }),
          notes: z.array(z.string()).meta({ description: 'Human-readable notes on pending or unknown amounts' }),
        }),
      ),
      counterparties: z
        .array(z.object({ ...party, sums }))
        .meta({ description: 'Largest first. Counterparties after the first 1,000 are combined as `others`' }),
      cursor: cursor.meta({
        description: 'Pass this to `bookentries` to list exactly the entries behind these totals',
      }),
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
    summary: "Show the ledger's daily totals for a period",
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
    output: z.object({ days: z.array(z.object({ day, sums })), ...skippedRows }),
    example: {
      input: { ...QUARTER, zone: 'UTC' },
      output: { days: [{ day: '2026-02-02', sums: exampleBalances.sums }] },
    },
  }),
  bookentries: methodForPrograms({
    summary: 'List the ledger entries of a period, oldest first',
    description: 'A page has a few hundred entries. Give the same `since` and `until` with each cursor.',
    http: { method: 'GET', path: '/v1/books/entries' },
    needs: ['read'],
    input: z.strictObject({
      ...period,
      cursor: cursor.optional().meta({ description: 'The `cursor` of `books`, or the `next` of an earlier page' }),
    }),
    output: z.object({
      entries: z.array(bookEntry),
      ...skippedRows,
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
