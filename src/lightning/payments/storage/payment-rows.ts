import { paymentMachine, type PaymentState } from '../../../../machines/payment/payment.machine.ts';
import type { PartOutcome, PaymentFailure, PaymentPart, PaymentPurpose } from '../../../../machines/payment/payment.ts';
import { type Route } from '../../../../machines/payment/route.ts';
import { decodeJson } from '../../../../protocols/json.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { checkedText, verifiedText, type CheckedText } from '../../../common/storage/checksum.ts';
import { InvalidValue } from '../../../common/storage/damaged-rows.ts';
import { checkColumns, isNodeId, oneOf, RowReader, stateOf } from '../../../common/storage/row-reader.ts';
import { readFindings, readInvoice, readRoute, readSearch } from './compact-texts.ts';
import type { PartSecrets, StoredPayment } from './payment-store.ts';

/** The row types of the tables `payments` and `payment_parts`. */
export interface PaymentRow {
  readonly payment_hash: Uint8Array;
  readonly payment_index: number | null;
  readonly purpose: PaymentPurpose;
  readonly state: PaymentState;
  readonly payee: NodeId;
  readonly token_id: number | null;
  readonly refunded_invoice: Uint8Array | null;
  readonly amount_msat: Msat;
  readonly is_keysend: number;
  readonly invoice: string | null;
  readonly description: string | null;
  readonly created_ms: number;
  readonly finished_ms: number | null;
  readonly deadline_ms: number;
  readonly max_attempts: number;
  readonly preimage: Uint8Array | null;
  readonly failure: string | null;
  readonly search: string;
}

export interface PartRow {
  readonly number: number;
  readonly route: string;
  readonly channel_index: number | null;
  readonly htlc_u64: bigint | null;
  readonly outcome: string | null;
  readonly shared_secrets: Uint8Array;
  readonly onion_hash: Uint8Array;
  readonly learnt: string | null;
}

const SECRET_BYTES = 32;

export const IS_PAYMENT = 'created_ms = ? AND payment_hash = ?';

/** Reads a payment with its parts. If one of these rows is damaged, the whole payment counts as damaged. */
export const paymentRows = new RowReader<PaymentRow, StoredPayment>({
  table: 'payments',
  key: ['payment_hash'],
  formats: { state: stateOf(paymentMachine), purpose: oneOf(['payment', 'probe']), payee: isNodeId },
  decode(row, database) {
    const key = [row.created_ms, row.payment_hash];
    const parts = database.all<PartRow>(`SELECT * FROM payment_parts WHERE ${IS_PAYMENT} ORDER BY number`, ...key);
    if (row.search !== '') return paymentFromRows(row, parts);
    const sql = `SELECT ${checkedText('search')} FROM payment_searches WHERE ${IS_PAYMENT}`;
    const live = database.get<CheckedText>(sql, ...key);
    if (live === undefined) throw new InvalidValue('its row in payment_searches is missing');
    return paymentFromRows({ ...row, search: verifiedText(database, ['payments', row.payment_hash], live) }, parts);
  },
});

function paymentFromRows(row: PaymentRow, partRows: readonly PartRow[]): StoredPayment {
  if (partRows.some(({ number }, place) => number !== place) || (row.state === 'succeeded' && partRows.length === 0))
    throw new InvalidValue('one of its parts is missing');
  const parts = partRows.map((part) => partFromRow(part, row.payee));
  return {
    state: row.state,
    data: {
      purpose: row.purpose,
      paymentHash: row.payment_hash,
      amountMsat: row.amount_msat,
      maxAttempts: row.max_attempts,
      deadlineMs: row.deadline_ms,
      parts,
      paymentPreimage: row.preimage ?? undefined,
      failure: row.failure === null ? undefined : checkedFailure(decodeJson(row.failure) as PaymentFailure),
    },
    paymentIndex: row.payment_index ?? undefined,
    payee: row.payee,
    tokenId: row.token_id ?? undefined,
    isKeysend: row.is_keysend === 1,
    refundOf: row.refunded_invoice ?? undefined,
    invoice: readInvoice(row.invoice, { paymentHash: row.payment_hash }),
    description: row.description ?? undefined,
    createdAtMs: row.created_ms,
    finishedAtMs: row.finished_ms ?? undefined,
    search: readSearch(row.search, row.payee, row.amount_msat),
    partSecrets: new Map(partRows.flatMap((part) => secretsFromRow(part))),
    learnt: new Map(
      parts.map(({ number, route }, place) => [number, readFindings(partRows[place]?.learnt ?? '[]', route)]),
    ),
  };
}

function partFromRow(row: PartRow, payee: NodeId): PaymentPart {
  checkColumns(row);
  const { number, channel_index: channelIndex, htlc_u64: id } = row;
  return {
    number,
    route: routeOf(row, payee),
    htlc: channelIndex === null || id === null ? undefined : { channelIndex, id },
    outcome: row.outcome === null ? undefined : readOutcome(row.outcome),
  };
}

function routeOf({ route }: PartRow, payee: NodeId): Route {
  try {
    return readRoute(route, payee);
  } catch {
    throw new InvalidValue('the route of one of its parts cannot be decoded');
  }
}

export function readOutcome(text: string): PartOutcome {
  const outcome = decodeJson(text) as PartOutcome;
  if (outcome.kind === 'failed') checkedFailure(outcome.failure);
  else if (outcome.kind !== 'succeeded' && outcome.kind !== 'arrived') throw new InvalidValue('a part has no outcome');
  return outcome;
}

function checkedFailure(failure: PaymentFailure): PaymentFailure {
  if (typeof failure.code === 'string' && typeof failure.message === 'string') return failure;
  throw new InvalidValue('a failure lacks its code or its message');
}

/**
 * Returns the part's secrets as a single map entry. Returns no entry if the part failed before we asked a channel to
 * add its HTLC.
 */
function secretsFromRow(row: PartRow): [number, PartSecrets][] {
  const { number, channel_index: channelIndex, shared_secrets: joined, onion_hash: onionHash } = row;
  if (channelIndex === null) return [];
  const count = joined.length / SECRET_BYTES;
  const secretAt = (index: number): Uint8Array => joined.slice(index * SECRET_BYTES, (index + 1) * SECRET_BYTES);
  return [[number, { channelIndex, onionHash, sharedSecrets: Array.from({ length: count }, (_, i) => secretAt(i)) }]];
}
