import { fromString } from 'uint8arrays/from-string';
import { secp256k1 } from '../crypto/secp256k1.ts';
import { OfferError } from './errors.ts';
import { REQUEST_FIELDS } from './fields.ts';
import { taggedHash } from './merkle.ts';

/** The holder of a secret key signs a hash of 32 bytes by BIP 340, as `secp256k1.signSchnorr` does. */
export type Sign = (hash: Uint8Array) => Uint8Array;

/** Each form has its own tag, so that a signature of one is none of another (BOLT 12, "Signature Calculation"). */
const TAGS = {
  'invoice request': 'lightninginvoice_requestsignature',
  invoice: 'lightninginvoicesignature',
  'payer proof': 'lightningpayer_proofproof_signature',
};

/** Returns the hash that is signed for a form with this merkle root. */
export const signatureHash = (form: keyof typeof TAGS, root: Uint8Array): Uint8Array =>
  taggedHash(fromString(TAGS[form]))(root);

export function requireSignature(
  form: keyof typeof TAGS,
  root: Uint8Array,
  signature: Uint8Array,
  publicKey: Uint8Array,
): void {
  if (secp256k1.verifySchnorr(signature, signatureHash(form, root), publicKey)) return;
  const message = `The signature of the ${form} is wrong: something in it was changed, or another key has signed it.`;
  throw new OfferError('bolt12_bad_signature', message, REQUEST_FIELDS.signature);
}
