/** Builds long responses in slices, so that payments go on meanwhile. */
import { currentActivity, during } from '../../common/runtime/activity.ts';
import { inSlices, type Steps } from '../../common/runtime/slices.ts';
import type { IndexPage } from '../../lightning/payments/storage/indexes.ts';
import type { Call } from './method.ts';
import { failure } from './status.ts';

/** A client gets the further records of a list by passing the last index of its page. */
const [DEFAULT_PAGE, MAX_PAGE] = [100, 10_000];
/** So many records are read from the database at once. */
export const BATCH = 50;

/** Runs the steps until they are done, or their client has gone. */
export function whileAwaited<Result>({ schedule, hangup }: Call, steps: Steps<Result>): Promise<Result> {
  const stop = new AbortController();
  hangup.listeners.add(() => stop.abort(failure('context canceled')));
  return inSlices(steps, schedule, stop.signal);
}

export function pause({ schedule }: Call): Promise<void> {
  const activity = currentActivity();
  return new Promise((resolve) => schedule(() => during(activity, resolve)));
}

type PageRequest = { reversed: boolean } & Record<'indexOffset' | 'creationDateStart' | 'creationDateEnd', bigint>;

/** Reads a page of invoices or payments, oldest first. `read` returns each record with its index. */
export async function pageOf<Item>(
  call: Call,
  { indexOffset, reversed, creationDateStart: start, creationDateEnd: end }: PageRequest,
  max: bigint,
  read: (page: IndexPage) => (readonly [index: number | undefined, Item])[],
): Promise<{ items: Item[]; firstIndexOffset: bigint; lastIndexOffset: bigint }> {
  if (start !== 0n && end !== 0n && start >= end) throw failure(`start date(${start}) must be before end date(${end})`);
  const safe = (value: bigint): number | undefined => Math.min(Number(value), Number.MAX_SAFE_INTEGER) || undefined;
  const query = { isReversed: reversed, sinceMs: safe(start * 1_000n), untilMs: safe(end && end * 1_000n + 999n) };
  const found: ReturnType<typeof read> = [];
  for (
    let left = Math.min(Number(max) || DEFAULT_PAGE, MAX_PAGE);
    left > 0 && !call.hangup.hasHappened;
    left -= BATCH
  ) {
    const offset = found.at(-1)?.[0] ?? safe(indexOffset);
    const batch = read({ limit: Math.min(left, BATCH), [reversed ? 'before' : 'after']: offset, ...query });
    found.push(...(reversed ? batch.toReversed() : batch));
    if (batch.length < BATCH) break;
    await pause(call);
  }
  if (reversed) found.reverse();
  const [firstIndexOffset, lastIndexOffset] = [BigInt(found[0]?.[0] ?? 0), BigInt(found.at(-1)?.[0] ?? 0)];
  return { items: found.map(([, item]) => item), firstIndexOffset, lastIndexOffset };
}
