import {
  claimSighash,
  claimTransaction,
  claimTransactionWeight,
  claimWitness,
  pairedOutputs,
} from '../../../machines/onchain/claim-transaction.ts';
import { remainderSat } from '../../../machines/onchain/claim.ts';
import { closingClaim } from '../../../machines/stream/claims.ts';
import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { feeOf } from '../../bitcoin/sweep/fee-policy.ts';
import { dustLimit } from '../../bitcoin/wallet/coin-selection.ts';
import { formatSat } from '../../common/amounts.ts';
import { StreamError } from './errors.ts';

export interface ClosingOptions {
  /** The secret of the payee's key, 32 bytes. */
  readonly secret: Uint8Array;
  /** The output script that the money goes to. */
  readonly script: Uint8Array;
  /** In satoshi for 1,000 weight units: 250 is 1 sat/vB. */
  readonly feeratePerKw: number;
}

/** Builds and signs the transaction by which the payee takes what was paid. */
export function buildClosing(
  terms: StreamTerms,
  best: Voucher | undefined,
  { secret, script, feeratePerKw }: ClosingOptions,
): Uint8Array {
  if (best === undefined) throw worthless('nothing was paid');
  // The salt is only for nodes, which derive the payee's key from it.
  const claim = closingClaim(terms, best, new Uint8Array(16));
  const paired = pairedOutputs([claim]);
  const weight = claimTransactionWeight([claim], [...paired.map((output) => output.script), script]);
  const amountSat = remainderSat(claim) - feeOf(weight, feeratePerKw);
  if (amountSat < dustLimit(script)) {
    throw worthless(
      `${formatSat(remainderSat(claim))} were paid, and the fee is ${formatSat(feeOf(weight, feeratePerKw))}`,
    );
  }
  const transaction = claimTransaction([claim], [...paired, { script, amountSat }]);
  const signature = secp256k1.sign(claimSighash(transaction, 0, claim), secret);
  transaction.setWitness(0, claimWitness(claim, signature));
  return transaction.toBuffer();
}

const worthless = (why: string): StreamError =>
  new StreamError('closing_worthless', `the channel is not worth closing: ${why}`);
