import { RunnelError } from '../../../protocols/errors.ts';

export type WalletErrorCode =
  | 'insufficient_funds'
  | 'fee_reserve'
  | 'fee_too_low'
  | 'not_bumpable'
  | 'unknown_transaction'
  | 'invalid_address'
  | 'invalid_amount'
  | 'invalid_feerate'
  | 'dust_output'
  | 'transaction_too_large'
  | 'nothing_to_merge'
  | 'utxo_unavailable'
  | 'needs_other_utxos'
  | 'reservation_exists'
  | 'unknown_network'
  | 'block_out_of_order';

/** Thrown when the wallet cannot carry out a request. Amounts in `details` are in satoshis, as bigints. */
export class WalletError extends RunnelError {
  declare readonly code: WalletErrorCode;

  constructor(code: WalletErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
