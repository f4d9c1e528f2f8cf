import { KeysError } from '../../bitcoin/keys/errors.ts';
import type { Logger } from '../../common/logging.ts';
import { isMisread, readSeedFile } from './seed-file.ts';

/** Names a data folder and its passphrase, as a `Config` does. */
interface SeedLocation {
  readonly dataDir: string;
  readonly passphrase: string | undefined;
  /** The passphrase as earlier versions read it, if that differs. */
  readonly formerPassphrase: string | undefined;
}

/**
 * Returns the mnemonic of a data folder. Throws as `readSeedFile` does. A seed that an earlier version encrypted with a
 * misread passphrase still opens, with advice in the log.
 */
export function openSeed(location: SeedLocation, logger: Logger): string {
  const { mnemonic, passphrase } = readSeed(location);
  if (passphrase !== location.passphrase || (passphrase !== undefined && isMisread(passphrase))) {
    logger.warn(
      'the seed is encrypted with a passphrase that an earlier version misread, which weakens the encryption: ' +
        'choose a new passphrase with `runnel passphrase`',
    );
  }
  return mnemonic;
}

/** Returns the mnemonic, and which of both passphrases opens it. Throws as `readSeedFile` does. */
export function readSeed({ dataDir, passphrase, formerPassphrase }: SeedLocation): {
  readonly mnemonic: string;
  readonly passphrase: string | undefined;
} {
  try {
    return { mnemonic: readSeedFile(dataDir, passphrase), passphrase };
  } catch (error) {
    const isWrong = error instanceof KeysError && error.code === 'wrong_passphrase';
    if (!isWrong || formerPassphrase === undefined) throw error;
    return { mnemonic: readSeedFile(dataDir, formerPassphrase), passphrase: formerPassphrase };
  }
}
