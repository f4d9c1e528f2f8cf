/** Reads the terms that all requests for an on-chain transaction share: the feerate, and the UTXOs that may be spent. */
import type { OutPoint, SendCoinsRequest } from 'lightning/generated/lightning_pb.js';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { displayHash, displayTxid, txidOf } from '../../../../protocols/hex.ts';
import type { Sat } from '../../../../protocols/units.ts';
import { choiceOf } from '../../../api/answers/refs/find-utxos.ts';
import { WITHDRAW_TARGET_BLOCKS } from '../../../api/answers/wallet-api.ts';
import { WalletError } from '../../../bitcoin/wallet/errors.ts';
import { outpointText, parseOutpoint } from '../../../bitcoin/wallet/records.ts';
import type { FundingRequest } from '../../../bitcoin/wallet/types.ts';
import type { Node } from '../../../node/node.ts';
import { failure, unsupported } from '../status.ts';

export const FEE_FIELDS = ['targetConf', 'satPerVbyte', 'satPerByte'] as const;
/** bitcoind estimates for at most this many blocks. */
const MAX_TARGET_BLOCKS = 1_008;

type FeeTerms = Pick<SendCoinsRequest, (typeof FEE_FIELDS)[number]>;
type UtxoTerms = Pick<SendCoinsRequest, 'minConfs' | 'spendUnconfirmed'>;

export async function estimateFor({ options }: Node, targetBlocks: number): Promise<number> {
  if (targetBlocks < 1) throw failure('confirmation target must be greater than 0');
  return options.chain.feeratePerKw(Math.min(targetBlocks, MAX_TARGET_BLOCKS));
}

/** Returns the feerate in sat/kw, or undefined if the request leaves the feerate to the node. */
export async function feerateOf(node: Node, terms: FeeTerms): Promise<number | undefined> {
  const { satPerVbyte, satPerByte } = terms;
  // lnd reads the target as unsigned.
  const targetConf = terms.targetConf >>> 0;
  if (satPerVbyte !== 0n && satPerByte !== 0n)
    throw failure('either SatPerByte or SatPerVByte should be set, but not both');
  const perVbyte = Number(satPerVbyte + satPerByte);
  if (perVbyte < 0) throw unsupported('sat_per_byte', 'expected a positive feerate');
  if (perVbyte > 0 && targetConf !== 0) throw failure('fee preference conflict');
  if (perVbyte > 0) return Math.max(FLOOR_FEERATE_PER_KW, perVbyte * 250);
  return targetConf === 0 || targetConf === WITHDRAW_TARGET_BLOCKS ? undefined : estimateFor(node, targetConf);
}

export function outpointTextOf(txid: string | Uint8Array, outputIndex: number): string {
  const digits = typeof txid === 'string' ? txid.toLowerCase() : displayHash(txid);
  if (!/^[0-9a-f]{64}$/.test(digits)) throw failure('invalid txid: expected 32 bytes, or 64 hex digits');
  return `${digits}:${outputIndex}`;
}

/** Returns the UTXOs that a request names, or undefined if it leaves the choice to the node. */
export function chosenOf(outpoints: readonly OutPoint[]): string[] | undefined {
  const texts = outpoints.map(({ txidBytes, txidStr, outputIndex }) => {
    if (txidBytes.length > 0 && txidStr !== '' && displayHash(txidBytes) !== txidStr)
      throw failure('TxidBytes and TxidStr name different transactions');
    return outpointTextOf(txidStr || txidBytes, outputIndex);
  });
  return texts.length === 0 ? undefined : texts;
}

export function outPointOf(text: string): Omit<OutPoint, `$${string}`> {
  const { txid, outputIndex } = parseOutpoint(text);
  return { txidBytes: txidOf(txid), txidStr: txid, outputIndex };
}

export function checkUtxoTerms({ wallet }: Node, terms: UtxoTerms, utxos?: readonly string[]): void {
  const { minConfs, spendUnconfirmed } = terms;
  if (minConfs < 0) throw failure('minimum number of confirmations must be a non-negative number');
  if (minConfs > 0 && spendUnconfirmed) throw failure('SpendUnconfirmed set to true with MinConfs > 0');
  if (minConfs <= 1) return;
  const isTooYoung = ({ confirmations }: { confirmations: number }): boolean =>
    confirmations > 0 && confirmations < minConfs;
  if (wallet.unspent('available').some((utxo) => isTooYoung(utxo) && utxos?.includes(outpointText(utxo)) !== false))
    throw unsupported(
      'min_confs',
      'the wallet may spend a UTXO with fewer confirmations, so wait, or choose the UTXOs',
    );
}

const unconfirmedOf = ({ wallet }: Node): string[] =>
  wallet.unspent('available').flatMap((utxo) => (utxo.confirmations === 0 ? outpointText(utxo) : []));

/** Returns the UTXOs of a request for the whole balance. Runnel adds its unconfirmed change only if that is chosen. */
export function allOf(node: Node, terms: UtxoTerms, utxos: string[] | undefined): string[] | undefined {
  const unconfirmed = unconfirmedOf(node);
  if (utxos === undefined && terms.spendUnconfirmed && unconfirmed.length > 0)
    return node.wallet.unspent('available').map(outpointText);
  if (!terms.spendUnconfirmed && unconfirmed.some((utxo) => utxos?.includes(utxo)))
    throw failure('a chosen UTXO is unconfirmed: set spend_unconfirmed, or wait for a confirmation');
  return utxos;
}

interface Plan {
  readonly outputs: FundingRequest['outputs'];
  readonly feeratePerKw: number | undefined;
  readonly utxos: readonly string[] | undefined;
  readonly spendUnconfirmed: boolean;
  /** lnd's error text for a wallet that has too little. */
  readonly shortfall?: string;
}

/**
 * Builds a transaction without keeping it. The wallet falls back on its unconfirmed change, which lnd's clients forbid
 * by default, so such a transaction is refused like any other that the wallet cannot afford.
 */
export async function dryRun(node: Node, plan: Plan): Promise<{ feeSat: Sat; inputs: string[]; feeratePerKw: number }> {
  const { outputs, utxos, shortfall = 'insufficient funds available to construct transaction' } = plan;
  const { wallet } = node;
  const feeratePerKw = plan.feeratePerKw ?? (await estimateFor(node, WITHDRAW_TARGET_BLOCKS));
  try {
    const request = { outputs, feeratePerKw, reference: 'estimate', choice: choiceOf(utxos) };
    const { transaction, feeSat } = wallet.dryRun(() => wallet.fundTransaction(request));
    const inputs = transaction.ins.map(({ hash, index }) => `${displayTxid(hash)}:${index}`);
    const isUnconfirmed = (input: string): boolean =>
      wallet.confirmationHeight(parseOutpoint(input).txid) === undefined;
    if (!plan.spendUnconfirmed && inputs.some(isUnconfirmed)) throw failure(shortfall);
    return { feeSat, inputs, feeratePerKw };
  } catch (error) {
    throw error instanceof WalletError && error.code === 'insufficient_funds' ? failure(shortfall) : error;
  }
}
