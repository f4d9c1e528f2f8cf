import { createPrivateKey, createPublicKey, createHash } from 'node:crypto';
import { onionHostOf } from '../../../protocols/gossip/onion-address.ts';

/** In PKCS #8, these bytes precede an Ed25519 secret key (RFC 8410, section 7). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

/** The key of an onion service. */
export interface OnionKey {
  /** The service's name, which ends in `.onion`. */
  readonly host: string;
  /** The secret key as `ADD_ONION` takes it. */
  readonly blob: string;
}

/** Returns the key of the service whose Ed25519 secret key is these 32 bytes. */
export function onionKeyOf(secret: Uint8Array): OnionKey {
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, secret]), format: 'der', type: 'pkcs8' });
  const publicKey = createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-32);
  // Tor takes the key in its expanded form: the pruned scalar, and the prefix for signing (RFC 8032, section 5.1.5).
  const expanded = createHash('sha512').update(secret).digest();
  expanded.writeUInt8(expanded.readUInt8(0) & 0xf8, 0);
  expanded.writeUInt8((expanded.readUInt8(31) & 0x7f) | 0x40, 31);
  return { host: onionHostOf(publicKey), blob: `ED25519-V3:${expanded.toString('base64')}` };
}
