import { randomBytes } from 'node:crypto';
import { openSeed } from '../adapters/files/open-seed.ts';
import { readWrittenSeed, seedFileState, writeSeedFile } from '../adapters/files/seed-file.ts';
import { KeysError } from '../bitcoin/keys/errors.ts';
import { generateMnemonic, seedFromMnemonic } from '../bitcoin/keys/mnemonic.ts';
import type { Signer } from '../bitcoin/keys/signer-api.ts';
import { createSigner } from '../bitcoin/keys/signer.ts';
import type { Logger } from '../common/logging.ts';
import type { Config } from './config/config.ts';
import type { RecoveryFiles } from './facade.ts';

/**
 * Loads the seed of the data folder. A first start makes a new seed, or takes it from the user's words, once
 * `beforeSeed` has resolved.
 */
export async function loadSigner(
  config: Config,
  { seedWords, backup }: RecoveryFiles,
  logger: Logger,
  beforeSeed: () => Promise<void>,
  nodeKey?: Uint8Array,
): Promise<{
  readonly signer: Signer;
  readonly origin: 'new' | 'found' | 'restored';
  readonly birthHeight?: number | undefined;
}> {
  const { dataDir, passphrase, network } = config;
  const written = seedWords === undefined ? undefined : readWrittenSeed(seedWords);
  const words = written?.words;
  const isAbsent = seedFileState(dataDir) === 'absent';
  if (isAbsent && words === undefined && backup !== undefined) {
    // A new seed could not open the backup. And once it is there, the right seed could not take its place.
    throw new KeysError(
      'seed_missing',
      `${backup} needs the seed that it was made with: pass a file with the 24 words to --restore-seed, or put the ` +
        `old file \`seed\` into ${dataDir}`,
      { dataDir },
    );
  }
  if (isAbsent) {
    await beforeSeed();
    const random = (size: number): Uint8Array => new Uint8Array(randomBytes(size));
    writeSeedFile(dataDir, words ?? generateMnemonic(random), { passphrase, randomBytes: random });
    const what = words === undefined ? 'made a new seed' : 'restored the seed from its words';
    const how = passphrase === undefined ? 'kept in plain text (`runnel passphrase` encrypts it)' : 'encrypted';
    logger.info({ dataDir }, `${what}, ${how}`);
  }
  const mnemonic = openSeed(config, logger);
  if (words !== undefined && words !== mnemonic) {
    throw new KeysError('seed_exists', `${dataDir} already has a different seed: restore into an empty data folder`, {
      dataDir,
    });
  }
  const origin = words !== undefined ? 'restored' : isAbsent ? 'new' : 'found';
  const signer = createSigner(seedFromMnemonic(mnemonic), network, nodeKey);
  return { signer, origin, birthHeight: written?.birthHeight };
}
