import { describe, expect, it } from 'vitest';
import {
  buildClosing,
  closingRelayFee,
  closingSighash,
  closingSignedByRemote,
} from '../../../../machines/commitment/closing-transaction.ts';
import { expectCommitmentNumber } from '../../../../machines/commitment/commitment-number.ts';
import {
  insertSecret,
  perCommitmentSecret,
  secretIndex,
  secretStoreOf,
  type SecretStore,
} from '../../../../machines/commitment/secrets.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { filled, thrownBy } from '../../../harness/fakes.ts';

describe('a legacy closing transaction of 10,000 sat', () => {
  const parametersOf = (localMsat: bigint) => ({
    fundingTxid: filled(7),
    fundingOutputIndex: 0,
    fundingSatoshis: 10_000n,
    localFundingPubkey: secp256k1.publicKey(filled(1)),
    remoteFundingPubkey: secp256k1.publicKey(filled(2)),
    localIsOpener: false,
    localMsat,
    remoteMsat: 10_000_000n - localMsat,
    localScriptpubkey: filled(2, 22),
    remoteScriptpubkey: filled(1, 22),
    dustLimitSatoshis: 354n,
  });

  it.each([
    [0n, 0n, undefined],
    [10_000_000n, 0n, undefined],
    [10_000_001n, 0n, 'unbalanced_close'],
    [9_000_000n, 1_000n, undefined],
    [9_000_000n, 1_001n, 'close_fee_exceeds_balance'],
  ])('allows balances and fees from nothing to all: %i msat, a fee of %i sat', (localMsat, feeSat, code) => {
    expect(thrownBy(() => buildClosing(parametersOf(localMsat), feeSat))?.code).toBe(code);
  });

  it('orders equal amounts by their scripts', () => {
    expect(buildClosing(parametersOf(5_000_000n), 0n).outputs.map(({ payee }) => payee)).toEqual(['remote', 'local']);
  });

  it("may lack our output only if that is below the peer's dust limit", () => {
    const parameters = parametersOf(545_000n);
    const signature = secp256k1.sign(closingSighash(buildClosing(parameters, 200n, 'local')), filled(2));
    const found = (greaterDustLimitSatoshis: bigint) =>
      closingSignedByRemote({ ...parameters, greaterDustLimitSatoshis }, 200n, signature);
    expect(found(546n).outputs).toMatchObject([{ payee: 'remote' }]);
    expect(thrownBy(() => found(545n))?.code).toBe('invalid_closing_signature');
  });

  it('is relayed for 1 sat a virtual byte, rounded up', () => {
    // With two signatures of 72 bytes and one P2WPKH output it weighs 550 units.
    expect(closingRelayFee([filled(0, 22)])).toBe(138n);
  });
});

it('has whole commitment numbers of 48 bits', () => {
  const isRefused = (number: number) => thrownBy(() => expectCommitmentNumber(number)) !== undefined;
  expect([-1, 0, 0.5, 2 ** 48 - 1, 2 ** 48].map(isRefused)).toEqual([true, false, true, false, true]);
});

it('makes the same store of secrets at once as one by one', () => {
  const secretOf = (number: number) => perCommitmentSecret(filled(1), number);
  let store: SecretStore = [];
  for (let count = 0; count < 18; count++) {
    expect(secretStoreOf(count, secretOf)).toEqual(store);
    store = insertSecret(store, secretIndex(count), secretOf(count));
  }
});
