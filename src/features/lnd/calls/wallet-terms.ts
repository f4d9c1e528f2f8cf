/** Reads the terms that all requests for an on-chain transaction share: the feerate, and the UTXOs that may be spent. */
import { OutPointSchema, type OutPoint, type SendCoinsRequest } from 'lightning/generated/lightning_pb.js';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { displayHash, displayTxid, txidOf } from '../../../../protocols/hex.ts';
import type { Sat } from '../../../../protocols/units.ts';
import { choiceOf } from '../../../api/answers/refs/find-utxos.ts';
import { WITHDRAW_TARGET_BLOCKS } from '../../../api/answers/wallet-api.ts';
import { WalletError } from '../../../bitcoin/wallet/errors.ts';
import { outpointText, parseOutpoint } from '../../../bitcoin/wallet/records.ts';
import type { FundingRequest } from '../../../bitcoin/wallet/types.ts';
import type { Node } from '../../../node/node.ts';
import { allowOnly } from '../fields.ts';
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
  const { targetConf, satPerVbyte, satPerByte } = terms;
  if (satPerVbyte !== 0n && satPerByte !== 0n)
    throw failure('either SatPerByte or SatPerVByte should be set, but not both');
  const perVbyte = Number(satPerVbyte + satPerByte);
  if (perVbyte < 0) throw unsupported('sat_per_byte', 'expected a positive feerate');
  if (perVbyte > 0 && targetConf !== 0) throw failure('fee preference conflict');
  if (perVbyte > 0) return Math.max(FLOOR_FEERATE_PER_KW, perVbyte * 250);
  return targetConf === 0 || targetConf === WITHDRAW_TARGET_BLOCKS ? undefined : estimateFor(node, targetConf);
}

/** Returns the UTXOs that a request names, or undefined if it leaves the choice to the node. */
export function chosenOf(outpoints: readonly OutPoint[], field: string): string[] | undefined {
  const texts = outpoints.map((outpoint) => {
    allowOnly(OutPointSchema, outpoint, ['txidBytes', 'txidStr', 'outputIndex'], field);
    const { txidBytes, txidStr, outputIndex } = outpoint;
    if (txidBytes.length > 0 && txidStr !== '' && displayHash(txidBytes) !== txidStr)
      throw failure('TxidBytes and TxidStr name different transactions');
    return `${txidStr || displayHash(txidBytes)}:${outputIndex}`;
  });
  return texts.length === 0 ? undefined : texts;
}

export function outPointOf(text: string): Omit<OutPoint, `$${string}`> {
  const { txid, outputIndex } = parseOutpoint(text);
  return { txidBytes: txidOf(txid), txidStr: txid, outputIndex };
}

export function checkUtxoTerms({ minConfs, spendUnconfirmed }: UtxoTerms): void {
  if (minConfs < 0) throw failure('minimum number of confirmations must be a non-negative number');
  if (minConfs > 0 && spendUnconfirmed) throw failure('SpendUnconfirmed set to true with MinConfs > 0');
  if (minConfs > 1) throw unsupported('min_confs', 'the wallet spends any confirmed UTXO, so expected 0 or 1');
}

const unconfirmedOf = ({ wallet }: Node): string[] =>
  wallet.listUnspent('available').flatMap((utxo) => (utxo.confirmations === 0 ? outpointText(utxo) : []));

/** Runnel spends all confirmed UTXOs or all chosen ones, whereas lnd would also add the unconfirmed ones. */
export function checkSpendingAll(node: Node, terms: UtxoTerms, utxos: readonly string[] | undefined): void {
  const unconfirmed = unconfirmedOf(node);
  if (utxos === undefined && terms.spendUnconfirmed && unconfirmed.length > 0)
    throw unsupported('spend_unconfirmed', 'the whole balance includes only confirmed UTXOs');
  if (!terms.spendUnconfirmed && unconfirmed.some((utxo) => utxos?.includes(utxo)))
    throw failure('a chosen UTXO is unconfirmed: set spend_unconfirmed, or wait for a confirmation');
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
    if (!plan.spendUnconfirmed && unconfirmedOf(node).some((utxo) => inputs.includes(utxo))) throw failure(shortfall);
    return { feeSat, inputs, feeratePerKw };
  } catch (error) {
    throw error instanceof WalletError && error.code === 'insufficient_funds' ? failure(shortfall) : error;
  }
}
