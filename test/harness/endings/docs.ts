import { linesOf } from './line-table.ts';
import {
  both,
  casesOf,
  closings,
  fates,
  isDust,
  isPaid,
  other,
  standsInIt,
  takingsOf,
  type Closing,
  type EndingCase,
  type Fate,
  type OutputName,
  type Who,
} from './table.ts';

/*
 * Writes docs/reference/channel-endings.md from the table that the tests play, so its tables say what the tests check.
 */

/** Commitments that may be published: they differ only in updates that were under way. */
const valid = ['latest', 'current', 'next'] as const satisfies readonly Closing[];

const whenWords = {
  'in it': 'in the transaction itself',
  'one block later': 'one block later',
  'after the delay': 'after the delay that the peer asked for',
  'after the expiry': 'after its expiry',
} as const;

/** Returns the whole page. */
export function endingsDocument(): string {
  const lines = [
    ...introduction(),
    ...fees(),
    ...mutual(),
    ...commitment(),
    ...revoked(),
    ...forwarder(),
    ...reorgs(),
    ...provenance(),
  ];
  return `${lines.join('\n')}\n`;
}

function introduction(): string[] {
  return [
    '# How a channel ends',
    '',
    'This page says who gets what in each case. [Closing a channel](../operating/closing.md) has the commands.',
    '',
    '## On-chain resolution',
    '',
    '`runnel pending` lists every output of the transaction that closed the channel, what it is worth and what it waits for:',
    '',
    ...table(
      ['waits for', 'meaning'],
      [
        ['*N* blocks until its CSV delay ends', 'It is ours. The node fetches it then.'],
        [
          'HTLC expires at height *H*',
          'We offered it. The peer can take it with the preimage until then; afterwards it is ours.',
        ],
        [
          'preimage unknown',
          "It was offered to us. It is ours if the node learns the preimage, else the peer's from height *H* on.",
        ],
        [
          'our transaction *txid* is unconfirmed',
          'The node has broadcast it, and raises its fee as a deadline comes closer.',
        ],
        ['fees to fall', 'It is ours to take, but [too small](../operating/closing.md#fees) for the fees of the day.'],
        [
          '*N* confirmations left until it is final',
          'It is spent, by us or by the peer. After 100 confirmations nothing can change that.',
        ],
      ],
    ),
    '',
    'Below are the sums: what is ours and not yet in the wallet, what is in HTLCs that the peer may still take, what came',
    'back, what was lost, and the fees.',
    '',
    '## Fees',
    '',
    'Unasked, the node offers more than 10 sat/vB for a cooperative close only as far as the fee takes at most half of its balance.',
    '',
  ];
}

function fees(): string[] {
  return [
    ...table(
      ['transaction', 'its fee is paid by', 'out of'],
      [
        ['funding', 'the opener', 'its wallet'],
        ['cooperative close with `option_simple_close`', 'the side that proposed it', 'its balance'],
        ['cooperative close without it', 'the opener', 'its balance'],
        [
          'commitment, with both anchors (330 sat each) and what is below a satoshi or dust',
          'the opener (dust: who offered it)',
          'its balance',
        ],
        [
          'CPFP child of a commitment that waits too long',
          'the owner of the commitment',
          'its wallet, the anchor included',
        ],
        [
          'HTLC-timeout, HTLC-success (of the owner of the commitment)',
          'the owner',
          'its wallet: the HTLC goes whole into the second stage',
        ],
        ['any other that takes an output', 'who takes it', 'the output'],
      ],
    ),
    '',
    'Anchors that nobody needed stay where they are. Anyone can take them after 16 blocks.',
    '',
  ];
}

function mutual(): string[] {
  const rows = shownIn('mutual').map(({ fate, words }) => [
    words,
    isPaid({ closing: 'mutual', by: 'opener', fate, offeredBy: 'opener', reorg: false })
      ? "its receiver's: settled before the close"
      : "its offerer's again: failed before the close",
  ]);
  return [
    '## A cooperative close',
    '',
    'Both sides have sent `shutdown` and signed one transaction. By then every HTLC is settled off chain.',
    '',
    ...table(['HTLC', 'its amount is'], rows),
    '',
    '### Who pays for it',
    '',
    'With `option_simple_close` each side may propose a transaction whose fee it pays itself (`closing_complete`), and the',
    'other side signs it (`closing_sig`). The channel is `signingClose` until the first is signed. Any of the signed',
    'transactions may confirm. `runnel pending` shows the one that a mempool would keep if none were locked, and who pays',
    'for it.',
    '',
    '| when | this node |',
    '| --- | --- |',
    '| its owner asks for the close | proposes, and pays |',
    '| the peer asks | signs, and pays nothing |',
    '| the peer asks but cannot pay, or proposes nothing for a minute | proposes and pays if it opened the channel |',
    '| its owner raises the fee, whoever paid so far | proposes a replacement, and pays its whole fee |',
    '| the peer is offline, or does not sign the replacement within 10 seconds | raises the fee by CPFP |',
    "| the peer's transaction is locked, or pays too little to be relayed | signs it as BOLT 2 demands, and allows `--force`. The alarm is `close_stuck` if no other is signed |",
    "| a reorg removes our transaction, and the peer's signature for it never came | goes back to `signingClose` |",
    '| a new connection lacks the feature, and nothing is signed yet | goes on by the old negotiation |',
    '',
    'lnd and eclair also propose a close when they did not ask for it. If theirs confirms, they pay.',
    '',
    'A peer gets signatures for 20 transactions of a channel, and may change its address 20 times unless it promised one at',
    "the opening. A balance below the dust limit of its address (294 sat for the wallet's) goes to the miners.",
    '',
    '`runneld --legacy-close` turns the feature off. Without it on either side, both agree on one fee (`closing_signed`, state',
    '`negotiatingClose`), and the opener pays it.',
    '',
  ];
}

function commitment(): string[] {
  const everywhere = shownIn('latest');
  const underWay = fates.filter(({ closings }) => !closings.includes('latest') && closings.includes('current'));
  return [
    '## A force close',
    '',
    'One side, the *owner* of the commitment, publishes it: by `runnel close --force`, at a deadline, or because the peer',
    'broke the protocol. The other side is its *peer*.',
    '',
    ...balancesOf('latest'),
    '',
    ...table(
      ['HTLC', 'offered by', 'its output is taken by', 'second stage, taken by', 'the payment'],
      everywhere.flatMap(({ fate, words }) => both.map((offeredBy) => sameRow(fate, offeredBy, words))),
    ),
    '',
    'While a commitment is being replaced, its owner may publish the older or the newer one: the older one if the signature',
    'for the newer one never arrived, the newer one if the revocation of the older one never reached the peer. All of the',
    'above holds for both. They differ in the HTLCs that were being added or removed:',
    '',
    ...table(
      ['HTLC', 'offered by', 'in the older commitment', 'in the newer commitment', 'the payment'],
      underWay.flatMap(({ fate, words }) =>
        both.map((offeredBy) => {
          const [older, newer] = (['current', 'next'] as const).map((closing) => htlcRow(closing, fate, offeredBy));
          return [
            words,
            roleIn('latest', offeredBy),
            inOneCell(older!),
            inOneCell(newer!),
            same([older!.outcome, newer!.outcome]),
          ];
        }),
      ),
    ),
    '',
  ];
}

function revoked(): string[] {
  return [
    '## A revoked commitment',
    '',
    'Its owner is a *cheater*. The peer, its *victim*, takes all of it by the revocation key before the delay of the cheater',
    'ends.',
    '',
    ...balancesOf('revoked'),
    '',
    ...table(
      ['HTLC', 'offered by', 'its output is taken by', 'second stage, taken by', 'the payment'],
      shownIn('revoked').flatMap(({ fate, words }) =>
        both.map((offeredBy) => {
          const { output, second, outcome } = htlcRow('revoked', fate, offeredBy);
          return [words, roleIn('revoked', offeredBy), output, second, outcome];
        }),
      ),
    ),
    '',
  ];
}

const shownIn = (closing: Closing) =>
  fates.filter(({ fate, closings }) => closings.includes(closing) && fate !== 'none');

const balancesOf = (closing: Closing): string[] =>
  takingsOf({ closing, by: 'opener', fate: 'none', offeredBy: undefined, reorg: false }).map(
    ({ output, by, when }) => `- \`${output}\`: taken by ${roleIn(closing, by)}, ${whenWords[when]}.`,
  );

interface HtlcRow {
  readonly output: string;
  readonly second: string;
  readonly outcome: string;
}

/** What becomes of an HTLC in the opener's commitment; the accepter's is the same. */
function htlcRow(closing: Closing, fate: Fate, offeredBy: Who): HtlcRow {
  const end: EndingCase = { closing, by: 'opener', fate, offeredBy, reorg: false };
  const cell = (output: OutputName): string => {
    const taking = takingsOf(end).find((each) => each.output === output);
    return taking === undefined ? '' : `${roleIn(closing, taking.by)}, ${whenWords[taking.when]}`;
  };
  return {
    output: cell('HTLC') || (standsInIt(end) && isDust(fate) ? "nobody: the miner's" : 'nobody: not in it'),
    second: cell('second stage'),
    outcome: isPaid(end) ? 'succeeds' : 'fails',
  };
}

/** A row that holds for each valid commitment. */
function sameRow(fate: Fate, offeredBy: Who, words: string): string[] {
  const rows = valid.map((closing) => htlcRow(closing, fate, offeredBy));
  const cells = (['output', 'second', 'outcome'] as const).map((name) => same(rows.map((row) => row[name])));
  return [words, roleIn('latest', offeredBy), ...cells];
}

const inOneCell = ({ output, second }: HtlcRow): string =>
  second === '' ? output : `${output}; the second stage by ${second}`;

function same(texts: readonly string[]): string {
  const [text, ...others] = new Set(texts);
  if (text === undefined || others.length > 0)
    throw new Error(`expected one text for a cell, got ${texts.join(' and ')}`);
  return text;
}

/** The opener stands for the owner. */
function roleIn(closing: Closing, who: Who): string {
  if (closing === 'revoked') return who === 'opener' ? 'the cheater' : 'the victim';
  return who === 'opener' ? 'the owner' : 'the peer';
}

function forwarder(): string[] {
  return [
    '## Under a forwarder',
    '',
    'A forwarder has offered an HTLC downstream for one that it received upstream. It settles the one upstream exactly as the',
    'one downstream was settled: with the preimage as soon as the node sees it, also in a block; with a failure only once',
    'what ended it downstream is 6 blocks deep.',
    '',
    'When the channel **downstream** closes, the HTLC upstream is:',
    '',
    ...lineTable('downstream', (end) => (isPaid(end) ? 'fulfilled' : 'failed')),
    '',
    'When the channel **upstream** closes, the forwarder still pays downstream if the payee shows the preimage. Then it:',
    '',
    ...lineTable('upstream', (end) => {
      if (isPaid(end)) return 'is paid';
      return end.fate === 'dust fulfilled' ? 'loses the dust, and says so' : 'pays nothing';
    }),
    '',
    'When **both** close at once, the preimage goes from one to the other by the chain. An HTLC that expires comes back on',
    'both sides, upstream later, since it expires later.',
    '',
  ];
}

function lineTable(where: 'downstream' | 'upstream', wordOf: (end: EndingCase) => string): string[] {
  const lines = linesOf(where).filter(({ atDeadline }) => atDeadline !== true);
  // The forwarder is the opener downstream and the accepter upstream; a cheater is never the forwarder.
  const forwarder: Who = where === 'downstream' ? 'opener' : 'accepter';
  const cell = (fate: Fate, columns: readonly Closing[]): string => {
    const found = lines.filter(({ end }) => end.fate === fate && columns.includes(end.closing));
    const words = found.map(({ by, end: { closing } }) =>
      wordOf({ closing, by: by === 'peer' ? other(forwarder) : forwarder, fate, offeredBy: 'opener', reorg: false }),
    );
    return words.length === 0 ? '' : same(words);
  };
  const shown = fates.filter(({ fate }) => lines.some(({ end }) => end.fate === fate));
  return table(
    ['HTLC', 'by a cooperative close', 'by a force close', 'by a revoked commitment'],
    shown.map(({ fate, words }) => [words, cell(fate, ['mutual']), cell(fate, valid), cell(fate, ['revoked'])]),
  );
}

function reorgs(): string[] {
  return [
    '## Reorgs',
    '',
    'After a reorg the node sees again what comes back, and broadcasts again what does not. Special cases:',
    '',
    ...table(
      ['a reorg takes out', 'and in its place comes', 'then'],
      [
        [
          'a commitment',
          "the other side's commitment, which that side then broadcasts too",
          'each side takes its outputs of the second commitment, and forgets its transactions for the first',
        ],
        ["a cooperative close, or a cheater's latest commitment", 'a revoked commitment', 'the victim takes all of it'],
        [
          'what took an HTLC after its expiry, less than 6 deep',
          'what takes it by the preimage',
          'the HTLC upstream, not failed yet, is fulfilled',
        ],
        [
          'the same, 6 deep or more',
          'what takes it by the preimage',
          'the HTLC upstream has failed: the forwarder has lost the money, and says so (alarm `money_lost`)',
        ],
        [
          '99 blocks',
          'the same again, later',
          'nothing is final before all of it is 100 deep; the nodes make and broadcast again what the new blocks lack',
        ],
      ],
    ),
    '',
  ];
}

function provenance(): string[] {
  return [
    '## Where these tables come from',
    '',
    'The tests play each row with whole nodes on one chain, for the transaction of either side, without reorgs and with them:',
    `${countOf()} cases. In the reorgs the chain loses the commitment, then the funding and the commitment, and each`,
    'transaction that takes an output one block before it is final. In each case all wallets have to the satoshi what this',
    'page and BOLT 3 say, every payment, forward and invoice ends, every channel is `closed`, and a replay of its journal',
    'gives the same.',
    '',
    'This page is made from the table of these tests (`test/harness/endings/table.ts`, `test/harness/endings/line-table.ts`).',
    'Do not edit it: `RUNNEL_WRITE_DOCS=1 npx vitest run test/endings/docs.test.ts` writes it again.',
  ];
}

const countOf = (): number =>
  closings.reduce((sum, closing) => sum + casesOf(closing).length, 0) +
  (['downstream', 'upstream', 'both'] as const).reduce((sum, where) => sum + linesOf(where).length, 0);

function table(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [line(head), line(head.map(() => '---')), ...rows.map(line)];
}
