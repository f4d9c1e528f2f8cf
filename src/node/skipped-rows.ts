/** Makes every list and total of the API follow the rule for damaged rows (`src/common/storage/damaged-rows.ts`). */
import { z } from 'zod';
import { safeEncode } from '../api/compiled.ts';
import { MAX_SKIPPED_ROWS } from '../api/contract/lists.ts';
import { longListsOf, sliced } from '../api/long-lists.ts';
import type { Methods } from '../api/method.ts';
import { fitsSchema } from '../api/output-json.ts';
import { notingSkipped, reportDamage } from '../common/storage/damaged-rows.ts';
import type { Database } from '../common/storage/database.ts';

type Call = (...parameters: readonly unknown[]) => Promise<Record<string, unknown>>;

const LEDGER = /^(?:payments|invoices|circuits|channels|journal|streams|entries|wallet_|archived_|noted_shares)/;
/**
 * These methods take long, and other work meets damaged rows meanwhile. Each pattern matches the tables that its method
 * reads, and the lists of its response. `feed` names its own skipped rows.
 */
const TABLES: Readonly<Record<string, RegExp>> = {
  books: LEDGER,
  bookdays: LEDGER,
  bookentries: LEDGER,
  inbox: /^(?:inbox|messages)/,
  graph: /^(?:gossip_|peer_aliases|nodes|channels)/,
  utxos: /^(?:wallet_|utxos)/,
  feed: /^$/,
};
/** The first of these fields that an entry has identifies the entry. */
const ID_FIELDS = [
  'offerId',
  'payoutId',
  'linkId',
  'paymentHash',
  'txid',
  'id',
  'number',
  'channel',
  'reference',
  'nodeId',
];

/**
 * Wraps each method whose output has the field `skippedRows`, and fills that field with the damaged rows that were
 * skipped while the method ran.
 */
export function withSkippedRows<Api extends object>(api: Api, contract: Methods, database: Database): Api {
  const wrapped = Object.entries(api as Record<string, Call>).map(([name, call]): [string, Call] => {
    const schema = contract[name]?.output;
    if (!(schema instanceof z.ZodObject) || !('skippedRows' in schema.shape)) return [name, call];
    return [
      name,
      async (...parameters) => {
        const read = async (): ReturnType<Call> => {
          const output = await call(...parameters);
          const isLongAndValid = longListsOf(output).length > 0 && (await sliced(fitsSchema(schema, output)));
          return isLongAndValid ? output : withoutInvalidEntries(schema, output, database);
        };
        const [output, skipped] = await notingSkipped(database, read, TABLES[name]);
        return skipped.length === 0 ? output : { ...output, skippedRows: skipped.slice(0, MAX_SKIPPED_ROWS) };
      },
    ];
  });
  return Object.fromEntries(wrapped) as Api;
}

/**
 * Some damage survives decoding, such as a misspelled field name in JSON. The entry then does not fit the response's
 * schema, and would fail the whole response.
 */
function withoutInvalidEntries(schema: z.ZodType, output: Record<string, unknown>, database: Database): typeof output {
  const paths = safeEncode(schema, output).error?.issues.map(({ path }) => path) ?? [];
  if (paths.length === 0) return output;
  const fields = Object.entries(output).map(([list, entries]) => {
    if (!Array.isArray(entries)) return [list, entries];
    const sound = entries.filter((entry: Record<string, unknown>, place) => {
      const path = paths.find(([field, index]) => field === list && index === place);
      if (path === undefined) return true;
      const id = ID_FIELDS.map((field) => entry[field]).find((value) => value !== undefined) ?? place;
      reportDamage(database, [list, String(id)], `its field ${path.slice(2).join('.')} has an invalid value`);
      return false;
    });
    return [list, sound];
  });
  return Object.fromEntries(fields) as typeof output;
}
