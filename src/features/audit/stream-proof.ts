/** Checks the proof of what a stream channel has paid. */
import { z } from 'zod';
import { scriptHashOutput, streamScript } from '../../../machines/stream/script.ts';
import { MIN_RETURN_SAT, spendableMsat, type StreamTerms } from '../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf, txidOf } from '../../../protocols/hex.ts';
import { parseJson } from '../../../protocols/json.ts';
import type { Msat, Sat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { PROOF_FORMAT } from '../../lightning/streams/proof.ts';
import { AuditError } from './errors.ts';

/** A proof has some 700 bytes. */
export const MAX_PROOF_BYTES = 16_384;

const hex = (bytes: number) =>
  z
    .string()
    .regex(new RegExp(`^[\\da-f]{${2 * bytes}}$`, 'i'), { error: `expected ${2 * bytes} hex digits` })
    .toLowerCase();
const amount = z.string().regex(/^\d{1,19}$/, { error: 'expected a whole number' });
const publicKey = hex(33).refine((key) => secp256k1.isPublicKey(bytesOf(key)), { error: 'expected a public key' });

const schema = z.object({
  format: z.literal(PROOF_FORMAT),
  version: z.literal(1, { error: 'a later version of Runnel wrote this file' }),
  network: z.string().max(20),
  channel: z.string().regex(/^[\da-f]{64}:\d{1,5}$/i, { error: 'expected <txid>:<output>' }),
  capacitySat: amount,
  expiryHeight: z.int().min(1).max(499_999_999),
  payeeKey: publicKey,
  payerKey: publicKey,
  refundKey: publicKey,
  totalMsat: amount,
  signature: hex(64),
});

/** What a proof says once it was checked. */
export interface StreamProof {
  readonly network: string;
  readonly channel: string;
  readonly capacitySat: Sat;
  readonly expiryHeight: number;
  readonly payeeKey: string;
  readonly payerKey: string;
  readonly paidMsat: Msat;
  /** The script of the output that holds the money. Anyone can compare it with the chain. */
  readonly fundingScript: string;
}

/**
 * Checks a proof. Returns undefined if the text is something else. Throws `AuditError` `audit_malformed` if a part of it
 * is missing or wrong, and `audit_signature` if the payer has not signed this total.
 */
export function verifyStreamProof(text: string): StreamProof | undefined {
  const json = parseJson(text);
  if (Object(json).format !== PROOF_FORMAT) return undefined;
  const { data: proof, error } = schema.safeParse(json);
  if (proof === undefined) {
    const [issue] = error.issues;
    throw new AuditError('audit_malformed', `the proof is damaged: ${issue?.path.join('.')}: ${issue?.message}`);
  }
  const { network, channel, expiryHeight, payeeKey, payerKey } = proof;
  const [txid = '', outputIndex] = channel.toLowerCase().split(':');
  const capacitySat = BigInt(proof.capacitySat);
  const paidMsat = BigInt(proof.totalMsat);
  const terms: StreamTerms = {
    outpoint: { txid: txidOf(txid), outputIndex: Number(outputIndex) },
    capacitySat,
    expiryHeight,
    payeeKey: bytesOf(payeeKey),
    payerKey: bytesOf(payerKey),
    refundKey: bytesOf(proof.refundKey),
  };
  const isPossible = capacitySat >= MIN_RETURN_SAT && paidMsat <= spendableMsat(terms);
  if (
    !isPossible ||
    !secp256k1.verify(bytesOf(proof.signature), new VoucherHashes(terms).of(paidMsat), terms.payerKey)
  ) {
    throw new AuditError(
      'audit_signature',
      `the payer has not signed ${formatMsat(BigInt(paidMsat))} for this channel`,
    );
  }
  const fundingScript = hexOf(scriptHashOutput(streamScript(terms)));
  return { network, channel, capacitySat, expiryHeight, payeeKey, payerKey, paidMsat, fundingScript };
}
