/** `runnel init` makes a new node. `src/cli/init` has its questions. */
import { Option } from 'commander';
import { addToList } from '../list-option.ts';
import type { LocalVerb } from './local-verbs.ts';

export const initVerb: LocalVerb = {
  words: 'init',
  summary: 'Make a new node: its settings and its seed',
  description:
    'It asks for the network, the chain backend, a name and a passphrase, shows the 24 words of the seed, and has you ' +
    'confirm them. It writes nothing before the last answer, and overwrites no file. If the data folder has a ' +
    'runneld.toml already, only the seed is made.\n\n' +
    "The node will look up Lightning addresses at the system's resolvers, and a light node will open private " +
    'channels. On mainnet, and for a light node on signet, the words come with a birth height, from which a restore ' +
    'searches.\n\n' +
    'Each flag answers a question. Without a terminal, and with --json, these are needed: --network, --words-out, and ' +
    'one of --passphrase-file, --no-passphrase and the variable RUNNEL_PASSPHRASE.',
  example: 'runnel init',
  args: [],
  options: [
    new Option('--network <name>', 'Bitcoin network: signet, main, regtest, testnet4 or test'),
    new Option(
      '--chain-backend <name>',
      'p2p for a light node, or bitcoind (default: what the flags below imply, or else p2p except on testnets)',
    ),
    new Option('--chain-peers <list>', 'Bitcoin peers of a light node, as host:port; only regtest needs one').argParser(
      addToList,
    ),
    new Option('--chain-rpc-url <url>', "Address of bitcoind's RPC (default: 127.0.0.1 with the usual port)"),
    new Option(
      '--chain-rpc-cookie-file <file>',
      'Cookie file of bitcoind (default: its usual place, such as ~/.bitcoin)',
    ),
    new Option(
      '--chain-rpc-user <name>',
      'User name in place of the cookie; RUNNEL_CHAIN_RPC_PASSWORD has the password',
    ),
    new Option('--alias <name>', 'Name that the node announces, at most 32 bytes'),
    new Option(
      '--passphrase-file <file>',
      'File whose first line is the passphrase; the daemon reads it at each start',
    ),
    new Option('--no-passphrase', 'Store the seed unencrypted').conflicts('passphraseFile'),
    new Option('--words-out <file>', 'Write the 24 words into this new file, and do not show them'),
    new Option(
      '--restore',
      'You have the 24 words already: write only the settings, and show how to restore',
    ).conflicts('wordsOut'),
  ],
  async run(call) {
    const { runInit } = await import('../init/init.ts');
    await runInit(call);
  },
};
