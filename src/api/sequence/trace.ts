/** Names the parts of a trace: what one node's journal of one channel tells of one payment hash. */
import type { Output } from '../contract.ts';

export type Trace = Output<'sequence'>['traces'][number];
export type TracedHtlc = Trace['htlcs'][number];
export type Outcome = TracedHtlc['outcome'];
export type Step = Trace['steps'][number];
export type TracedCommitment = Step['commitments'][number];

const MESSAGES: ReadonlySet<Step['kind']> = new Set([
  'update_add_htlc',
  'update_fulfill_htlc',
  'update_fail_htlc',
  'update_fail_malformed_htlc',
  'commitment_signed',
  'revoke_and_ack',
]);

export const isMessage = ({ kind }: Pick<Step, 'kind'>): boolean => MESSAGES.has(kind);
