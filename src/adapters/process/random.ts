import { randomFillSync } from 'node:crypto';
import type { RandomBytes } from '../../common/runtime/clock.ts';

const POOL_BYTES = 4_096;

/** Draws cryptographic randomness ahead, since a call of the system's generator costs the same for 32 bytes as for 4,096. */
export function pooledRandomBytes(): RandomBytes {
  const pool = new Uint8Array(POOL_BYTES);
  let used = POOL_BYTES;
  return (size) => {
    if (size > POOL_BYTES) return randomFillSync(new Uint8Array(size));
    if (used + size > POOL_BYTES) {
      randomFillSync(pool);
      used = 0;
    }
    const bytes = pool.slice(used, used + size);
    // The bytes may become a secret key, which must not stay here.
    pool.fill(0, used, used + size);
    used += size;
    return bytes;
  };
}
