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
  'after the delay': 'after `to_self_delay`',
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
    '# How a channel closes',
    '',
    'This page says who receives each output, for every kind of close. [Closing a channel](../operating/closing.md) has the commands.',
    '',
    '## On-chain resolution',
    '',
    '`runnel pending` lists every output of the transaction that closed the channel, what it is worth and what it waits for:',
    '',
    ...table(
      ['waits for', 'meaning'],
      [
        [
          '*N* blocks until its CSV delay ends',
          'The output is ours. The node sweeps it when the CSV delay has passed.',
        ],
        [
          'HTLC expires at height *H*',
          'We offered the HTLC. The peer can claim it with the preimage, and we can time it out from that height.',
        ],
        [
          'preimage unknown',
          'We received the HTLC. The node claims it if it learns the preimage. Otherwise the peer can time it out from height *H*.',
        ],
        [
          'our transaction *txid* is unconfirmed',
          'The node has broadcast the sweep, and bumps its fee as the deadline approaches.',
        ],
        [
          'fees to fall',
          'The output is ours, but [too small](../operating/closing.md#fees) to sweep at current feerates.',
        ],
        [
          '*N* confirmations left until it is final',
          'We or the peer have spent the output. The spend counts as final after 100 confirmations.',
        ],
      ],
    ),
    '',
    'The command also shows totals: our unswept funds, HTLCs that the peer may still claim, recovered funds, losses and fees.',
    '',
    '## Fees',
    '',
    'Unless you set a feerate, the node limits the fee that it offers for a cooperative close to half of its balance or to',
    '10 sat/vB, whichever is more.',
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
          'commitment, including both anchors (330 sat each), dust HTLCs and fractions of a satoshi',
          'the opener (for a dust HTLC, the side that offered it)',
          'its balance',
        ],
        [
          'CPFP transaction for a commitment that is slow to confirm',
          'the owner of the commitment',
          'its wallet, the anchor included',
        ],
        [
          'HTLC-timeout, HTLC-success (of the owner of the commitment)',
          'the owner',
          'its wallet, so the second-stage output has the full HTLC amount',
        ],
        ['any other sweep', 'the side that sweeps', 'the output'],
      ],
    ),
    '',
    'Unused anchors are left unspent. Anyone can sweep them after 16 blocks.',
    '',
  ];
}

function mutual(): string[] {
  const rows = shownIn('mutual').map(({ fate, words }) => [
    words,
    isPaid({ closing: 'mutual', by: 'opener', fate, offeredBy: 'opener', reorg: false })
      ? 'paid to the receiver: the HTLC is fulfilled before the close'
      : 'returned to the sender: the HTLC is failed before the close',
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
    'other side signs it (`closing_sig`). The channel is `signingClose` until one transaction has both signatures. Any of',
    'the signed transactions may confirm. `runnel pending` shows the transaction that a mempool would prefer, ignoring lock',
    'times, and who pays its fee.',
    '',
    '| when | this node |',
    '| --- | --- |',
    '| you request the close | proposes, and pays |',
    '| the peer asks | signs, and pays nothing |',
    '| the peer asks but cannot pay, or proposes nothing for a minute | proposes and pays if it opened the channel |',
    '| you bump the fee, regardless of who has paid it so far | proposes an RBF attempt, and pays its whole fee |',
    '| the peer is offline, or does not sign the RBF attempt within 10 seconds | bumps the fee by CPFP |',
    "| the peer's transaction is time-locked, or pays too little to be relayed | signs it as BOLT 2 demands, and allows `--force`. It raises the alarm `close_stuck` if no other closing transaction is signed |",
    "| a reorg removes our transaction, and the peer's signature for it never came | goes back to `signingClose` |",
    '| the peer reconnects without the feature, and nothing is signed yet | falls back to `closing_signed` negotiation |',
    '',
    'lnd and eclair also propose a close when they did not ask for it. If their transaction confirms, they pay.',
    '',
    'The node signs at most 20 closing transactions of a channel for the peer. The peer may change its address 20 times,',
    "unless it set an upfront shutdown script. A balance below the dust limit of its address (294 sat for an address of the node's wallet) goes to the miners.",
    '',
    '`runneld --legacy-close` turns the feature off. If either side lacks it, both agree on one fee (`closing_signed`, state',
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
    'One side, the *owner* of the commitment, broadcasts it: by `runnel close --force`, at a deadline, or because the peer',
    'broke the protocol. The other side is its *peer*.',
    '',
    ...balancesOf('latest'),
    '',
    ...table(
      ['HTLC', 'offered by', 'its output is claimed by', 'second stage, claimed by', 'the payment'],
      everywhere.flatMap(({ fate, words }) => both.map((offeredBy) => sameRow(fate, offeredBy, words))),
    ),
    '',
    'During an update, the peer must expect either of two commitments. The owner broadcasts the older one if',
    '`commitment_signed` never reached the owner, and the newer one if only its `revoke_and_ack` was lost. The table above',
    'applies to both commitments. They differ in the HTLCs that were being added or removed:',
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
    'The side that broadcasts a revoked commitment is the *cheater*. The other side, the *victim*, sweeps its own output and',
    'claims the others with the revocation key, before the cheater’s `to_self_delay` has passed.',
    '',
    ...balancesOf('revoked'),
    '',
    ...table(
      ['HTLC', 'offered by', 'its output is claimed by', 'second stage, claimed by', 'the payment'],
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
    ({ output, by, when }) => `- \`${output}\`: claimed by ${roleIn(closing, by)}, ${whenWords[when]}.`,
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
    output: cell('HTLC') || (standsInIt(end) && isDust(fate) ? 'nobody: it goes to fees' : 'no output'),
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
    '## Forwarded HTLCs',
    '',
    'A forwarding node resolves the upstream (incoming) HTLC in the same way as the downstream (outgoing) HTLC. It fulfills',
    'the upstream HTLC as soon as it learns the preimage, off chain or on chain. If the downstream HTLC fails on chain, the',
    'node waits for 6 confirmations before it fails the upstream HTLC.',
    '',
    'When the channel **downstream** closes, the upstream HTLC is:',
    '',
    ...lineTable('downstream', (end) => (isPaid(end) ? 'fulfilled' : 'failed')),
    '',
    'When the channel **upstream** closes, the forwarder still pays downstream if the payee reveals the preimage. The forwarder:',
    '',
    ...lineTable('upstream', (end) => {
      if (isPaid(end)) return 'is paid';
      return end.fate === 'dust fulfilled' ? 'loses the dust, and reports the loss' : 'pays nothing';
    }),
    '',
    'When **both** close at once, the forwarder learns the preimage on chain and uses it to claim the upstream HTLC. Without a',
    'preimage both HTLCs time out, the downstream one first, since it expires earlier.',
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
    'After a reorg the node tracks the transactions that confirm again, and rebroadcasts the others. Special cases:',
    '',
    ...table(
      ['a reorg removes', 'and replaces it with', 'then'],
      [
        [
          'a commitment',
          "the other side's commitment, which that side then broadcasts too",
          'each side sweeps its outputs of the second commitment, and forgets its transactions for the first',
        ],
        [
          "a cooperative close, or a cheater's latest commitment",
          'a revoked commitment',
          'the victim claims all outputs',
        ],
        [
          'an HTLC’s timeout spend with fewer than 6 confirmations',
          'a spend with the preimage',
          'the upstream HTLC, not failed yet, is fulfilled',
        ],
        [
          'an HTLC’s timeout spend with 6 or more confirmations',
          'a spend with the preimage',
          'the upstream HTLC has failed: the forwarder has lost the money, and reports the loss (alarm `money_lost`)',
        ],
        [
          '99 blocks',
          'the same transactions, in later blocks',
          'the nodes rebuild and rebroadcast the missing transactions; the close is final only when all have 100 confirmations',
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
    'The tests run each row with complete Runnel nodes on one chain, for the transaction of either side, without reorgs and with them:',
    `${countOf()} cases. The reorgs remove the commitment, then both the funding transaction and the commitment, and then each`,
    'sweep one block before it is final. Each case checks that all wallet balances match this page and BOLT 3 to the satoshi,',
    'and that every payment, forward and invoice is resolved. Every channel must be `closed`, also in a replay of its journal.',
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
