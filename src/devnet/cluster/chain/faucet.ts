/**
 * Pays from the rewards of earlier blocks. The faucet needs no key and keeps no state: anybody may spend its coins, and
 * it finds them on the chain. So it works after a reorg or a revert, and on a bitcoind without a wallet.
 */
import { Transaction, networks } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import type { Sat } from '../../../../protocols/units.ts';
import { ApiError } from '../../../api/api-error.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { addressToScript, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import { formatSat } from '../../../common/amounts.ts';
import { heightOf, mempoolOf, transactionsAt, waitingTransaction } from './blocks.ts';

/** OP_TRUE. */
export const faucetScript = Uint8Array.of(0x51);
export const faucetOutput = Uint8Array.of(0, 32, ...sha256(faucetScript));
export const faucetAddress = segwitAddress(faucetOutput, networks.regtest);

export const spendsFaucet = ({ ins }: Transaction): boolean =>
  ins.some(({ witness }) => equals(witness.at(-1) ?? new Uint8Array(), faucetScript));

/** By a rule of consensus, the reward of a block can be spent only after this many blocks. */
export const COINBASE_MATURITY = 100;
/** The reward halves every 150 blocks. The search begins at this height at most, since later rewards soon are dust. */
const RICH_HEIGHT = 1_000;
/** A payment with its change weighs less than this. */
const WEIGHT = 600n;
/** The change is never less, so that it is no dust. */
const LEAST_CHANGE_SAT = 1_000n;

export interface FaucetPayment {
  readonly address: string;
  readonly amountSat: Sat;
}

/**
 * Sends a transaction for each payment to the mempool, and returns their txids. The chain is searched once for all of
 * them. Throws `ApiError` if the faucet has no coin for one.
 */
export async function payFromFaucet(
  rpc: ChainRpc,
  payments: readonly FaucetPayment[],
  feeratePerKw = FLOOR_FEERATE_PER_KW,
): Promise<string[]> {
  const coins = coinsOf(rpc);
  const txids: string[] = [];
  for (const { address, amountSat } of payments) {
    const script = addressToScript(address, networks.regtest);
    const spentSat = amountSat + (WEIGHT * BigInt(feeratePerKw)) / 1_000n;
    const coin = await nextUnspent(rpc, coins, spentSat + LEAST_CHANGE_SAT);
    if (coin === undefined) {
      throw new ApiError('refused', 'faucet_empty', `the faucet has no UTXO of ${formatSat(amountSat)}`, {
        hint: `ask for less, or mine ${COINBASE_MATURITY + 1} blocks, whose rewards are the faucet's`,
      });
    }
    const payment = new Transaction();
    payment.version = 2;
    payment.addInput(coin.source.getHash(), coin.index);
    payment.addOutput(script, amountSat);
    payment.addOutput(faucetOutput, coin.valueSat - spentSat);
    payment.setWitness(0, [faucetScript]);
    await rpc.call('sendrawtransaction', [payment.toHex(), 0]);
    txids.push(payment.getId());
  }
  return txids;
}

interface Coin {
  readonly source: Transaction;
  readonly index: number;
  readonly valueSat: Sat;
}

/** Takes coins until one is unspent and large enough. `for await` would close the generator, which is needed again. */
async function nextUnspent(rpc: ChainRpc, coins: AsyncIterator<Coin>, leastSat: Sat): Promise<Coin | undefined> {
  for (let next = await coins.next(); next.done !== true; next = await coins.next()) {
    const { source, index, valueSat } = next.value;
    if (valueSat >= leastSat && (await rpc.call('gettxout', [source.getId(), index, true])) !== null) return next.value;
  }
  return undefined;
}

/** Yields the outputs that pay to the faucet, spent or not. */
async function* coinsOf(rpc: ChainRpc): AsyncGenerator<Coin> {
  for await (const source of spendable(rpc)) {
    for (const [index, { script, value }] of source.outs.entries()) {
      if (equals(script, faucetOutput)) yield { source, index, valueSat: value };
    }
  }
}

/**
 * Yields the transactions whose outputs the next block may spend. Confirmed ones come first, since a child would have to
 * wait with a parent that is withheld.
 */
async function* spendable(rpc: ChainRpc): AsyncGenerator<Transaction> {
  const tip = await heightOf(rpc);
  const first = tip > RICH_HEIGHT + COINBASE_MATURITY ? RICH_HEIGHT : tip;
  for (let count = 0; count < tip; count++) {
    // Down from `first`, and then down from the tip.
    const height = count < first ? first - count : tip + first - count;
    yield* (await transactionsAt(rpc, height)).slice(tip + 1 - height < COINBASE_MATURITY ? 1 : 0);
  }
  for (const { txid } of await mempoolOf(rpc)) yield await waitingTransaction(rpc, txid);
}
