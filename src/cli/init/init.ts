/** Runs `runnel init`. It writes nothing before the last answer. */
import { randomBytes, randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'smol-toml';
import { hexOf } from '../../../protocols/hex.ts';
import { userPath } from '../../adapters/files/paths.ts';
import { isMisread } from '../../adapters/files/seed-file.ts';
import { shellWord } from '../../adapters/process/shell.ts';
import { generateMnemonic } from '../../bitcoin/keys/mnemonic.ts';
import { birthNote } from '../../bitcoin/keys/written-words.ts';
import { json, list } from '../../common/text.ts';
import { CONFIG_FILE, loadConfig, type Config } from '../../daemon/config/config.ts';
import { fileOfNode, makeNode, type NewNode } from '../../daemon/make-node.ts';
import { birthHeightOn } from '../../lightning/backup/birthday.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import type { LocalRun as Call } from '../local/local-verbs.ts';
import { isWord } from './answers.ts';
import { askLine, missingFlags, SCRIPT_EXAMPLE, type Person } from './interview.ts';
import { askSettings, laptopSettings, SETTING_FLAGS, withVariables, type Given, type Settings } from './settings.ts';

interface Options {
  readonly restore?: boolean;
  /** False with `--no-passphrase`. */
  readonly passphrase?: boolean;
  readonly passphraseFile?: string;
  readonly wordsOut?: string;
}

const HEADER = '# `runneld --help` lists all settings.\n';

export async function runInit(call: Call): Promise<void> {
  const { made, facts, next } = await initNode(call);
  const { ask, askSecret, out } = call.surroundings;
  out(
    call.json ? `${json(made)}\n` : `${ask === undefined || askSecret === undefined ? '' : '\n'}${facts}\n\n${next}\n`,
  );
}

/** Makes the node. Resolves with what was made, as data and as text, and with the steps that follow. */
export async function initNode(call: Call): Promise<{ made: object; facts: string; next: string }> {
  const { dataDir, surroundings } = call;
  const { environment, ask, askSecret, err } = surroundings;
  const options: Options = call.options;
  const person = call.json || ask === undefined || askSecret === undefined ? undefined : { ask, askSecret, err };
  const flags = settingFlags(call);
  const configFile = join(dataDir, CONFIG_FILE);
  const isConfigured = existsSync(configFile);
  const wordsFile = options.wordsOut === undefined ? undefined : userPath(options.wordsOut);
  const passphraseFile = options.passphraseFile === undefined ? undefined : userPath(options.passphraseFile);
  refuseToOverwrite(call, wordsFile, isConfigured && (passphraseFile !== undefined || Object.keys(flags).length > 0));
  const given = withVariables(flags, environment);
  if (person === undefined) requireFlags(options, given, isConfigured, environment);
  else person.err(welcome(dataDir, options.restore === true, isConfigured));

  const settings = isConfigured ? undefined : await askSettings(given, environment, person);
  const config = checkedConfig(call, settings, passphraseFile);
  const seed = options.restore === true ? undefined : await chooseSeed(config, options, wordsFile, person);
  const tables = settings && { ...settings, ...laptopSettings(config) };
  const text =
    tables && `${HEADER}${stringify({ ...(passphraseFile && { passphrase_file: passphraseFile }), ...tables })}`;
  const nodeId = uninterrupted(() => makeNode({ dataDir, network: config.network, settings: text, seed }));

  const made = {
    dataDir,
    network: config.network,
    chainBackend: config.chain.backend,
    nodeId: nodeId && hexOf(nodeId),
    encrypted: seed && seed.passphrase !== undefined,
    wordsFile,
    birthHeight: seed && birthHeightOf(config),
  };
  const facts = list({
    'node id': made.nodeId,
    network: made.network,
    'chain backend': made.chainBackend,
    settings: configFile,
    channels: tables?.channel && 'private; `runnel open --public` announces one',
    'birth height': made.birthHeight,
    seed: seed && `${join(dataDir, 'seed')}, ${made.encrypted ? 'encrypted' : 'not encrypted'}`,
    'its 24 words': wordsFile && `${wordsFile}: write them down, and delete this file`,
  });
  return { made, facts, next: nextSteps(call, config, seed) };
}

function settingFlags({ options }: Call): Given {
  const attributeOf = (flag: string): string =>
    flag.slice(2).replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  return Object.fromEntries(
    SETTING_FLAGS.map((flag) => [flag, options[attributeOf(flag)]]).filter(([, text]) => text !== undefined),
  ) as Given;
}

function refuseToOverwrite({ dataDir, options }: Call, wordsFile: string | undefined, changesSettings: boolean): void {
  const refusal = (code: string, path: string, hint: string): NotDoneError =>
    new NotDoneError(exitStatus.failed, code, `${path} exists, and is never overwritten`, hint);
  const used = fileOfNode(dataDir);
  if (used !== undefined)
    throw refusal(
      'node_exists',
      used,
      options['restore'] === true
        ? 'a folder with its seed needs no `init`: start with `runneld --restore-backup <file>`, or name an empty folder with --datadir'
        : 'this folder has a node, which `runnel doctor` checks; for another one, name an empty folder with --datadir',
    );
  if (changesSettings)
    throw refusal(
      'config_exists',
      join(dataDir, CONFIG_FILE),
      'edit that file and leave out the flags for settings, or move it away',
    );
  if (wordsFile !== undefined && existsSync(wordsFile))
    throw refusal('file_exists', wordsFile, 'name a new file with --words-out');
}

/** A script must choose what has no safe default. It hears of all missing flags at once. */
function requireFlags(
  options: Options,
  given: Given,
  isConfigured: boolean,
  environment: Call['surroundings']['environment'],
): void {
  const hasChosen =
    options.passphrase === false || options.passphraseFile !== undefined || Boolean(environment.RUNNEL_PASSPHRASE);
  const isNew = options.restore !== true;
  const missing = [
    ...(isConfigured || given['--network'] !== undefined ? [] : ['--network']),
    ...(isNew && !hasChosen && !isConfigured ? [PASSPHRASE_FLAGS] : []),
    ...(isNew && options.wordsOut === undefined ? ['--words-out <file> for the 24 words'] : []),
  ];
  if (missing.length > 0) throw missingFlags(missing);
}

const PASSPHRASE_FLAGS = '--passphrase-file or --no-passphrase (or set RUNNEL_PASSPHRASE)';

function welcome(dataDir: string, isRestore: boolean, isConfigured: boolean): string {
  return [
    `This ${isRestore ? 'prepares the restore of a' : 'makes a new'} Lightning node in ${dataDir}.\n`,
    'Press Enter to accept the default in brackets. Ctrl+C cancels without writing any file.\n',
    isRestore ? '' : 'If you have the 24 words of a node already, run `runnel init --restore` instead.\n',
    isConfigured ? `The settings in ${CONFIG_FILE} stay as they are.\n` : '',
  ].join('');
}

/** Loads the configuration as the daemon will, before anything is written. Throws `ConfigError`. */
function checkedConfig(
  { dataDir, surroundings }: Call,
  settings: Settings | undefined,
  passphraseFile: string | undefined,
): Config {
  const { chain = {}, ...general } = settings ?? {};
  const { rpc_password: password, ...others } = chain as Settings['chain'];
  const flags = {
    ...general,
    ...Object.fromEntries(Object.entries(others).map(([key, value]) => [`chain.${key}`, String(value)])),
    ...(passphraseFile !== undefined && { passphrase_file: passphraseFile }),
  };
  const environment = {
    ...surroundings.environment,
    ...(password !== undefined && { RUNNEL_CHAIN_RPC_PASSWORD: String(password) }),
  };
  const { config, warnings } = loadConfig({ dataDir, flags, environment });
  for (const warning of warnings) surroundings.err(`Warning: ${warning}.\n`);
  return config;
}

async function chooseSeed(
  config: Config,
  options: Options,
  wordsFile: string | undefined,
  person: Person | undefined,
): Promise<NewNode['seed']> {
  const passphrase = await choosePassphrase(config.passphrase, options.passphrase !== false, person);
  const mnemonic = await newWords(wordsFile === undefined ? person : undefined, birthHeightOf(config));
  return { mnemonic, passphrase, wordsFile };
}

/** `given` comes from a file or the variable, and `isWanted` is false with `--no-passphrase`. */
export async function choosePassphrase(
  given: string | undefined,
  isWanted: boolean,
  person: Person | undefined,
  example = SCRIPT_EXAMPLE,
): Promise<string | undefined> {
  if (!isWanted && given !== undefined)
    throw new UsageError(
      '--no-passphrase: RUNNEL_PASSPHRASE or passphrase_file gives one, which the daemon would use',
      example,
    );
  if (!isWanted || given !== undefined) return given;
  if (person === undefined) throw new UsageError(missingFlags([PASSPHRASE_FLAGS]).message, example);
  return askPassphrase(person);
}

/** Returns the words of a new seed, once the person has written them down. */
export async function newWords(person: Person | undefined, birthHeight: number | undefined): Promise<string> {
  const mnemonic = generateMnemonic((size) => new Uint8Array(randomBytes(size)));
  if (person !== undefined) await confirmWords(person, mnemonic, birthHeight);
  return mnemonic;
}

/** Returns undefined for the testnets, and for a signet that may be a custom one, as that of a bitcoind. */
function birthHeightOf({ network, chain }: Config): number | undefined {
  const isKnown = network === 'main' || (network === 'signet' && chain.backend === 'p2p');
  return isKnown && chain.signetChallenge === undefined ? birthHeightOn(network) : undefined;
}

/** While a signal has a listener, Node.js does not let it end the process in the middle of `write`. */
export function uninterrupted<Result>(write: () => Result): Result {
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const ignore = (): void => {};
  for (const signal of signals) process.on(signal, ignore);
  try {
    return write();
  } finally {
    for (const signal of signals) process.off(signal, ignore);
  }
}

const ZERO_FEE_ADVICE =
  `With bitcoind 29 or later, consider \`zero_fee = true\` under \`[channel]\` in ${CONFIG_FILE}.\n` +
  'New channels then never close over a feerate and are harder to pin, but need UTXOs in the wallet for a force close.';

function nextSteps({ namedDataDir }: Call, config: Config, seed: NewNode['seed']): string {
  const folder = namedDataDir === undefined ? '' : ` --datadir ${shellWord(namedDataDir)}`;
  if (seed === undefined) {
    const encrypt = config.passphrase === undefined ? ' `runnel passphrase` encrypts the seed afterwards.' : '';
    return (
      'Next, write the 24 words into a file, with their line "birth height …" if you have one.\n' +
      'Start the node with that file and your last channel backup:\n' +
      `  runneld${folder} --restore-seed words.txt --restore-backup channel.backup\n\n` +
      'A restore closes all channels, and the old node must never run again. Without a backup, leave that flag out,\n' +
      `and connect to a peer of your channels. Delete the file with the words once the node runs.${encrypt}`
    );
  }
  const asks = seed.passphrase !== undefined && config.passphrase === undefined;
  const steps = list({
    [`  runneld${folder}`]: `starts the node${asks ? ', and asks for the passphrase' : ''}; leave it running`,
    [`  runnel${folder} doctor`]: 'checks it, from another terminal, and says what to do next',
    [`  runnel${folder} newaddress`]: 'prints an address for your first deposit',
  });
  const suggestsZeroFee = config.chain.backend === 'bitcoind' && !config.channel.zeroFee;
  return `Next:\n${steps}${suggestsZeroFee ? `\n\n${ZERO_FEE_ADVICE}` : ''}`;
}

// The steps of `runnel init` at a terminal that concern the seed: its passphrase, and writing its words down.

/** Text on a terminal's alternate screen is gone afterwards, and cannot be scrolled back to. */
const ENTER_SCREEN = '\u001b[?1049h\u001b[H\u001b[2J';
const LEAVE_SCREEN = '\u001b[H\u001b[2J\u001b[?1049l';
const ROWS = 6;
const WORDS_ASKED = 3;

/** Returns undefined if the person wants none. */
async function askPassphrase({ askSecret, err }: Person): Promise<string | undefined> {
  err(
    '\nA passphrase encrypts the seed on this disk, and is needed at each start.\nWhat you type is not shown. Press Enter for none.\n',
  );
  for (;;) {
    const passphrase = await askSecret('Passphrase: ');
    if (passphrase === '') return undefined;
    if (isMisread(passphrase)) err('Try again: this terminal does not send UTF-8, so use plain letters and digits.\n');
    else if (passphrase === (await askSecret('The same again: '))) return passphrase;
    else err('Try again: the two differ.\n');
  }
}

/** Shows the words, and resolves once the person has typed some of them back. */
async function confirmWords(person: Person, mnemonic: string, birthHeight: number | undefined): Promise<void> {
  const words = mnemonic.split(' ');
  await showWords(person, words, birthHeight);
  person.err('\nNow check your copy. To see the words again, press Enter alone.\n');
  for (let third = 0; third < WORDS_ASKED; third++) {
    const index = (third * words.length) / WORDS_ASKED + randomInt(words.length / WORDS_ASKED);
    for (;;) {
      const typed = await askLine(person, `Word ${index + 1}: `);
      if (isWord(typed, words[index] ?? '')) break;
      if (typed.trim() === '') await showWords(person, words, birthHeight);
      else person.err(`That is not word ${index + 1}. Try again, or press Enter to see the words.\n`);
    }
  }
}

async function showWords(person: Person, words: readonly string[], birthHeight: number | undefined): Promise<void> {
  const cells = words.map((word, index) => `${String(index + 1).padStart(4)}. ${word.padEnd(9)}`);
  const rows = Array.from({ length: ROWS }, (_, row) =>
    cells
      .filter((_cell, index) => index % ROWS === row)
      .join('')
      .trimEnd(),
  );
  const note =
    birthHeight === undefined
      ? ''
      : `Write this below them, so that a restore reads fewer blocks:\n\n   ${birthNote(birthHeight)}\n\n`;
  person.err(
    `${ENTER_SCREEN}These 24 words are the seed of your node. Write them on paper, with their numbers.\n` +
      'They restore your funds if this machine is lost. Anyone who has them can steal your funds.\n\n' +
      `${rows.join('\n')}\n\n${note}`,
  );
  try {
    await askLine(person, 'Press Enter when you have written them down. ');
  } finally {
    person.err(LEAVE_SCREEN);
  }
}
