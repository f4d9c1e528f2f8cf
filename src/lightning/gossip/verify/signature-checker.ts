import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import type { SignatureClaim } from '../../../../protocols/gossip/gossip-message.ts';

export interface SignatureChecker {
  /** Tells whether all signatures are valid. Rejects with `CheckerStoppedError` if the checker was stopped meanwhile. */
  areValid(claims: readonly SignatureClaim[]): Promise<boolean>;
  stop(): void;
}

/**
 * Checks signatures at once, in the calling thread. This is for the simulation, which must not depend on threads, and
 * for a single message.
 */
export const inlineSignatures: SignatureChecker = {
  areValid: async (claims) => claims.every(({ signature, hash, key }) => secp256k1.verify(signature, hash, key)),
  stop: () => {},
};
