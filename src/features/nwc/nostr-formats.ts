/** Reads the keys and relay messages of NIP-01, for wallet connect and for zaps. */
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { harmless } from '../../../protocols/harmless-text.ts';
import { hexOf } from '../../../protocols/hex.ts';

export const nostrKeyOf = (secret: Uint8Array): string => hexOf(secp256k1.publicKey(secret).subarray(1));

export const quoted = (text: unknown): string => (typeof text === 'string' ? harmless(text.trim().slice(0, 200)) : '');

/** Reads an `OK` message. Some relays call it a refusal if they have the event already. */
export const hasEvent = (isAccepted: boolean, reason: string): boolean =>
  isAccepted || /^(duplicate|replaced):/.test(reason);

export function listIn(text: string): unknown[] {
  try {
    const json: unknown = JSON.parse(text);
    return Array.isArray(json) ? json : [];
  } catch {
    return [];
  }
}
