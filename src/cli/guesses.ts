/** Knows what people type who have not read the help, or who come from lnd or Core Lightning. */
import type { Command } from 'commander';

/** These commands show a list, and change nothing. */
const LISTS = [
  'channels',
  'forwards',
  'invoices',
  'offers',
  'payments',
  'payouts',
  'peers',
  'probes',
  'purchases',
  'sales',
  'streams',
  'tips',
  'towers',
  'transactions',
  'utxos',
];

const spellingsOf = (many: string, one = many.slice(0, -1)): string[] => [
  `${one} list`,
  `${one} ls`,
  `${many} list`,
  `list ${many}`,
  `list${many}`,
];

/** A guess is run only if its command shows something and changes nothing. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['status', 'overview'],
  ['info', 'getinfo'],
  ['walletbalance', 'balance'],
  ['channelbalance', 'balance'],
  ['listfunds', 'balance'],
  ['pendingchannels', 'pending'],
  ['tokens', 'token list'],
  ['webhooks', 'webhook list'],
  ...LISTS.flatMap((command) => spellingsOf(command).map((guess) => [guess, command] as const)),
]);

const SENDING = [
  '`runnel pay <invoice>` pays an invoice, an offer or a Lightning address',
  '`runnel keysend <node> <sat>` pays a node without an invoice',
  '`runnel withdraw <address> <sat>` sends funds on chain',
];

/** Any other guess gets advice, since it could move money or change the node. */
const ADVICE: readonly (readonly [guess: RegExp, advice: readonly string[]])[] = [
  [/^(send|transfer|spend|sendpayment|sendcoins|sendmany|payinvoice|invoice pay)$/, SENDING],
  [/^(openchannel|fundchannel|channels? (open|create|new))$/, ['`runnel open <node> <sat>` opens a channel']],
  [/^(closechannel|channels? close)$/, ['`runnel close <channel>` closes a channel']],
  [/^(addinvoice|request|invoices? (add|create|new))$/, ['`runnel invoice <sat>` makes an invoice']],
  [/^(address|newaddr|deposit|fund)$/, ['`runnel newaddress` prints a deposit address']],
  [/^wallet$/, ['`runnel balance` shows your money', '`runnel help wallet` lists the commands of the wallet']],
  [/^(start|run)$/, ['`runnel daemon` runs your node', '`runnel cluster` starts a test network']],
  [/^(history|activity)$/, ['`runnel payments`, `runnel invoices` and `runnel transactions` show what was paid']],
  [/^(settings|config)$/, ['`runneld --help` lists the settings']],
  [
    /^(feereport|updatechanpolicy|setchannel)$/,
    ['`runnel setpolicy` lists the forwarding fees, and changes them with options such as --ppm'],
  ],
  [/^version$/, ['`runnel --version` shows the version']],
];

/** Replaces a guess at the beginning of these words by its command. `probe list 1000` names a node, and stays. */
export function meantWords(words: readonly string[]): readonly string[] {
  const [first = '', second, third = '-'] = words;
  const ofTwo = third.startsWith('-') ? ALIASES.get(`${first} ${second}`) : undefined;
  const meant = ofTwo ?? ALIASES.get(first);
  return meant === undefined ? words : [...meant.split(' '), ...words.slice(ofTwo === undefined ? 1 : 2)];
}

/** Says which commands a guess at the beginning of these words may mean. */
export function adviceFor([first = '', second]: readonly string[]): string | undefined {
  for (const guess of [`${first} ${second}`, first]) {
    const advice = ADVICE.find(([pattern]) => pattern.test(guess))?.[1];
    if (advice !== undefined) return [`unknown command '${guess}', so nothing was done`, ...advice].join('\n  ');
  }
  return undefined;
}

/** Returns the index of the first word after the global options. */
export function commandIndex(program: Command, args: readonly string[]): number {
  let at = 0;
  while (args[at]?.startsWith('-') === true)
    at += program.options.some(({ long, required }) => required && long === args[at]) ? 2 : 1;
  return at;
}

/** Returns a command line with the command that its guess means. Throws `CommanderError` for a guess that gets advice. */
export function withGuessRead(program: Command, args: readonly string[]): readonly string[] {
  const at = commandIndex(program, args);
  const advice = adviceFor(args.slice(at));
  if (advice !== undefined) program.error(`error: ${advice}`);
  return [...args.slice(0, at), ...meantWords(args.slice(at))];
}
