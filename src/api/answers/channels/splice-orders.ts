/** Turns what the owner asks for into an order for the splicer. A splice and its estimate share these functions. */
import { MAX_COUNT } from '../../../../machines/interactive/rules.ts';
import { SHARED_INPUT_WEIGHT } from '../../../../machines/interactive/weights.ts';
import { maxOf, type Sat } from '../../../../protocols/units.ts';
import { addressToScript, bitcoinNetwork, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import { dustLimit, feeFor } from '../../../bitcoin/wallet/coin-selection.ts';
import { checkRelayed } from '../../../bitcoin/wallet/relayed-feerate.ts';
import { WalletError, type Wallet } from '../../../bitcoin/wallet/wallet.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { SpliceError, type SpliceOrder, type SplicePlan } from '../../../lightning/channels/splicing/splicer.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { FUNDING_TARGET_BLOCKS } from './open-api.ts';

/** The splicer would take this order now. `amountSat` is what moves, without the fee. */
export interface PlannedSplice extends SplicePlan {
  readonly order: SpliceOrder;
  readonly amountSat: Sat;
}

/** An example of the script of a funding output (P2WSH), for its length. */
export const FUNDING_SCRIPT: Uint8Array = Uint8Array.of(0, 32, ...new Uint8Array(32));

/** The funding output that a splice spends is one of its inputs. */
const MAX_COINS = MAX_COUNT - 1;

export async function spliceFeerate({ options: { chain } }: ApiNode, given: number | undefined): Promise<number> {
  await checkRelayed(chain, given);
  return given ?? chain.feeratePerKw(FUNDING_TARGET_BLOCKS);
}

/** Plans a splice in, of the whole wallet if no amount is given. Throws the reason if it cannot be made now. */
export function planIn(
  node: ApiNode,
  channel: LiveChannel,
  givenSat: Sat | undefined,
  feeratePerKw: number,
): PlannedSplice {
  const leastSat = dustLimit(FUNDING_SCRIPT);
  if (givenSat !== undefined && givenSat < leastSat)
    throw new ApiError('invalid', 'invalid_amount', `expected at least ${leastSat} sat, got ${givenSat}`);
  const amountSat = givenSat ?? maxOf(mostInSat(node, channel, feeratePerKw), leastSat);
  const order = { kind: 'in', amountSat, feeratePerKw } as const;
  try {
    const plan = node.splicer.preview(channel, order);
    const { length } = plan.contribution.inputs;
    if (length <= MAX_COINS) return { order, amountSat, ...plan };
    throw new WalletError(
      'transaction_too_large',
      `a splice can spend at most ${MAX_COINS} coins, and needs ${length}`,
    );
  } catch (error) {
    // The wallet's own figures are those of a new channel, whose transaction is smaller.
    if (!(error instanceof WalletError) || !['insufficient_funds', 'fee_reserve'].includes(error.code)) throw error;
    const sendableSat = mostInSat(node, channel, feeratePerKw);
    const kept = `the ${node.wallet.feeReserve().neededSat} sat that it keeps for fees when channels close`;
    const message = `the wallet can add ${atMost(sendableSat)} now, after the fee and ${kept}`;
    throw new WalletError('insufficient_funds', message, { sendableSat });
  }
}

/** Returns what the confirmed coins can add to a channel, after the fee and the fee reserve. */
function mostInSat({ wallet, options }: ApiNode, { index }: LiveChannel, feeratePerKw: number): Sat {
  const address = segwitAddress(FUNDING_SCRIPT, bitcoinNetwork(options.chainName));
  try {
    const { transaction, outputIndexes } = wallet.rehearse(() => {
      if (wallet.reserve.htlcNeedSat(index) > 0n) wallet.reserveCoins(wallet.reserve.keptCoins(), 'kept for HTLCs');
      return wallet.buildSend({ address, amountSat: 'all', feeratePerKw, reference: 'estimate' });
    });
    const sentSat = transaction.outs[outputIndexes[0] ?? 0]?.value ?? 0n;
    return maxOf(sentSat - feeFor(SHARED_INPUT_WEIGHT, feeratePerKw), 0n);
  } catch (error) {
    if (error instanceof WalletError && ['insufficient_funds', 'fee_reserve'].includes(error.code)) return 0n;
    throw error;
  }
}

/** Returns the script that a splice out pays. Throws `WalletError` `invalid_address`. */
export const scriptOut = (
  { wallet, options }: Pick<ApiNode, 'options'> & { readonly wallet: Pick<Wallet, 'payoutScript'> },
  address: string | undefined,
): Uint8Array =>
  address === undefined ? wallet.payoutScript() : addressToScript(address, bitcoinNetwork(options.chainName));

/** The splicer refuses an amount in these words, after it has found that the channel could be spliced. */
const ABOUT_AMOUNT = /^expected (at least \d+ sat,|this node to keep)/;

/** Plans a splice out, of all that the channel can spare if no amount is given. Throws as `planIn` does. */
export function planOut(
  { splicer }: ApiNode,
  channel: LiveChannel,
  givenSat: Sat | undefined,
  script: Uint8Array,
  feeratePerKw: number,
): PlannedSplice {
  const sendableSat = channel.lifecycle === 'normal' ? splicer.mostOutSat(channel, script, feeratePerKw) : 0n;
  const amountSat = givenSat ?? sendableSat;
  const order = { kind: 'out', output: { script, amountSat }, isAll: givenSat === undefined, feeratePerKw } as const;
  try {
    return { order, amountSat, ...splicer.preview(channel, order) };
  } catch (error) {
    const isTooMuch = givenSat === undefined || givenSat > sendableSat;
    if (!(error instanceof SpliceError) || !isTooMuch || !ABOUT_AMOUNT.test(error.message)) throw error;
    const most = atMost(givenSat === undefined ? 0n : sendableSat);
    const message = `${most} can be taken out now: our balance must also cover the fee, the channel's reserve, and a buffer for the fee of the commitment if this node opened the channel`;
    throw new ApiError('refused', 'splice_refused', message, {
      details: { sendableSat },
      hint: 'take out less or `all`, or name a lower feerate; only `runnel close` frees the whole balance',
    });
  }
}

const atMost = (amountSat: Sat): string => (amountSat === 0n ? 'nothing' : `at most ${amountSat} sat`);
