/** Simulates a wallet outside the nodes of a mesh, which makes PSBTs and signs them. */
import { HDKey } from '@scure/bip32';
import { networks, Psbt, type Transaction } from 'bitcoinjs-lib';
import { p2wpkh } from '../../../../machines/commitment/scripts.ts';
import { sumOf, type Sat } from '../../../../protocols/units.ts';
import type { Payment } from '../../../bitcoin/wallet/coin-selection.ts';
import { REPLACEABLE } from '../../../bitcoin/wallet/transaction-builder.ts';

export const account: HDKey = HDKey.fromMasterSeed(new Uint8Array(32).fill(7), networks.regtest.bip32).derive(
  "m/84'/1'/0'",
);
const key = account.deriveChild(1).deriveChild(0);
const publicKey = key.publicKey as Uint8Array;
/** The wallet has its coins and its change here. */
export const OUTSIDE_SCRIPT: Uint8Array = p2wpkh(publicKey);

/** Returns an unsigned PSBT that spends the first output of a transaction. Its own first output is the change. */
export function draftOf(coin: Transaction, payments: readonly Payment[], feeSat: Sat = 1_000n): Psbt {
  const witnessUtxo = coin.outs[0] as Transaction['outs'][number];
  const changeSat = witnessUtxo.value - feeSat - sumOf(payments.map(({ amountSat }) => amountSat));
  return new Psbt()
    .addInput({ hash: coin.getHash(), index: 0, sequence: REPLACEABLE, witnessUtxo })
    .addOutput({ script: OUTSIDE_SCRIPT, value: changeSat })
    .addOutputs(payments.map(({ script, amountSat }) => ({ script, value: amountSat })));
}

/** Signs without finalizing, as hardware wallets do. */
export const signed = (psbt: string): Psbt =>
  Psbt.fromBase64(psbt).signAllInputs({ publicKey, sign: (hash) => key.sign(hash) });

export const finished = (psbt: string): Transaction => signed(psbt).finalizeAllInputs().extractTransaction();
