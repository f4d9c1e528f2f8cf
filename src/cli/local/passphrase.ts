/** `runnel passphrase` encrypts the seed of a stopped node, or changes or removes its passphrase. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { Option } from 'commander';
import { json } from '../../common/text.ts';
import type { Passphrase } from '../../daemon/config/passphrase.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import type { Surroundings } from '../main.ts';
import type { LocalCall, LocalVerb } from './local-verbs.ts';
import { requireOwner } from './require-owner.ts';

const example = 'runnel passphrase';

export const passphraseVerb: LocalVerb = {
  words: 'passphrase',
  summary: "Encrypt the node's seed, or change or remove its passphrase",
  description:
    'Stop the node first. The seed itself stays the same, and so do its words, funds and channels.\n\n' +
    'The command asks at the terminal, without showing what you type. Scripts give the present passphrase as for the ' +
    'daemon (RUNNEL_PASSPHRASE, --passphrase-file, or passphrase_file in runneld.toml), and the new one by ' +
    'RUNNEL_NEW_PASSPHRASE or --new-passphrase-file. If the seed is not encrypted yet, the passphrase that is set for ' +
    'the daemon encrypts it.',
  example,
  args: [],
  options: [
    new Option('--passphrase-file <file>', 'File whose first line is the present passphrase'),
    new Option('--new-passphrase-file <file>', 'File whose first line is the new passphrase'),
    new Option('--remove', 'Store the seed unencrypted').conflicts('newPassphraseFile'),
  ],
  async run({ options, json: asJson, dataDir, surroundings }) {
    const [{ changePassphrase, seedFileState }, { readSeed }, { lockDataFolder }] = await Promise.all([
      import('../../adapters/files/seed-file.ts'),
      import('../../adapters/files/open-seed.ts'),
      import('../../adapters/files/lock.ts'),
    ]);
    const state = seedFileState(dataDir);
    if (state === 'absent') {
      const hint =
        '`runnel init` makes one, and so does the first start of `runneld`, encrypted if RUNNEL_PASSPHRASE or --passphrase-file is set';
      throw new NotDoneError(exitStatus.failed, 'seed_missing', `there is no seed in ${dataDir}`, hint);
    }
    requireOwner(join(dataDir, 'seed'), 'passphrase');
    const lock = lockDataFolder(dataDir);
    try {
      const given = await readGiven(dataDir, options, surroundings);
      const ask = (question: string, otherwise: string): Promise<string> => {
        if (surroundings.askSecret !== undefined) return surroundings.askSecret(question);
        throw new UsageError(`expected the ${otherwise}, since there is no terminal to ask at`, example);
      };
      let from: string | undefined;
      if (state === 'encrypted') {
        const passphrase =
          given.present.passphrase ??
          (await ask('Present passphrase: ', 'present passphrase in RUNNEL_PASSPHRASE or --passphrase-file'));
        // A wrong one is refused before the user types the new one.
        from = readSeed({ ...given.present, dataDir, passphrase }).passphrase;
      }
      const set = given.next ?? (state === 'plain' ? given.present.passphrase : undefined);
      const to = options.remove === true ? undefined : (set ?? (await askTwice(ask)));
      changePassphrase(dataDir, { from, to, randomBytes: (size) => new Uint8Array(randomBytes(size)) });
      const done =
        to === undefined
          ? `The seed in ${dataDir} is not encrypted now. Start the node without a passphrase, and take ` +
            'passphrase_file out of runneld.toml if it is there.'
          : `The seed in ${dataDir} is encrypted. Start the node with this passphrase: in RUNNEL_PASSPHRASE, or in the ` +
            'file that --passphrase-file or runneld.toml names.';
      surroundings.out(`${asJson ? json({ encrypted: to !== undefined }) : done}\n`);
    } finally {
      lock.release();
    }
  },
};

/** Returns the passphrases in files and variables. The present one comes from where the daemon takes it. */
async function readGiven(
  dataDir: string,
  options: LocalCall['options'],
  { environment, err }: Pick<Surroundings, 'environment' | 'err'>,
): Promise<{ readonly present: Passphrase; readonly next: string | undefined }> {
  const [{ ConfigError, loadConfig }, { readPassphrase }] = await Promise.all([
    import('../../daemon/config/config.ts'),
    import('../../daemon/config/passphrase.ts'),
  ]);
  const { passphraseFile, newPassphraseFile } = options as Readonly<Record<string, string | undefined>>;
  const flags: Record<string, string> = passphraseFile === undefined ? {} : { passphrase_file: passphraseFile };
  const present = loadConfig({ dataDir, flags, environment }).config;
  if (newPassphraseFile === undefined) return { present, next: environment.RUNNEL_NEW_PASSPHRASE || undefined };
  const problems: string[] = [];
  const warnings: string[] = [];
  const { passphrase } = readPassphrase(newPassphraseFile, undefined, { problems, warnings });
  if (problems.length > 0) throw new ConfigError(problems);
  for (const warning of warnings) err(`${warning}\n`);
  return { present, next: passphrase };
}

async function askTwice(ask: (question: string, otherwise: string) => Promise<string>): Promise<string> {
  const passphrase = await ask('New passphrase: ', 'new passphrase in RUNNEL_NEW_PASSPHRASE or --new-passphrase-file');
  if (passphrase === '' || passphrase === (await ask('The same again: ', 'new passphrase'))) return passphrase;
  throw new NotDoneError(exitStatus.failed, 'passphrases_differ', 'the two passphrases differ: nothing was changed');
}
