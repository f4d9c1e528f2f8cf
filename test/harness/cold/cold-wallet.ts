/** An outside wallet for simulated nodes: it has a descriptor, makes PSBTs and signs them. */
import { payments as scripts, Psbt, type Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { p2wsh } from '../../../machines/commitment/scripts.ts';
import { parseDescriptor } from '../../../src/bitcoin/cold/descriptor.ts';
import type { Payment } from '../../../src/bitcoin/wallet/coin-selection.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import {
  account,
  finished,
  OUTSIDE_SCRIPT,
  signed,
  draftOf as singleKeyDraft,
} from '../../../src/devnet/testing/simulated/outside-wallet.ts';
import type { ColdRule, ColdSettings } from '../../../src/features/cold/settings.ts';

export { account, finished, OUTSIDE_SCRIPT, signed };
export const OUTSIDE_COIN_SAT = 5_000_000n;

const cosigners = [1, 2, 3].map((index) => account.deriveChild(index + 1));
const MULTISIG = scripts.p2ms({ m: 2, pubkeys: cosigners.map(({ publicKey }) => publicKey!) }).output!;
/** Two of three keys spend the coins at this script. */
export const MULTISIG_SCRIPT = p2wsh(MULTISIG);

export type ColdType = 'wpkh' | 'tr' | 'wsh';

export const descriptorOf = (type: ColdType): string =>
  type === 'wsh'
    ? `wsh(sortedmulti(2,${cosigners.map(({ publicExtendedKey }) => `${publicExtendedKey}/<0;1>/*`).join()}))`
    : `${type}(${account.publicExtendedKey}/<0;1>/*)`;

export const RULE: ColdRule = {
  keepHotSat: 500_000n,
  keepWalletSat: 100_000n,
  minMoveSat: 100_000n,
  maxFeeratePerKw: 1_250,
};

/** Restarts the node with cold storage. */
export async function nameCold(mesh: Mesh, node: MeshNode, more: Partial<ColdSettings> = {}): Promise<void> {
  node.crash();
  node.options = { cold: { descriptor: descriptorOf('wpkh'), gapLimit: 20, firstIndex: 0, ...more } };
  node.start();
  await mesh.everybodySees();
  await mesh.runFor(20_000);
}

/** Returns what blocks have paid to the first addresses of cold storage, as index and amount. */
export function coldPayments({ chain }: Mesh, type: ColdType = 'wpkh'): [index: number, amountSat: bigint][] {
  const descriptor = parseDescriptor(descriptorOf(type), 'regtest');
  const scripts = Array.from({ length: 8 }, (_, index) => descriptor.scriptAt(index));
  return chain.transactions
    .flatMap(({ transaction }) => transaction.outs)
    .map(({ script, value }): [number, bigint] => [scripts.findIndex((each) => equals(each, script)), value])
    .filter(([index]) => index !== -1);
}

/** Gives the outside wallet a coin in its first output, and returns the transaction. */
export async function outsideCoin(mesh: Mesh): Promise<Transaction> {
  mesh.chain.fund([{ script: OUTSIDE_SCRIPT, amountSat: OUTSIDE_COIN_SAT }]);
  await mesh.everybodySees();
  return mesh.chain.confirmed.at(-1)!.transaction;
}

/** Returns an unsigned PSBT that spends the first output of a transaction. */
export function draftOf(coin: Transaction, payments: readonly Payment[], feeSat?: bigint): Psbt {
  const psbt = singleKeyDraft(coin, payments, feeSat);
  return equals(coin.outs[0]!.script, MULTISIG_SCRIPT) ? psbt.updateInput(0, { witnessScript: MULTISIG }) : psbt;
}

/** Signs a coin at `MULTISIG_SCRIPT` with so many keys. */
export const cosigned = (psbt: string, numKeys: number): Psbt =>
  cosigners
    .slice(0, numKeys)
    .reduce(
      (each, cosigner) => each.signAllInputs({ publicKey: cosigner.publicKey!, sign: (hash) => cosigner.sign(hash) }),
      Psbt.fromBase64(psbt),
    );
