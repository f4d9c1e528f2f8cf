/**
 * Both sides build and sign the funding of a dual-funded channel as they do a splice. An *attempt* is either kind of
 * transaction, from its first signature until the channel has settled on one. The region `funding` follows both.
 */
import { equals } from 'uint8arrays/equals';
import type { Sat, Txid } from '../../../protocols/units.ts';
import type { ChannelData } from '../data.ts';
import type { Splice } from './splice-data.ts';

type Attempts = Pick<ChannelData, 'splices' | 'openingAttempts'>;

/** Tells whether the channel is dual-funded, and has not settled on one funding transaction yet. */
export const isOpeningTogether = ({ openingAttempts }: Attempts): boolean => openingAttempts !== undefined;

export const attemptsOf = ({ openingAttempts, splices = [] }: Attempts): readonly Splice[] =>
  openingAttempts ?? splices;

export const attemptName = (data: Attempts): string => (isOpeningTogether(data) ? 'funding' : 'splice');

export const attemptWithTxid = (data: Attempts, txid: Txid): Splice | undefined =>
  attemptsOf(data).find(({ funding }) => equals(funding.txid, txid));

/** Returns the change of a row that has these attempts. */
export function withAttempts(data: Attempts, attempts: readonly Splice[]): Attempts {
  if (isOpeningTogether(data)) return { openingAttempts: attempts };
  return { splices: attempts.length === 0 ? undefined : attempts };
}

/** Returns the change of a row in which one attempt has these fields. */
export const withAttempt = (data: Attempts, attempt: Splice, fields: Partial<Splice>): Attempts =>
  withAttempts(
    data,
    attemptsOf(data).map((each) => (each === attempt ? { ...each, ...fields } : each)),
  );

/** Tells whether this node has sent its tx_signatures, so that a block may take the attempt. */
export const hasSigned = ({ remoteSignatures, signsFirst, localSignatures }: Splice): boolean =>
  remoteSignatures !== undefined || (signsFirst && localSignatures !== undefined);

/** Returns the capacity to which the contributions of an attempt are added. */
export const capacityBefore = (data: ChannelData): Sat => (isOpeningTogether(data) ? 0n : data.fundingSatoshis);

/**
 * Tells whether it is too late to replace the funding of a dual-funded channel (BOLT 2, "Fee bumping: tx_init_rbf and
 * tx_ack_rbf").
 */
export const isOpeningDecided = (data: ChannelData): boolean =>
  isOpeningTogether(data) && (data.confirmation !== undefined || data.localReady || data.remoteNextPoint !== undefined);
