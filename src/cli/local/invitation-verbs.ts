/** `runnel join` and `runnel invite`. `src/cli/join` does their work. */
import { Argument, Option } from 'commander';
import { qrFileOption } from '../verbs.ts';
import { initVerb } from './init.ts';
import type { LocalVerb } from './local-verbs.ts';

const SEED_OPTIONS = ['--passphrase-file', '--no-passphrase', '--words-out'];

export const joinVerb: LocalVerb = {
  words: 'join',
  summary: 'Join a mesh by its invitation link',
  description:
    'It makes a light node if the data folder has none, starts it in the background, and connects the node to the ' +
    "link's entry points. With the link of a shared cluster, it also gets play money, and opens a channel that can " +
    'send and receive. Run it again to continue after an error, or to start a guest of a cluster again.\n\n' +
    'With any other link it spends nothing. On signet and mainnet, it asks the questions of `runnel init`. A link ' +
    'never changes the settings of an existing node.',
  example: 'runnel join runnel:join1… --alias dana',
  args: [new Argument('[link...]', 'Link from `runnel cluster --share` or `runnel invite` (default: the last one)')],
  options: [
    new Option('--alias <name>', 'Name that a new node announces (default in a cluster: your user name)'),
    ...initVerb.options.filter(({ long }) => SEED_OPTIONS.includes(long ?? '')),
  ],
  async run(call) {
    const { runJoin } = await import('../join/join.ts');
    await runJoin(call);
  },
};

export const inviteVerb: LocalVerb = {
  words: 'invite',
  summary: "Print a link with which others join this node's mesh",
  description:
    "The link has the node's network, and up to five entry points: the node's own mesh addresses, and announced " +
    "nodes that it has dialled. In a shared cluster, the link also has the cluster's chain and the secret of its faucet.",
  example: 'runnel invite --qr',
  args: [],
  options: [new Option('--qr', 'Also show the link as a QR code'), qrFileOption()],
  async run(call) {
    const { runInvite } = await import('../join/invite.ts');
    await runInvite(call);
  },
};
