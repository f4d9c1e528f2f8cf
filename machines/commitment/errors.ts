import { RunnelError } from '../../protocols/errors.ts';

export type CommitmentErrorCode =
  | 'unbalanced_commitment'
  | 'outputs_exceed_funding'
  | 'invalid_commitment_number'
  | 'invalid_commitment_signature'
  | 'wrong_htlc_signature_count'
  | 'invalid_htlc_signature'
  | 'invalid_secret'
  | 'secret_out_of_order'
  | 'wrong_preimage'
  | 'unbalanced_close'
  | 'close_fee_exceeds_balance'
  | 'close_without_outputs'
  | 'invalid_closing_signature';

/**
 * Thrown when a BOLT 3 transaction cannot be built from the given parameters. Also thrown when a peer's signature,
 * per-commitment secret or preimage is invalid.
 */
export class CommitmentError extends RunnelError {
  declare readonly code: CommitmentErrorCode;

  constructor(code: CommitmentErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
