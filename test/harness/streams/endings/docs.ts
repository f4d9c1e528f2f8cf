/** Writes docs/reference/stream-endings.md from the table that the tests play, so that the page says what they check. */
import type { Sat } from '../../../../protocols/units.ts';
import { formatMsat, formatSat, grouped } from '../../../../src/common/amounts.ts';
import { CAPACITY_SAT } from '../stream-pair.ts';
import { changesOf, type Ending } from './ending.ts';
import { REORGS } from './miner.ts';
import { MARGINS } from './play.ts';
import { SECTIONS } from './table.ts';
import { FEES_SAT } from './transactions.ts';

const COLUMNS = [
  'what happens',
  'total spent',
  'transactions',
  'payer’s wallet',
  'payee’s wallet',
  'states: payer, payee',
  'payee’s alarms',
  'reorgs',
];

const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
const signed = (amountSat: Sat): string => (amountSat > 0n ? '+' : '') + grouped(amountSat);
const code = (name: string): string => (name === 'forgotten' ? name : `\`${name}\``);

function rowOf(ending: Ending): string {
  const { name, spentMsat, transactions, waitingSat, states, alarms = [], reorgs } = ending;
  const { payerSat, payeeSat } = changesOf(ending);
  return row([
    name,
    formatMsat(spentMsat),
    transactions.join(', '),
    signed(payerSat) + (waitingSat === undefined ? '' : `; ${waitingSat} unswept until feerates fall`),
    signed(payeeSat) + (ending.isHurried === true ? '; less after a reorg' : ''),
    states.map(code).join(', '),
    alarms.map(code).join(', '),
    reorgs.join(', '),
  ]);
}

const sectionOf = ([heading, endings]: [string, readonly Ending[]]): string =>
  [`## ${heading}`, '', row(COLUMNS), row(COLUMNS.map(() => '---')), ...endings.map(rowOf)].join('\n');

export const streamEndingsDocument = (): string => `# How a stream channel closes, and who gets what

A [stream channel](../building/streams.md) is a unidirectional (Spilman) channel. Each row below describes a channel
of ${formatSat(CAPACITY_SAT)} whose payee requires ${MARGINS.confirmations} confirmations. Fees and wallet columns are in satoshis. The wallet columns show
the net change from before the channel was funded until it is resolved. The states are those of \`runnel streams --all\`.

| transaction | what it does | fee at 2 sat/vB | paid by |
| --- | --- | --- | --- |
| funding | locks the payer's funds | ${FEES_SAT.funding} | payer |
| closing | gives the payee the signed total, rounded up to a satoshi, and the payer the rest | ${FEES_SAT.closing} | payee |
| return | sweeps the payer's remainder into the payer's wallet | ${FEES_SAT.return} | payer |
| refund | returns all funds to the payer after the expiry | ${FEES_SAT.refund} | payer |

A *rival* is a transaction that double-spends the funding inputs. Here it returns them to the payer, for a fee of ${FEES_SAT.rival} sat.

${Object.entries(SECTIONS).map(sectionOf).join('\n\n')}

## Reorgs and crashes

${Object.entries(REORGS)
  .map(([name, text]) => `- **${name}**: ${text}`)
  .join('\n')}

Reorgs change no amount, except near the expiry, where the closing transaction is fee-bumped at each block until it
confirms. The amounts also stay the same if either node is killed at any write or broadcast, and started again.

## Where this page comes from

Two complete Runnel nodes run each row in \`test/endings/streams\`, with shorter safety margins than on mainnet. With
\`RUNNEL_CHAIN=bitcoind\`, [a bitcoind must agree](../internals/testing.md#with-a-bitcoind) on each transaction, block and reorg.

Do not edit the page: \`RUNNEL_WRITE_DOCS=1 npx vitest run test/endings/docs.test.ts\` writes it again.
`;
