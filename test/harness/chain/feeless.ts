/** Makes a parent without a fee and the child that pays for it, as a zero-fee commitment and its child are. */
import type { Transaction } from 'bitcoinjs-lib';
import { type Key, type Spendable, output, spend } from './fixtures.ts';

export const PAY_TO_ANCHOR = Uint8Array.of(0x51, 2, 0x4e, 0x73);

/** Its first output is the anchor, and its second one goes back to the coin's key. */
export function feelessParent(coin: Spendable, anchorSat: bigint, version = 3): Transaction {
  return spend([coin], { feeSat: 0n, version, outputs: [{ script: PAY_TO_ANCHOR, value: anchorSat }] });
}

/** Spends both outputs of a `feelessParent`. */
export function anchorChild(parent: Transaction, key: Key, feeSat: bigint): Transaction {
  const child = spend([output(parent, 1, key), output(parent, 0, key)], { feeSat, version: parent.version });
  child.setWitness(1, []);
  return child;
}
