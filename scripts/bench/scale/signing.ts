import { Transaction } from 'bitcoinjs-lib';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { createSigner } from '../../../src/bitcoin/keys/signer.ts';
import { Wallet } from '../../../src/bitcoin/wallet/wallet.ts';

/** Makes a wallet with so many coins, each at an address of its own. The returned function signs a withdrawal of all. */
export function signingOf(numCoins: number): () => void {
  const signer = createSigner(new Uint8Array(64).fill(1), 'regtest').onchain;
  const wallet = new Wallet({ database: openDatabase({ path: ':memory:' }), signer, network: 'regtest' });
  const deposit = new Transaction();
  deposit.addInput(new Uint8Array(32).fill(1), 0);
  for (let coin = 0; coin < numCoins; coin++) deposit.addOutput(wallet.newAddress().script, 10_000n);
  // The first transaction of a block is its coinbase, whose outputs could not be spent yet.
  const transactions = [new Transaction(), deposit];
  const block = { height: 1, hash: '01'.repeat(32), previousHash: '00'.repeat(32), transactions };
  wallet.handleChainEvent({ type: 'blockConnected', block });
  const { address } = wallet.newAddress();
  return () =>
    void wallet.dryRun(() => wallet.buildSend({ address, amountSat: 'all', feeratePerKw: 253, reference: 'bench' }));
}
