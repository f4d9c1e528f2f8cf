/** Writes docs/reference/stream-endings.md from the table that the tests play, so that the page says what they check. */
import type { Sat } from '../../../../protocols/units.ts';
import { CAPACITY_SAT } from '../stream-pair.ts';
import { changesOf, type Ending } from './ending.ts';
import { REORGS } from './miner.ts';
import { MARGINS } from './play.ts';
import { SECTIONS } from './table.ts';
import { FEES_SAT } from './transactions.ts';

const COLUMNS = [
  'what happens',
  'bought for',
  'transactions',
  'payer’s wallet',
  'payee’s wallet',
  'states: payer, payee',
  'payee’s alarms',
  'reorgs',
];

const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
const signed = (amountSat: Sat): string => (amountSat > 0n ? '+' : '') + amountSat.toLocaleString('en-US');
const code = (name: string): string => (name === 'forgotten' ? name : `\`${name}\``);

function rowOf(ending: Ending): string {
  const { name, spentMsat, transactions, waitingSat, states, alarms = [], reorgs } = ending;
  const { payerSat, payeeSat } = changesOf(ending);
  return row([
    name,
    `${spentMsat.toLocaleString('en-US')} msat`,
    transactions.join(', '),
    signed(payerSat) + (waitingSat === undefined ? '' : `; ${waitingSat} wait for a cheap return`),
    signed(payeeSat) + (ending.isHurried === true ? '; less after a reorg' : ''),
    states.map(code).join(', '),
    alarms.map(code).join(', '),
    reorgs.join(', '),
  ]);
}

const sectionOf = ([heading, endings]: [string, readonly Ending[]]): string =>
  [`## ${heading}`, '', row(COLUMNS), row(COLUMNS.map(() => '---')), ...endings.map(rowOf)].join('\n');

export const streamEndingsDocument = (): string => `# How a stream channel ends, and who gets what

Each row is a [stream channel](../building/streams.md) of ${CAPACITY_SAT.toLocaleString('en-US')} sat whose payee wants ${MARGINS.confirmations} confirmations. The wallets' changes are in
satoshis, from before the funding to the end. The states are those of \`runnel streams --all\`.

| transaction | what it does | fee at 2 sat/vB | paid by |
| --- | --- | --- | --- |
| funding | locks the payer's coins | ${FEES_SAT.funding} | payer |
| closing | gives the payee the signed total, rounded up to a satoshi, and the payer the rest | ${FEES_SAT.closing} | payee |
| return | takes that rest into the payer's wallet | ${FEES_SAT.return} | payer |
| refund | takes all back after the expiry | ${FEES_SAT.refund} | payer |

A rival spends the coins of the funding otherwise. Here it gives them back to the payer, for a fee of ${FEES_SAT.rival} sat.

${Object.entries(SECTIONS).map(sectionOf).join('\n\n')}

## Reorgs and crashes

${Object.entries(REORGS)
  .map(([name, text]) => `- **${name}**: ${text}`)
  .join('\n')}

The amounts stay the same, but for a closing near the expiry: its fee rises with each block that it waits. They also
stay the same if either node is killed at any write or broadcast, and started again.

## Where this page comes from

Two whole nodes play each row in \`test/endings/streams\`, with margins shorter than the main chain's. With
\`RUNNEL_CHAIN=bitcoind\`, [a bitcoind must agree](../internals/testing.md#with-a-bitcoind) on each transaction, block and reorg.

Do not edit the page: \`RUNNEL_WRITE_DOCS=1 npx vitest run test/endings/docs.test.ts\` writes it again.
`;
