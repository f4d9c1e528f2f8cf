import { secp256k1, type Secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import type { Logger } from '../common/logging.ts';

/**
 * Logs which implementation signs and verifies. Everything in a node waits for signatures, and a platform without a
 * prebuilt library is slower.
 */
export function logCrypto(logger: Logger, { implementation }: Pick<Secp256k1, 'implementation'> = secp256k1): void {
  const noLibrary = `there is no prebuilt libsecp256k1 for ${process.platform} on ${process.arch}`;
  if (implementation === 'libsecp256k1') logger.info('signatures by libsecp256k1');
  else if (implementation === 'libsecp256k1-wasm')
    logger.warn(`signatures by libsecp256k1 as WebAssembly, which takes about 5 times the CPU: ${noLibrary}`);
  else
    logger.warn(
      `signatures by JavaScript, which takes some 15 to 60 times the CPU: ${noLibrary}, and WebAssembly does not run`,
    );
}
