/** The test vectors of BOLT 3 for `zero_fee_commitments`. */
import { describe, expect, it } from 'vitest';
import { readCommitmentNumber } from '../../machines/commitment/commitment-number.ts';
import { buildCommitment, type BuiltCommitment } from '../../machines/commitment/commitment-transaction.ts';
import { deriveCommitmentKeys, derivePrivateKey } from '../../machines/commitment/keys.ts';
import { commitmentSighash, completeCommitment, htlcSighash } from '../../machines/commitment/signatures.ts';
import type { CommitmentHtlc } from '../../machines/commitment/spec.ts';
import { noble } from '../../protocols/crypto/noble.ts';
import { libsecp256k1, secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { completeHtlcTransaction } from '../harness/channel/htlc-transaction.ts';
import { boltVectors, NO_VECTORS } from '../harness/public-vectors.ts';

interface VectorHtlc {
  readonly id: number;
  readonly amount_msat: number;
  readonly payment_hash: string;
  readonly cltv_expiry: number;
}

interface Case {
  readonly name: string;
  readonly dust_limit_satoshis: number;
  readonly to_local_msat: number;
  readonly to_remote_msat: number;
  readonly incoming_htlcs?: readonly VectorHtlc[];
  readonly outgoing_htlcs?: readonly VectorHtlc[];
  readonly signed_commit_tx: string;
  readonly signed_htlc_success_txs?: readonly string[];
  readonly signed_htlc_timeout_txs?: readonly string[];
}

const common = boltVectors('bolt03-zero-fee-commitments.json');
const cases: readonly Case[] = common?.tests ?? [];

const field = (name: string): Uint8Array => bytesOf(common[name]);
const pointOf = (secretName: string): Uint8Array => secp256k1.publicKey(field(secretName));

const htlcsOf = (direction: CommitmentHtlc['direction'], htlcs: readonly VectorHtlc[] = []): CommitmentHtlc[] =>
  htlcs.map((htlc) => ({
    direction,
    id: BigInt(htlc.id),
    amountMsat: BigInt(htlc.amount_msat),
    paymentHash: bytesOf(htlc.payment_hash),
    cltvExpiry: htlc.cltv_expiry,
  }));

function build(vector: Case): BuiltCommitment {
  const parameters = {
    format: 'zero_fee',
    fundingTxid: field('funding_txid').reverse(),
    fundingOutputIndex: common.funding_index,
    fundingSatoshis: BigInt(common.funding_amount_satoshis),
    localFundingPubkey: pointOf('local_funding_priv'),
    remoteFundingPubkey: pointOf('remote_funding_priv'),
    localIsOpener: true,
    dustLimitSatoshis: BigInt(vector.dust_limit_satoshis),
    toSelfDelay: common.to_self_delay,
    openerPaymentBasepoint: pointOf('local_payment_basepoint_secret'),
    accepterPaymentBasepoint: pointOf('remote_payment_basepoint_secret'),
  } as const;
  const keys = deriveCommitmentKeys(
    'zero_fee',
    field('per_commitment_point'),
    {
      delayedPaymentBasepoint: pointOf('local_delayed_payment_basepoint_secret'),
      htlcBasepoint: pointOf('local_htlc_basepoint_secret'),
    },
    {
      revocationBasepoint: field('revocation_basepoint'),
      paymentBasepoint: pointOf('remote_payment_basepoint_secret'),
      htlcBasepoint: pointOf('remote_htlc_basepoint_secret'),
    },
  );
  return buildCommitment(parameters, common.commitment_number, keys, {
    feeratePerKw: 0,
    toLocalMsat: BigInt(vector.to_local_msat),
    toRemoteMsat: BigInt(vector.to_remote_msat),
    htlcs: [...htlcsOf('received', vector.incoming_htlcs), ...htlcsOf('offered', vector.outgoing_htlcs)],
  });
}

it('has all vectors of zero-fee commitments', ({ skip }) => {
  skip(common === undefined, NO_VECTORS);
  expect(cases).toHaveLength(11);
});

describe.each(cases)('$name', (vector) => {
  it.each([libsecp256k1!, noble])('is signed and completed to the byte by $implementation', (curve) => {
    const built = build(vector);
    const sighash = commitmentSighash(built);
    const sign = (secretName: string) => curve.sign(sighash, field(secretName));
    const complete = completeCommitment(built, sign('local_funding_priv'), sign('remote_funding_priv'));
    expect(complete.toHex()).toBe(vector.signed_commit_tx);
    expect(readCommitmentNumber(built.parameters, complete)).toBe(common.commitment_number);

    const signed = { received: [] as string[], offered: [] as string[] };
    for (const [index, { htlc }] of built.htlcs.entries()) {
      const [local, remote] = (['local', 'remote'] as const).map((side) => {
        const secret = derivePrivateKey(field(`${side}_htlc_basepoint_secret`), field('per_commitment_point'));
        return curve.sign(htlcSighash(built, index, side), secret);
      });
      const preimage =
        htlc.direction === 'received' ? bytesOf(common.payment_hash_to_preimage[hexOf(htlc.paymentHash)]) : undefined;
      signed[htlc.direction].push(completeHtlcTransaction(built, index, local!, remote!, preimage).toHex());
    }
    expect(signed).toEqual({
      received: vector.signed_htlc_success_txs ?? [],
      offered: vector.signed_htlc_timeout_txs ?? [],
    });
  });
});
