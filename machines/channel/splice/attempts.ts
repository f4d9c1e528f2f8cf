/**
 * An *attempt* is either a splice transaction or the funding transaction of a dual-funded channel. Both kinds are built
 * and signed in the same way, so the statechart's `funding` region handles both.
 *
 * A transaction becomes an attempt when the first commitment for it is signed. It remains an attempt until one of the
 * channel's attempts is locked in.
 */
import { equals } from 'uint8arrays/equals';
import type { Sat, Txid } from '../../../protocols/units.ts';
import type { ChannelData } from '../data.ts';
import type { Splice } from './splice-data.ts';

type Attempts = Pick<ChannelData, 'splices' | 'openingAttempts'>;

/** Returns whether the channel is dual-funded and its funding transaction is not locked in yet. */
export const isDualFundingPending = ({ openingAttempts }: Attempts): boolean => openingAttempts !== undefined;

export const attemptsOf = ({ openingAttempts, splices = [] }: Attempts): readonly Splice[] =>
  openingAttempts ?? splices;

export const attemptName = (data: Attempts): 'funding' | 'splice' =>
  isDualFundingPending(data) ? 'funding' : 'splice';

export const attemptWithTxid = (data: Attempts, txid: Txid): Splice | undefined =>
  attemptsOf(data).find(({ funding }) => equals(funding.txid, txid));

/** Returns an update to the channel data that sets the pending splice or dual-funding transactions to `attempts`. */
export function withAttempts(data: Attempts, attempts: readonly Splice[]): Attempts {
  if (isDualFundingPending(data)) return { openingAttempts: attempts };
  return { splices: attempts.length === 0 ? undefined : attempts };
}

/**
 * Merges `fields` into the pending splice or dual-funding transaction `attempt`. Returns the resulting update to the
 * channel data.
 */
export const withAttempt = (data: Attempts, attempt: Splice, fields: Partial<Splice>): Attempts =>
  withAttempts(
    data,
    attemptsOf(data).map((each) => (each === attempt ? { ...each, ...fields } : each)),
  );

/**
 * Returns whether we have sent tx_signatures for this splice or dual-funding transaction. If so, the transaction could
 * confirm.
 */
export const hasSigned = ({ remoteSignatures, signsFirst, localSignatures }: Splice): boolean =>
  remoteSignatures !== undefined || (signsFirst && localSignatures !== undefined);

/**
 * Returns the base capacity to which both sides' contributions are added. This is the current capacity for a splice,
 * and 0 for a dual-funded open.
 */
export const capacityBefore = (data: ChannelData): Sat => (isDualFundingPending(data) ? 0n : data.fundingSatoshis);

/**
 * Returns whether it is too late for an RBF attempt on a dual-funded channel (BOLT 2, "Fee bumping: tx_init_rbf and
 * tx_ack_rbf").
 */
export const isOpeningDecided = (data: ChannelData): boolean =>
  isDualFundingPending(data) &&
  (data.confirmation !== undefined || data.localReady || data.remoteNextPoint !== undefined);
