import { expect, it } from 'vitest';
import { transactionsApi } from '../../../../src/api/answers/transactions-api.ts';
import type { ApiNode } from '../../../../src/api/core-parts.ts';
import { ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { foreignTransaction, newWallet, scriptOf, TestChain } from '../../../harness/wallet/fixtures.ts';

const NOW = 1_800_000_000_000;

/** A wallet with a deposit in each of the blocks 1 to 3, which are an hour apart, and one that waits. */
function deposited(blockTime: (height: number) => Promise<number>) {
  const wallet = newWallet();
  const chain = new TestChain();
  wallet.handleChainEvent(chain.mine());
  const deposit = (amountSat: bigint) => foreignTransaction([{ script: scriptOf(0, 0), amountSat }]);
  for (const amountSat of [1_000n, 2_000n, 3_000n]) wallet.handleChainEvent(chain.mine([deposit(amountSat)]));
  wallet.recordTransaction(deposit(4_000n));
  const asked: number[] = [];
  const clock = new VirtualClock(NOW);
  const node = {
    wallet,
    depositWatch: { seesMempool: true },
    channels: { all: () => [] },
    channelStore: { indexes: () => [] },
    streams: { all: () => [] },
    streamStore: { endedWith: () => [] },
    options: {
      clock,
      chain: {
        blockTime: (height: number) => {
          asked.push(height);
          return blockTime(height);
        },
      },
    },
  } as unknown as ApiNode;
  const { transactions } = transactionsApi(node);
  const amounts = async (input: { since?: number; until?: number }) =>
    (await transactions(input)).transactions.map(({ inSat }) => inSat);
  return { clock, asked, transactions, amounts, deposit: () => wallet.recordTransaction(deposit(5_000n)) };
}

const hourly = async (height: number): Promise<number> => NOW / 1_000 - 86_400 + height * 3_600;

it('limits the history of the wallet to a time; what waits for a block belongs to the present', async () => {
  const { asked, amounts } = deposited(hourly);
  const second = (await hourly(2)) * 1_000;
  expect(await amounts({})).toEqual([4_000n, 3_000n, 2_000n, 1_000n]);
  expect(await amounts({ since: second })).toEqual([4_000n, 3_000n, 2_000n]);
  expect(await amounts({ until: second })).toEqual([2_000n, 1_000n]);
  expect(await amounts({ since: second, until: NOW })).toEqual([4_000n, 3_000n, 2_000n]);
  expect(asked.toSorted()).toEqual([1, 2, 3]);
});

it('counts the transactions once, not for each page', async () => {
  const { transactions, deposit } = deposited(hourly);
  const { total, next } = await transactions({ limit: 3 });
  deposit();
  const rest = await transactions({ limit: 3, cursor: next! });
  expect([total, rest.total, rest.transactions.length]).toEqual([4, 4, 1]);
});

it('shows the history without times while the chain is away, but cannot choose by time', async () => {
  const away = async (): Promise<number> => {
    throw new ChainUnavailableError('the chain does not answer');
  };
  const { transactions, amounts } = deposited(away);
  const { transactions: shown } = await transactions({});
  expect(shown.map(({ time }) => time)).toEqual([undefined, undefined, undefined, undefined]);
  await expect(amounts({ since: 1 })).rejects.toThrow('the chain does not answer');
});

it('shows the history without times while the chain hangs', async () => {
  const { clock, transactions } = deposited(() => new Promise(() => {}));
  const answer = transactions({});
  clock.advance(2_000);
  expect((await answer).transactions.map(({ time }) => time)).toEqual([undefined, undefined, undefined, undefined]);
});
