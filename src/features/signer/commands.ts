/** The commands for a validating signer. They run on the signer's machine. */
import { Argument, Option } from 'commander';
import { commands } from '../../cli/command.ts';
import { UsageError } from '../../cli/exit.ts';
import type { LocalVerb } from '../../cli/local/local-verbs.ts';
import { LOG_KINDS } from './log.ts';

const FOLDER = "The signer's data folder is ~/.runnel-signer, unless you pass --datadir.";

const init: LocalVerb = {
  words: 'signer init',
  summary: 'Make a validating signer: its seed, its policy, and a pairing file for its node',
  description:
    `${FOLDER} The command shows the 24 words of a new seed, and writes signer.toml with the policy. Without a ` +
    'terminal it needs --words-out, and one of --passphrase-file, --no-passphrase and RUNNEL_PASSPHRASE.',
  example: 'runnel signer init --network signet --descriptor "wpkh(tpubDC…/0/*)" --listen 0.0.0.0',
  args: [],
  options: [
    new Option('--network <name>', 'Bitcoin network: signet, main, regtest, testnet4 or test').makeOptionMandatory(),
    new Option(
      '--descriptor <text>',
      'Watch-only descriptor of your own wallet, to which all closes pay',
    ).makeOptionMandatory(),
    new Option('--listen <address>', 'Where the node reaches the signer, as host:port (default: 127.0.0.1:9739)'),
    new Option('--daily-limit-sat <amount>', 'The most that payments may cost in 24 hours (default: 100000)'),
    new Option('--rpc-url <url>', "Address of the signer's own bitcoind (default: 127.0.0.1 with the usual port)"),
    new Option('--rpc-cookie-file <file>', 'Cookie file of that bitcoind (default: its usual place)'),
    new Option(
      '--passphrase-file <file>',
      'File whose first line is the passphrase; the signer reads it at each start',
    ),
    new Option('--no-passphrase', 'Store the seed unencrypted').conflicts('passphraseFile'),
    new Option('--words-out <file>', 'Write the 24 words into this new file, and do not show them'),
    new Option('--restore-seed <file>', 'File with the 24 words of a signer that is lost').conflicts('wordsOut'),
    new Option('--restore-backup <file>', "The node's last channel.backup; the restore closes those channels"),
    new Option('--rescan-from <height>', 'Block from which a restore searches for funds (default: the birth height)'),
  ],
  run: async (call) => (await import('./commands/init.ts')).initSigner(call),
};

/** `runnel.ts` starts that program itself, before it loads the command line. */
const run: LocalVerb = {
  words: 'signer run',
  summary: 'Run the validating signer, and leave it running',
  description: `${FOLDER} The signer takes all settings from signer.toml there, and follows the chain even without its node.`,
  example: 'runnel signer run',
  args: [],
  options: [],
  run: () => Promise.reject(new UsageError('expected no other option than --datadir', run.example)),
};

const status: LocalVerb = {
  words: 'signer status',
  summary: "Show the signer's own view: its limits, wallet, channels and alarms, and what a thief can cost",
  description: `${FOLDER} Nothing in the answer comes from the node, so take deposit addresses from here.`,
  example: 'runnel signer status',
  args: [],
  options: [],
  run: async (call) => (await import('./commands/status.ts')).showStatus(call),
};

const close: LocalVerb = {
  words: 'signer close',
  summary: 'Force close channels from the signer, without the node',
  description: `${FOLDER} Use this if the node is lost. The funds go to the signer's descriptor. Against a thief, use \`runnel signer lockout\`.`,
  example: 'runnel signer close all',
  args: [new Argument('<channel>', 'Channel id, its first digits, or short channel id; or the word all')],
  options: [],
  run: async (call) => (await import('./commands/closing.ts')).forceClose(call),
};

const lockout: LocalVerb = {
  words: 'signer lockout',
  summary: 'Lock the node out for good, close all channels, and move all funds to your descriptor',
  description: `${FOLDER} Use this if you suspect a thief on the node. It cannot be undone, so it asks first if it has a terminal. A signer that is down begins at its next start.`,
  example: 'runnel signer lockout',
  args: [],
  options: [],
  run: async (call) => (await import('./commands/closing.ts')).lockOut(call),
};

const approve: LocalVerb = {
  words: 'signer approve',
  summary: 'Allow one payment or withdrawal above the spending limit',
  description:
    `${FOLDER} The node can use the approval once, within 24 hours. Take the invoice or address from the payee, and ` +
    'not from the node. An amount of 0 withdraws the approval.',
  example: 'runnel signer approve tb1q… 500000',
  args: [
    new Argument('<payee>', 'Invoice to pay, or Bitcoin address to withdraw to'),
    new Argument('[amount]', 'Amount of a withdrawal in sat, or 0'),
  ],
  options: [
    new Option(
      '--max-fee <amount>',
      'Routing fees in sat to allow on top (default: 1 % of the amount, at least 5 sat)',
    ),
  ],
  run: async (call) => (await import('./commands/approve.ts')).approve(call),
};

const log: LocalVerb = {
  words: 'signer log',
  summary: 'List what the signer has signed and refused',
  description: `${FOLDER} The signer keeps the latest 100,000 entries of each kind. The node cannot change them.`,
  example: 'runnel signer log --kind refusal',
  args: [],
  options: [
    new Option('--kind <kind>', 'List only one kind of entry').choices(LOG_KINDS),
    new Option('--limit <count>', 'Number of entries, or the word all (default: the latest 30)'),
  ],
  run: async (call) => (await import('./commands/log.ts')).showLog(call),
};

export const signer = commands({
  topic: { word: 'signers', title: 'Validating signer' },
  groups: { signer: "Keep the node's keys in a validating signer" },
  entries: {
    'signer init': init,
    'signer run': run,
    'signer status': status,
    'signer log': log,
    'signer approve': approve,
    'signer close': close,
    'signer lockout': lockout,
  },
});
