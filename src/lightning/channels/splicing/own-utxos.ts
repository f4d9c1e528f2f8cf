/** Selects and reserves wallet UTXOs for splices and dual-funded opens. */
import { matchesState } from 'xstate';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { Contribution, OwnPart } from '../../../../machines/channel/splice/splice-data.ts';
import { fundingOutput } from '../../../../machines/commitment/funding.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { maxOf, type Sat } from '../../../../protocols/units.ts';
import type { Chain } from '../../../bitcoin/chain/chain.ts';
import { feeFor } from '../../../bitcoin/wallet/coin-selection.ts';
import type { UtxoChoice, Wallet } from '../../../bitcoin/wallet/wallet.ts';
import { formatSat } from '../../../common/amounts.ts';
import type { LiveChannel } from '../live-channel.ts';
import { FUNDING_WEIGHT, spliceIn } from './splice-plans.ts';

/**
 * A splice did not happen, and no funds moved. The code is `splice_refused` if nothing was sent to the peer, and
 * `splice_failed` if the negotiation with the peer failed.
 */
export class SpliceError extends RunnelError {
  declare readonly code: 'splice_refused' | 'splice_failed';
}

export const refused = (reason: string): SpliceError => new SpliceError('splice_refused', reason);

/** Returns the reference under which the wallet reserves UTXOs for a channel's splice or dual-funded open. */
export const spliceReference = (channelIndex: number): string => `splice-${channelIndex}`;

export const isSigningSplice = ({ value }: Pick<LiveChannel, 'value'>): boolean =>
  matchesState('signing', value.funding ?? 'single');

export const hasReleasedUtxos = ({ value }: Pick<LiveChannel, 'value'>): boolean =>
  matchesState({ signing: 'withoutCoins' }, value.funding ?? 'single');

/**
 * Returns whether the UTXOs that we contributed must stay reserved.
 *
 * - For a splice, the UTXOs stay reserved until the splice is signed and recorded in the wallet.
 * - For a dual-funded open, the wallet records the funding transaction only once it confirms. Until then, the UTXOs
 *   stay reserved, unless the transaction can no longer confirm. Recording the transaction earlier would be unsafe: the
 *   peer could double-spend or replace it, and thereby invalidate any spend of our change.
 */
export function reservesUtxos(channel: Pick<LiveChannel, 'value' | 'data' | 'isEnded'>): boolean {
  const { openingAttempts: attempts } = channel.data;
  if (attempts === undefined) return isSigningSplice(channel) && !hasReleasedUtxos(channel);
  return !channel.isEnded && (attempts.length === 0 || attempts.some(({ rival }) => rival?.isDeep !== true));
}

/**
 * Returns the higher of the two sides' dust limits, since the peer may refuse an output below either limit
 * (BOLT 2, "The tx_add_output Message").
 */
export const dustLimitOf = ({ data: { local, remote } }: LiveChannel): Sat =>
  maxOf(local.dustLimitSatoshis, remote?.dustLimitSatoshis ?? 0n);

export interface UtxoRequest {
  readonly amountSat: Sat;
  readonly feeratePerKw: number;
  /** The weight that we pay for in addition to our own inputs and outputs. */
  readonly commonWeight: number;
  readonly choice?: UtxoChoice | undefined;
}

/**
 * Selects and reserves UTXOs for our contribution, and adds a change output. Coin selection works the same way as for
 * funding a new channel. Throws `SpliceError` or `WalletError`.
 */
export function selectUtxos(wallet: Wallet, channel: LiveChannel, request: UtxoRequest): Contribution {
  const { amountSat, feeratePerKw, commonWeight, choice } = request;
  const { local, remote } = negotiated(channel.data);
  const { scriptPubkey: script } = fundingOutput(local.fundingPubkey, remote.fundingPubkey);
  const waiting = wallet.ownChange();
  const moreWeight = commonWeight - FUNDING_WEIGHT;
  const moreSat = BigInt(Math.sign(moreWeight)) * feeFor(Math.abs(moreWeight), feeratePerKw);
  const { transaction, outputIndexes } = wallet.fundTransaction({
    outputs: [{ script, amountSat: amountSat + moreSat }],
    feeratePerKw,
    isInteractive: true,
    reference: spliceReference(channel.index),
    // The wallet need not note the choice, since an RBF attempt of a contribution never adds inputs.
    choice: choice && { utxos: choice.utxos, isByOwner: false },
  });
  const name = channel.data.openingAttempts === undefined ? 'splice' : 'dual-funded open';
  const inputs = wallet.utxosSpentBy(transaction).flatMap((coin, place) => {
    const { hash: txid, index: outputIndex } = transaction.ins[place] ?? {};
    if (coin === undefined || txid === undefined || outputIndex === undefined) return [];
    // Refuse to spend unconfirmed change, for two reasons. The peer may require confirmed inputs
    // (BOLT 2, "The splice_ack Message"). Also, the splice would become invalid if its unconfirmed parent were
    // replaced.
    if (waiting.some((each) => each.txid === displayTxid(txid))) {
      // The reason of a failed open goes to the peer, so only that of a splice names the UTXO.
      const isNamed = choice !== undefined && name === 'splice';
      const why = isNamed
        ? `${displayTxid(txid)}:${outputIndex} is unconfirmed`
        : 'this amount needs unconfirmed change';
      throw refused(`a ${name} can spend only confirmed UTXOs, but ${why}`);
    }
    const path = { chain: coin.chain, index: coin.index, ...(coin.isTaproot && { isTaproot: coin.isTaproot }) };
    return { txid, outputIndex, amountSat: coin.amountSat, script: coin.script, path };
  });
  if (!wallet.reserve.sparesHtlcs([], channel.index))
    throw refused(
      `the HTLCs in flight may need ${formatSat(wallet.reserve.htlcNeedSat(channel.index))} in confirmed UTXOs, which this ${name} would spend: add less, deposit more funds, or try again when the HTLCs are resolved`,
    );
  const change = transaction.outs
    .filter((_, index) => !outputIndexes.includes(index))
    .map((output) => ({ script: output.script, amountSat: output.value }));
  return spliceIn(amountSat, inputs, change, dustLimitOf(channel));
}

/** Fetches the previous transactions of our inputs. Rejects with `WalletError` or a chain backend error. */
export async function withParents(contribution: Contribution, wallet: Wallet, chain: Chain): Promise<OwnPart> {
  const previousTransactions: Uint8Array[] = [];
  for (const { txid } of contribution.inputs) previousTransactions.push(await wallet.parents.find(txid, chain));
  return { contribution, previousTransactions };
}
