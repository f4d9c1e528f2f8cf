import { opcodes, script, Transaction } from 'bitcoinjs-lib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { derivePublicKey } from '../../../../machines/commitment/keys.ts';
import {
  claimTransaction,
  claimTransactionWeight,
  claimWitness,
  pairedOutputs,
} from '../../../../machines/onchain/claim-transaction.ts';
import type { Claim } from '../../../../machines/onchain/claim.ts';
import { closingClaim, refundClaim, returnClaim } from '../../../../machines/stream/claims.ts';
import { scriptHashOutput, streamScript } from '../../../../machines/stream/script.ts';
import { spendableMsat, type StreamTerms } from '../../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { SIGHASH_SINGLE_ANYONECANPAY } from '../../../../protocols/crypto/witness-signature.ts';
import { verifyScript } from '../../../../src/adapters/bitcore/verify.ts';
import { createSigner } from '../../../../src/bitcoin/keys/signer.ts';
import { STANDARD_FLAGS } from '../../../../src/bitcoin/script/flags.ts';

const signer = createSigner(new Uint8Array(64).fill(5), 'regtest');
const salt = new Uint8Array(16).fill(9);
const INDEX = 7;
const terms: StreamTerms = {
  outpoint: { txid: new Uint8Array(32).fill(3), outputIndex: 1 },
  capacitySat: 50_000n,
  expiryHeight: 2_300,
  payeeKey: derivePublicKey(signer.streams.payeePoint, salt),
  ...signer.streams.payerKeys(INDEX),
};
const payout = { script: Uint8Array.of(0, 20, ...new Uint8Array(20)), amountSat: 1_000n };

describe('the script of a stream channel', () => {
  it('matches its documented opcodes at any height', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 499_999_999 }), (expiryHeight) => {
        const { payeeKey, payerKey, refundKey } = terms;
        expect(streamScript({ ...terms, expiryHeight })).toEqual(
          script.compile([
            opcodes.OP_IF,
            payeeKey,
            opcodes.OP_CHECKSIGVERIFY,
            payerKey,
            opcodes.OP_ELSE,
            script.number.encode(expiryHeight),
            opcodes.OP_CHECKLOCKTIMEVERIFY,
            opcodes.OP_VERIFY,
            refundKey,
            opcodes.OP_ENDIF,
            opcodes.OP_CHECKSIG,
          ]),
        );
      }),
    );
  });
});

describe('the hash of a payment', () => {
  it('is that of BIP 143 for the closing transaction', async () => {
    await fc.assert(
      fc.property(fc.bigInt({ min: 0n, max: spendableMsat(terms) }), (totalMsat) => {
        const claim = closingClaim(terms, { totalMsat, signature: new Uint8Array(64) }, salt);
        const transaction = claimTransaction([claim], [...pairedOutputs([claim]), payout]);
        expect(new VoucherHashes(terms).of(totalMsat)).toEqual(
          transaction.hashForWitnessV0(0, streamScript(terms), terms.capacitySat, SIGHASH_SINGLE_ANYONECANPAY),
        );
      }),
    );
  });
});

/** Signs a claim, and runs its script as nodes do before they relay a transaction. */
function spend(
  claim: Claim,
  signature: (sighash: Uint8Array) => Uint8Array,
  change?: (transaction: Transaction) => void,
) {
  const transaction = claimTransaction([claim], [...pairedOutputs([claim]), payout]);
  change?.(transaction);
  const sighash = transaction.hashForWitnessV0(0, claim.witnessScript, claim.amountSat, Transaction.SIGHASH_ALL);
  transaction.setWitness(0, claimWitness(claim, signature(sighash)));
  return {
    transaction,
    error: verifyScript(scriptHashOutput(claim.witnessScript), STANDARD_FLAGS, {
      transaction,
      index: 0,
      amountSat: claim.amountSat,
    }),
  };
}

const voucher = (totalMsat: bigint) => ({
  totalMsat,
  signature: secp256k1.sign(new VoucherHashes(terms).of(totalMsat), signer.streams.payerSecret(INDEX)),
});
const asPayee = (sighash: Uint8Array) => signer.streams.signClosing(sighash, salt);
const asPayer = (sighash: Uint8Array) => signer.streams.signRefund(sighash, INDEX);

describe('the money of a stream channel', () => {
  it('goes to the payee with the latest payment, to the payer after the expiry, and back from the closing', () => {
    const claims = [
      { claim: closingClaim(terms, voucher(20_000_500n), salt), sign: asPayee },
      { claim: refundClaim(terms), sign: asPayer },
      { claim: returnClaim(terms.refundKey, { outpoint: terms.outpoint, amountSat: 29_999n }), sign: asPayer },
    ];
    for (const { claim, sign } of claims) {
      const { transaction, error } = spend(claim, sign);
      expect(error).toBeUndefined();
      const scripts = transaction.outs.map((output) => output.script);
      expect(claimTransactionWeight([claim], scripts) - transaction.weight()).toBeLessThanOrEqual(4);
      expect(transaction.weight()).toBeLessThanOrEqual(claimTransactionWeight([claim], scripts));
    }
    expect(claims[0]?.claim.pairedOutput?.amountSat).toBe(29_999n);
  });

  it('does not leave it otherwise', () => {
    const closing = closingClaim(terms, voucher(20_000_000n), salt);
    const refund = refundClaim(terms);
    const errors = [
      // The payee takes more than was signed.
      spend(closing, asPayee, ({ outs }) => void (outs[0]!.value -= 1n)),
      // The payer, or the program that has its key, closes alone.
      spend(closing, (hash) => secp256k1.sign(hash, signer.streams.payerSecret(INDEX))),
      // The program that has the payer's key takes the refund.
      spend(refund, (hash) => secp256k1.sign(hash, signer.streams.payerSecret(INDEX))),
      // The refund comes a block early, or with a sequence that turns the lock time off.
      spend(refund, asPayer, (transaction) => void (transaction.locktime -= 1)),
      spend(refund, asPayer, ({ ins }) => void (ins[0]!.sequence = 0xffffffff)),
    ].map(({ error }) => error);
    expect(errors).toEqual(['NULLFAIL', 'NULLFAIL', 'NULLFAIL', 'UNSATISFIED_LOCKTIME', 'UNSATISFIED_LOCKTIME']);
  });
});
