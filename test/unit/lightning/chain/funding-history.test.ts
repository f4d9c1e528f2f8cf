import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { FundingHistory } from '../../../../src/lightning/chain/funding-history.ts';
import {
  bytes,
  fake,
  FUNDING,
  FUNDING_SCRIPT,
  FUNDING_WITNESS,
  outpoint,
  outputOf,
  OWN_KEY,
  p2wpkhOf,
  p2wshOf,
  transactionOf,
} from '../../../harness/chain/fakes.ts';

const funding = transactionOf([outpoint(7)], [FUNDING_SCRIPT, p2wpkhOf(1)]);
const spend = transactionOf([outpoint(8), outputOf(funding)], [p2wshOf(1), p2wpkhOf(2)]);
const unrelated = transactionOf([outputOf(funding, 1)], [p2wshOf(9)]);

function historyOf(blocks: Transaction[][], sought: Uint8Array[] = []) {
  const fundings = sought.length === 0 ? [outputOf(funding)] : [];
  const history = new FundingHistory(fundings, [FUNDING_SCRIPT], [bytes(9, 33), OWN_KEY], sought, {
    height: 0,
    hash: '',
  });
  for (const [index, transactions] of blocks.entries())
    history.take(fake({ type: 'blockConnected', block: { height: index + 1, hash: '', transactions } }));
  return history;
}
const placesIn = ({ excerpts }: FundingHistory) =>
  excerpts.map(({ height, transactions }) => [height, [...transactions.keys()]]);

describe('the history of a funding output', () => {
  it('has its transaction, its spend and the children of that, and ends with the tip once', () => {
    const blocks = [[funding, unrelated], [], [unrelated, spend], [transactionOf([outputOf(spend)])]];
    const found = [
      [1, [0]],
      [3, [1]],
      [4, [0]],
    ];
    expect(placesIn(historyOf(blocks))).toEqual(found);
    expect(placesIn(historyOf([...blocks, []]))).toEqual([...found, [5, []]]);
    expect(historyOf(blocks).watchedScripts).toEqual([FUNDING_SCRIPT, p2wshOf(1)]);
  });

  it.each([
    ['goes on after a splice, whose output is spent with our funding key', outputOf(spend), FUNDING_WITNESS, [0, 1]],
    ['ends with a child that has no such key', outputOf(spend), [bytes(1)], [0]],
    ['ignores that key in the spend of an unrelated output', outpoint(9), FUNDING_WITNESS, []],
  ])('%s', (_name, spent, witness, places) => {
    const child = transactionOf([{ ...spent, witness }]);
    expect(placesIn(historyOf([[spend], [child, transactionOf([outputOf(child)])]])).at(-1)).toEqual([2, places]);
  });

  it('loses only the block that a reorg removes', () => {
    const history = historyOf([[funding], [spend]]);
    history.take({ type: 'blockDisconnected', block: { height: 2, hash: '' }, below: { height: 1, hash: '' } });
    expect(placesIn(history)).toEqual([[1, [0]]]);
  });

  it('can begin with any output that has a sought script', () => {
    expect(placesIn(historyOf([[funding, unrelated, spend]], [FUNDING_SCRIPT]))).toEqual([[1, [0, 2]]]);
  });

  it('knows a confirmed funding transaction by its txid or by its script', () => {
    const history = historyOf([[funding, transactionOf([outputOf(funding)])], [spend]]);
    expect([
      history.isConfirmed(outputOf(funding)),
      history.isConfirmed(FUNDING, FUNDING_SCRIPT),
      history.isConfirmed(FUNDING, p2wshOf(8)),
      history.isConfirmed(FUNDING),
    ]).toEqual([true, true, false, false]);
  });
});
