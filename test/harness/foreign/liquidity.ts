/** These helpers serve the tests in which other implementations buy channels, sell them, or pay over them. */
import { afterAll, beforeAll, expect } from 'vitest';
import { Market } from '../../../scripts/bench/liquidity/market.ts';
import type { Input } from '../../../src/features/all/contract.ts';
import type { Client } from '../../../src/sdk/client/client.ts';
import { netsOf } from '../books/books.ts';
import { compilePrograms } from '../cluster/programs.ts';

export const TIMEOUT_MS = 400_000;

/** Runs a market while the tests of a suite run. */
export function withMarket(prepare: (market: Market) => Promise<void>): void {
  let market: Market | undefined;
  beforeAll(async () => {
    compilePrograms();
    market = new Market();
    await market.start();
    await prepare(market);
  });
  afterAll(() => market?.stop());
}

export async function expectPaid(payer: Client, payment: Input<'pay'>): Promise<void> {
  const { status, failure } = await payer.pay(payment);
  expect({ status, failure }).toEqual({ status: 'succeeded' });
}

/** Returns what each kind of entry has added to a node's books. Fails if any account has a remainder. */
export async function balancedBooks(node: Client): Promise<Record<string, bigint>> {
  const books = await node.books();
  expect(books.accounts.filter(({ isChecked, remainderMsat }) => !isChecked || remainderMsat !== 0n)).toEqual([]);
  return netsOf(books);
}

/** Returns the node's own balance in each of its channels. */
export const balancesOf = async (node: Client): Promise<bigint[]> =>
  (await node.channels()).channels.map(({ localMsat }) => localMsat);

/** Waits until the provider has exactly one sale to this buyer, which is paid, and returns its price. */
export async function pricePaidBy(buyerId: string, provider: Client): Promise<bigint> {
  const sales = async () => (await provider.liquiditySales()).sales.filter(({ nodeId }) => nodeId === buyerId);
  await expect.poll(sales).toMatchObject([{ paid: true }]);
  return (await sales())[0]!.priceMsat;
}
