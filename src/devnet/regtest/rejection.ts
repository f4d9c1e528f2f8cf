import { RunnelError } from '../../../protocols/errors.ts';
import type { Sat } from '../../../protocols/units.ts';

/**
 * Says which kind of rule was broken.
 *
 * - `consensus`: the transaction or block can never be valid;
 * - `mutated`: the content does not match the block's hash, and the right content may still come;
 * - `policy`: valid in a block, but not accepted into the mempool;
 * - `premature`: not valid in the next block, but perhaps later (lock times, coinbase maturity);
 * - `missing_inputs`: an input is unknown or spent;
 * - `conflict`: the mempool or chain already has it;
 * - `reconsiderable`: pays too little by itself, but a child may pay for it in a package.
 */
export type RejectionKind =
  | 'consensus'
  | 'mutated'
  | 'policy'
  | 'premature'
  | 'missing_inputs'
  | 'conflict'
  | 'reconsiderable';

/**
 * Thrown when a transaction or block breaks a rule. `reason` is bitcoind's short text for it, and `debug` says what was
 * expected and what came.
 */
export class RejectedError extends RunnelError {
  readonly kind: RejectionKind;
  readonly reason: string;
  readonly debug: string;

  constructor(kind: RejectionKind, reason: string, debug = '') {
    super('chain_rejected', debug === '' ? reason : `${reason}, ${debug}`, { kind, reason });
    this.kind = kind;
    this.reason = reason;
    this.debug = debug;
  }
}

/** Returns the `RejectedError` that `run` throws, if any. */
export function rejectionOf(run: () => void): RejectedError | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    if (error instanceof RejectedError) return error;
    throw error;
  }
}

/** Returns the ids of a transaction in the form of bitcoind's messages. */
export function idsOf({ txid, wtxid }: { readonly txid: string; readonly wtxid: string }): string {
  return `${txid} (wtxid=${wtxid})`;
}

/** Returns an amount in BTC in the form of bitcoind's messages, with at least two decimals. */
export function btcText(amountSat: Sat): string {
  const digits = amountSat.toString().padStart(9, '0');
  return `${digits.slice(0, -8)}.${digits.slice(-8)}`.replace(/0{1,6}$/, '');
}
