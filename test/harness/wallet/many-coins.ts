import type { Sat } from '../../../protocols/units.ts';
import type { Wallet } from '../../../src/bitcoin/wallet/wallet.ts';
import { foreignTransaction, newWallet, scriptOf, TestChain } from './fixtures.ts';

export const equalAmounts = (count: number, amountSat = 10_000n): Sat[] =>
  Array.from({ length: count }, () => amountSat);

/** Returns a wallet with a confirmed coin of each amount. */
export function walletWith(amountsSat: readonly Sat[], reserveSat = 0n): { wallet: Wallet; chain: TestChain } {
  const wallet = newWallet(undefined, undefined, () => reserveSat);
  const chain = new TestChain();
  const script = scriptOf(0, 0);
  wallet.handleChainEvent(chain.mine([foreignTransaction(amountsSat.map((amountSat) => ({ script, amountSat })))]));
  return { wallet, chain };
}
