import { join } from 'node:path';
import { hexOf } from '../../../../protocols/hex.ts';
import { readBackupFile } from '../../../adapters/files/backup-file.ts';
import { userPath } from '../../../adapters/files/paths.ts';
import { readWrittenSeed } from '../../../adapters/files/seed-file.ts';
import { shellWord } from '../../../adapters/process/shell.ts';
import { UsageError } from '../../../cli/exit.ts';
import { choosePassphrase, newWords, uninterrupted } from '../../../cli/init/init.ts';
import { usualCookieFile } from '../../../cli/init/settings.ts';
import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import { formatSat } from '../../../common/amounts.ts';
import { json, list } from '../../../common/text.ts';
import { ConfigError } from '../../../daemon/config/error.ts';
import { readPassphrase } from '../../../daemon/config/passphrase.ts';
import { networkNamed } from '../../../daemon/config/written-forms.ts';
import { PAIRING_FILE } from '../../../daemon/data-files.ts';
import { signerFolder } from '../../../daemon/signer/files.ts';
import { expectNoSigner, makeSigner } from '../../../daemon/signer/make-signer.ts';
import { checkSignerSettings, SETTINGS_FILE } from '../../../daemon/signer/settings.ts';
import { birthdayOf, birthHeightOn } from '../../../lightning/backup/birthday.ts';
import { feerateCapAt, maxHtlcsOf, maxLossOf } from '../max-loss.ts';
import { maxLossText } from './max-loss-text.ts';

const COMMAND = 'runnel signer init --network signet --descriptor "wpkh(tpubDC…/0/*)" --no-passphrase';
const NEW_SIGNER = `${COMMAND} --words-out words.txt`;
const RESTORE = `${COMMAND} --restore-seed words.txt --restore-backup channel.backup`;

export async function initSigner(call: Parameters<LocalVerb['run']>[0]): Promise<void> {
  const { environment, ask, askSecret, err, out } = call.surroundings;
  const { passphrase: wantsPassphrase, ...texts } = call.options;
  const { wordsOut, restoreSeed, restoreBackup, ...flags } = texts as Readonly<Record<string, string | undefined>>;
  const person = call.json || ask === undefined || askSecret === undefined ? undefined : { ask, askSecret, err };
  if (restoreSeed === undefined && (restoreBackup ?? flags.rescanFrom) !== undefined)
    throw new UsageError('a restore needs --restore-seed, with a file that has the 24 words', RESTORE);
  if (person === undefined && (wordsOut ?? restoreSeed) === undefined)
    throw new UsageError('expected --words-out <file> for the 24 words, since there is no terminal', NEW_SIGNER);
  const [folder, wordsFile] = [signerFolder(call.namedDataDir), wordsOut && userPath(wordsOut)];
  expectNoSigner(folder, wordsFile);
  const written = restoreSeed === undefined ? undefined : readWrittenSeed(userPath(restoreSeed));
  const backup = restoreBackup === undefined ? undefined : readBackupFile(userPath(restoreBackup));
  const network = networkNamed(flags.network ?? '') ?? 'regtest';
  // A birth height that was copied wrongly must not hide funds.
  const bornAt = Math.min(written?.birthHeight ?? 0, network === 'main' ? (birthHeightOn(network) ?? 0) : 0);
  const usual = {
    rpcCookieFile: usualCookieFile(network, environment),
    rescanFrom: written && Math.max(bornAt, birthdayOf(network)),
  };
  const settings = checkSignerSettings({ ...usual, ...flags }, '.', 'from the command line');
  const notes = { problems: [], warnings: [] };
  const given = readPassphrase(settings.passphraseFile, environment.RUNNEL_PASSPHRASE, notes);
  if (notes.problems.length > 0) throw new ConfigError(notes.problems);
  const example = written === undefined ? NEW_SIGNER : RESTORE;
  const passphrase = await choosePassphrase(given.passphrase, wantsPassphrase !== false, person, example);
  const birthHeight = network === 'main' ? birthHeightOn(network) : undefined;
  const mnemonic = written?.words ?? (await newWords(wordsFile === undefined ? person : undefined, birthHeight));
  const restored = written && { backup };
  const made = uninterrupted(() => makeSigner({ folder, settings, mnemonic, passphrase, wordsFile, restored }));
  const nodeId = hexOf(made.nodeId);
  const sizes = made.channels.map((channel) => ({ numHtlcs: maxHtlcsOf(channel), feeratePerKw: feerateCapAt(0) }));
  const maxLoss = maxLossOf(settings, sizes);
  const [settingsFile, pairingFile] = [join(folder, SETTINGS_FILE), join(folder, PAIRING_FILE)];
  if (call.json) return out(`${json({ nodeId, network, settingsFile, pairingFile, wordsFile, maxLoss })}\n`);
  const facts = list({
    'node id': nodeId,
    policy: `${settingsFile}: payments may cost ${formatSat(settings.dailyLimitSat)} a day`,
    'a thief costs': maxLossText(maxLoss, sizes.length),
    seed: `${join(folder, 'seed')}, ${passphrase === undefined ? 'not encrypted' : 'encrypted'}`,
    'its 24 words': wordsFile && `${wordsFile}: write them down, and delete this file`,
  });
  const datadir = call.namedDataDir === undefined ? '' : ` --datadir ${shellWord(call.namedDataDir)}`;
  const steps = [
    `1. Read the policy, and start the signer: runnel signer run${datadir}`,
    `2. Copy ${pairingFile} into ${written ? "the node's data folder" : 'an empty data folder for the node'}, and keep it secret.`,
    `3. Start the node: runneld --network ${network} --signer-address <this machine>:${settings.listen.split(':').at(-1)}`,
  ];
  out(`${facts}\n\nNext:\n${steps.join('\n')}\n`);
}
