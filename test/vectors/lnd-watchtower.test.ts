import { secp256k1 as curve } from '@noble/curves/secp256k1.js';
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { toLocalScript } from '../../machines/commitment/scripts.ts';
import { completeJustice, justiceFee, justiceToSign, type JusticePolicy } from '../../machines/tower/lnd-justice.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { breachHint, breachKey, decryptKit, encryptKit, NONCE_BYTES } from '../../protocols/watchtower/lnd-blob.ts';
import {
  BLOB_TYPES,
  CLIENT_FEATURES,
  decodeLndMessage,
  encodeLndMessage,
  LND_CODES,
  TOWER_FEATURES,
  type BlobType,
  type LndMessage,
} from '../../protocols/watchtower/lnd-messages.ts';
import vectors from './data/lnd-watchtower.json' with { type: 'json' };

type Vector = (typeof vectors.backups)[number] | (typeof vectors.refused)[number];

const revocationSecret = bytesOf(vectors.revocationSecret);
const keys = {
  revocationPubkey: secp256k1.publicKey(revocationSecret),
  localDelayedPubkey: bytesOf(vectors.localDelayedPubkey),
};
const policyOf = ({ blobType, feeratePerKw }: Vector): JusticePolicy => ({
  blobType: blobType as BlobType,
  feeratePerKw,
});
const withCode = (code: string) => expect.objectContaining({ code });

function toSign(vector: Vector) {
  const breach = Transaction.fromHex(vector.breach);
  const toLocal = {
    txid: breach.getHash(),
    outputIndex: vector.toLocalIndex,
    amountSat: breach.outs[vector.toLocalIndex]!.value,
    witnessScript: toLocalScript(keys, vector.toSelfDelay),
  };
  return justiceToSign(policyOf(vector), toLocal, bytesOf(vector.payoutScript));
}

function opened(vector: (typeof vectors.backups)[number]) {
  const breach = Transaction.fromHex(vector.breach);
  return { breach, kit: decryptKit(bytesOf(vector.blob), breach.getHash()), policy: policyOf(vector) };
}

describe("the messages of lnd's watchtower", () => {
  const chainHash = bytesOf(vectors.chainHash);
  const messages: Record<keyof typeof vectors.messages, LndMessage> = {
    clientInit: { type: 'init', features: CLIENT_FEATURES, chainHash },
    towerInit: { type: 'init', features: TOWER_FEATURES, chainHash },
    error: { type: 'error', code: LND_CODES.temporaryFailure, data: new TextEncoder().encode('later') },
    createSession: {
      type: 'create_session',
      blobType: BLOB_TYPES.anchors,
      maxUpdates: 1024,
      rewardBase: 1,
      rewardRate: 2,
      feeratePerKw: 2500,
    },
    createSessionReply: {
      type: 'create_session_reply',
      code: LND_CODES.sessionExists,
      lastApplied: 7,
      data: new Uint8Array(),
    },
    stateUpdate: {
      type: 'state_update',
      sequenceNumber: 258,
      lastApplied: 257,
      isComplete: true,
      hint: new Uint8Array(16).fill(0x55),
      blob: new Uint8Array(314).fill(0x66),
    },
    stateUpdateReply: { type: 'state_update_reply', code: LND_CODES.outOfOrder, lastApplied: 258 },
    deleteSession: { type: 'delete_session' },
    deleteSessionReply: { type: 'delete_session_reply', code: LND_CODES.sessionNotFound },
  };

  it.each(Object.keys(messages) as (keyof typeof messages)[])('%s has the bytes that lnd writes', (name) => {
    expect(hexOf(encodeLndMessage(messages[name]))).toBe(vectors.messages[name]);
    expect(decodeLndMessage(bytesOf(vectors.messages[name]))).toEqual(messages[name]);
  });
});

describe("what lnd's client sends", () => {
  const punished = vectors.backups.filter(({ justice }) => justice !== undefined);

  it.each(vectors.backups)('has the same hint, key and blob: $name', (vector) => {
    const { breach, kit } = opened(vector);
    expect(hexOf(breachHint(breach.getHash()))).toBe(vector.hint);
    expect(hexOf(breachKey(breach.getHash()))).toBe(vector.key);
    expect(kit).toMatchObject({ payoutScript: bytesOf(vector.payoutScript), toSelfDelay: vector.toSelfDelay, ...keys });
    expect(kit.toRemote !== undefined).toBe(vector.withToRemote);
    expect(hexOf(encryptKit(kit, breach.getHash(), bytesOf(vector.blob).subarray(0, NONCE_BYTES)))).toBe(vector.blob);
  });

  it.each(punished)("gives the justice transaction of lnd's tower: $name", (vector) => {
    const { breach, kit, policy } = opened(vector);
    expect(completeJustice(policy, kit, breach).toHex()).toBe(vector.justice);
    expect(justiceFee(policy, kit.payoutScript, vector.withToRemote)).toBe(BigInt(vector.feeSat!));
  });

  it.each(punished.filter(({ withToRemote }) => !withToRemote))(
    "is signed alike by Runnel's client: $name",
    (vector) => {
      const { transaction, sighash } = toSign(vector);
      expect(transaction.getId()).toBe(Transaction.fromHex(vector.justice!).getId());
      expect(hexOf(secp256k1.sign(sighash, revocationSecret))).toBe(hexOf(opened(vector).kit.toLocalSignature));
    },
  );

  it('gives the same transaction from a signature with a high s', () => {
    const { breach, kit, policy } = opened(punished[0]!);
    const s = BigInt(`0x${hexOf(kit.toLocalSignature.subarray(32))}`);
    const toLocalSignature = bytesOf(
      hexOf(kit.toLocalSignature.subarray(0, 32)) + (curve.Point.Fn.ORDER - s).toString(16),
    );
    expect(completeJustice(policy, { ...kit, toLocalSignature }, breach).toHex()).toBe(punished[0]!.justice);
  });

  it("punishes nothing without to_local, as in lnd's tower", () => {
    const { breach, kit, policy } = opened(vectors.backups.find(({ towerError }) => towerError !== undefined)!);
    expect(() => completeJustice(policy, kit, breach)).toThrow(withCode('justice_output_missing'));
  });

  it('is refused at another feerate, with a changed signature, or with another payout script', () => {
    const { breach, kit, policy } = opened(punished.find(({ withToRemote }) => withToRemote)!);
    const badSignature = withCode('justice_bad_signature');
    expect(() => completeJustice({ ...policy, feeratePerKw: policy.feeratePerKw + 2 }, kit, breach)).toThrow(
      badSignature,
    );
    for (const signature of [new Uint8Array(64), new Uint8Array(64).fill(0xff)]) {
      expect(() => completeJustice(policy, { ...kit, toLocalSignature: signature }, breach)).toThrow(badSignature);
      expect(() => completeJustice(policy, { ...kit, toRemote: { ...kit.toRemote!, signature } }, breach)).toThrow(
        badSignature,
      );
    }
    expect(() => completeJustice(policy, { ...kit, payoutScript: new Uint8Array(23) }, breach)).toThrow(
      withCode('justice_bad_payout_script'),
    );
  });
});

describe("what lnd's client refuses", () => {
  it.each(vectors.refused)('is refused here too: $name', (vector) => {
    const code = vector.clientError.startsWith('invalid addr type') ? 'justice_bad_payout_script' : 'justice_dust';
    expect(() => toSign(vector)).toThrow(withCode(code));
  });
});
