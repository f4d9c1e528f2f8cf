/**
 * Pays from the rewards of earlier blocks. The faucet needs no key and keeps no state: anybody may spend its coins, and
 * it finds them on the chain. So it works after a reorg or a revert, and on a bitcoind without a wallet.
 */
import { Transaction, networks } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import type { Sat } from '../../../protocols/units.ts';
import { ApiError } from '../../api/api-error.ts';
import type { ChainRpc } from '../../chain/chain.ts';
import { addressToScript, segwitAddress } from '../../wallet/address.ts';
import { heightOf, mempoolOf, transactionsAt, waitingTransaction } from './blocks.ts';

/** OP_TRUE. */
export const faucetScript = Uint8Array.of(0x51);
export const faucetOutput = Uint8Array.of(0, 32, ...sha256(faucetScript));
export const faucetAddress = segwitAddress(faucetOutput, networks.regtest);

/** By a rule of consensus, the reward of a block can be spent only after this many blocks. */
export const COINBASE_MATURITY = 100;
/** A payment with its change weighs less than this. */
const WEIGHT = 600n;
/** The change is never less, so that it is no dust. */
const LEAST_CHANGE_SAT = 1_000n;

/** Sends a payment to the mempool, and returns its txid. Throws `ApiError` if the faucet has no coin for it. */
export async function payFromFaucet(
  rpc: ChainRpc,
  address: string,
  amountSat: Sat,
  feeratePerKw = FLOOR_FEERATE_PER_KW,
): Promise<string> {
  const script = addressToScript(address, networks.regtest);
  const spentSat = amountSat + (WEIGHT * BigInt(feeratePerKw)) / 1_000n;
  for await (const source of spendable(rpc)) {
    for (const [index, { script: owner, value }] of source.outs.entries()) {
      if (!equals(owner, faucetOutput) || value < spentSat + LEAST_CHANGE_SAT) continue;
      if ((await rpc.call('gettxout', [source.getId(), index, true])) === null) continue;
      const payment = new Transaction();
      payment.version = 2;
      payment.addInput(source.getHash(), index);
      payment.addOutput(script, amountSat);
      payment.addOutput(faucetOutput, value - spentSat);
      payment.setWitness(0, [faucetScript]);
      await rpc.call('sendrawtransaction', [payment.toHex(), 0]);
      return payment.getId();
    }
  }
  throw new ApiError('refused', 'faucet_empty', `the faucet has no coin of ${amountSat} sat`, {
    hint: `ask for less, or mine ${COINBASE_MATURITY + 1} blocks, whose rewards are the faucet's`,
  });
}

/**
 * Yields the transactions whose outputs the next block may spend. Confirmed ones come first, since a child would have to
 * wait with a parent that is withheld.
 */
async function* spendable(rpc: ChainRpc): AsyncGenerator<Transaction> {
  const tip = await heightOf(rpc);
  for (let height = tip; height > 0; height--) {
    yield* (await transactionsAt(rpc, height)).slice(tip + 1 - height < COINBASE_MATURITY ? 1 : 0);
  }
  for (const { txid } of await mempoolOf(rpc)) yield await waitingTransaction(rpc, txid);
}
