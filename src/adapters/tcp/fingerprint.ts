import { nodeCrypto } from '../process/on-demand.ts';

/**
 * Returns the SHA-256 of a public key in hex, by which clients know a node. The key is in DER, as a certificate has it
 * (SubjectPublicKeyInfo). The node keeps its key when it renews its certificate, so the fingerprint stays the same.
 */
export const fingerprintOfKey = (publicKey: Uint8Array): string =>
  nodeCrypto().createHash('sha256').update(publicKey).digest('hex');

/** Returns the fingerprint of the key in a certificate, which is PEM or DER. Throws if it is no certificate. */
export const fingerprintOf = (certificate: string | Uint8Array): string =>
  fingerprintOfKey(new (nodeCrypto().X509Certificate)(certificate).publicKey.export({ type: 'spki', format: 'der' }));
