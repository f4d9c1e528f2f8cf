import { sumOf, type Sat } from '../../../protocols/units.ts';
import { dustLimit, type Payment } from '../../bitcoin/wallet/coin-selection.ts';
import { WalletError } from '../../bitcoin/wallet/errors.ts';
import type { FundedTransaction } from '../../bitcoin/wallet/wallet.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Input } from '../contract.ts';
import type { Unspendable } from '../contract/unspendable.ts';
import type { ApiNode } from '../core-parts.ts';
import { choiceOf } from './refs/find-utxos.ts';
import { explainFunds } from './unspendable.ts';

export type WithdrawalTerms = Pick<Input<'withdraw'>, 'address' | 'amountSat' | 'recipients' | 'utxos'>;

/** Builds a withdrawal to one address or to several, and reserves its inputs. `sentSat` is what they get in total. */
export function buildWithdrawal(
  node: ApiNode,
  { address = '', amountSat, recipients, utxos }: WithdrawalTerms,
  feeratePerKw: number,
  reference: string,
): FundedTransaction & { readonly sentSat: Sat; readonly left: { unspendable?: Unspendable[] } } {
  const { wallet } = node;
  const unspendable = (amountSat ?? recipients ?? utxos) === undefined ? explainFunds(node, feeratePerKw) : [];
  const request = { feeratePerKw, reference, choice: choiceOf(utxos) };
  const outputs = recipients?.map((each) => outputOf(wallet.scriptOf(each.address), each));
  const built =
    outputs === undefined
      ? wallet.buildSend({ ...request, address, amountSat: amountSat ?? 'all' })
      : wallet.fundTransaction({ ...request, outputs });
  return {
    ...built,
    left: unspendable.length === 0 ? {} : { unspendable },
    sentSat: sumOf(built.outputIndexes.map((index) => built.transaction.outs[index]?.value ?? 0n)),
  };
}

/** The wallet refuses dust too, but cannot say whose it is. */
function outputOf(script: Uint8Array, { address, amountSat }: { address: string; amountSat: Sat }): Payment {
  const limit = dustLimit(script);
  if (amountSat >= limit) return { script, amountSat };
  const message = `${formatSat(amountSat)} to ${address} is below the dust limit: expected at least ${formatSat(limit)}`;
  throw new WalletError('dust_output', message, { address, amountSat, limit });
}
