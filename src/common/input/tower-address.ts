import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { TOWER_PORT, type TowerAddress } from '../../../protocols/watchtower/tower-address.ts';
import { pastedWord } from './clean.ts';
import { InputError } from './errors.ts';

/**
 * Reads `key@host:port`. The port may be left out, and a mail program may have wrapped the line. Throws `InputError`
 * `invalid_tower_address`.
 */
export function readTowerAddress(text: string): TowerAddress {
  const [key = '', place, ...more] = pastedWord(text).replace(/\s/g, '').split('@');
  if (place === undefined || more.length > 0)
    throw invalid('expected <key>@<host>:<port>, as `runnel tower invite` or `lncli tower info` prints it');
  if (!/^[0-9a-f]{66}$/i.test(key)) throw invalid(`expected 66 hex digits before the @, got ${key.length} characters`);
  const publicKey = bytesOf(key.toLowerCase());
  if (!secp256k1.isPublicKey(publicKey))
    throw invalid('the digits before the @ are not a valid public key: check for a typo');
  const address = fromHostPort(place) ?? fromHostPort(`${place}:${TOWER_PORT}`);
  if (address === undefined || address.port === 0)
    throw invalid(
      `expected a host and a port after the @, such as 203.0.113.5:${TOWER_PORT} or [2001:db8::1]:${TOWER_PORT}`,
    );
  return { ...address, publicKey };
}

const invalid = (message: string): InputError => new InputError('invalid_tower_address', message);
