/** The names of Tor's onion services of version 3 (BOLT 7, "The `node_announcement` Message", address type 4). */
import { sha3_256 } from '@noble/hashes/sha3.js';
import { concatBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import { base32nopad } from '@scure/base';

const VERSION = Uint8Array.of(3);
const PUBLIC_KEY_BYTES = 32;

/** Whether a host name belongs to Tor, be it well formed or not. RFC 7686 forbids asking the DNS for such a name. */
export const isOnionHost = (host: string): boolean => /(?:^|\.)onion\.?$/i.test(host);

/** Returns the host name of the service with this Ed25519 public key. */
export function onionHostOf(publicKey: Uint8Array): string {
  const checksum = sha3_256(concatBytes(utf8ToBytes('.onion checksum'), publicKey, VERSION)).subarray(0, 2);
  return `${base32nopad.encode(concatBytes(publicKey, checksum, VERSION)).toLowerCase()}.onion`;
}

/** Whether the name of a service has the right length, version and checksum. Tor ignores the labels in front of it. */
export function isValidOnionHost(host: string): boolean {
  const name = /(?:^|\.)([a-z2-7]{56})\.onion\.?$/.exec(host.toLowerCase())?.[1];
  if (name === undefined) return false;
  return onionHostOf(base32nopad.decode(name.toUpperCase()).subarray(0, PUBLIC_KEY_BYTES)) === `${name}.onion`;
}
