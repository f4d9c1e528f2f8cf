import type { ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import { maxOf, minOf, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { feeFor, INPUT_WEIGHT, largestFirst, sumOf } from './coin-selection.ts';
import { WalletError } from './errors.ts';
import type { FeeReserve } from './types.ts';

export const RESERVE_PER_CHANNEL_SAT = 10_000n;
const MAX_RESERVE_SAT = 100_000n;
/**
 * We aim to spread the fee reserve over `RESERVE_UTXOS` UTXOs. If the wallet has too few UTXOs, we split extra outputs
 * off a transaction's change. Each extra output is usually worth `USUAL_UTXO_SAT`.
 */
const RESERVE_UTXOS = 3;
const USUAL_UTXO_SAT = 50_000n;
/**
 * The maximum number of wallet inputs in a CPFP transaction. It follows from the size limit on that transaction:
 * - 1,000 vB for the child of a zero-fee commitment (BIP 431, rule 5)
 * - 10,000 vB for the child of an anchor commitment (Bitcoin Core's CPFP carve-out)
 */
export const MAX_FEE_INPUTS: Readonly<Record<ChannelFormat, number>> = { anchors: 140, zero_fee: 12 };

type Amount = { readonly amountSat: Sat };

/**
 * Returns the fee reserve for this many anchor channels, in satoshis. We use the same amounts as lnd.
 *
 * An anchor channel's commitment pays only a low fee, and its HTLC transactions pay none
 * (BOLT 3, "HTLC-Timeout and HTLC-Success Transactions"). The wallet needs the reserve to fee-bump these transactions
 * before their deadlines.
 */
export function feeReserveSat(anchorChannels: number): Sat {
  const wantedSat = RESERVE_PER_CHANNEL_SAT * BigInt(anchorChannels);
  return wantedSat < MAX_RESERVE_SAT ? wantedSat : MAX_RESERVE_SAT;
}

/**
 * Returns how much the `maxInputs` largest UTXOs can contribute to fees.
 *
 * We deduct the cost of spending each UTXO, so that nobody can inflate the result by sending us tiny UTXOs. The first
 * `RESERVE_UTXOS` inputs are exempt from the deduction, because the required fee reserve already includes the cost of
 * spending them.
 */
export function worthForFees(utxos: readonly Amount[], feeratePerKw: number, maxInputs: number): Sat {
  const inputSat = feeFor(INPUT_WEIGHT, feeratePerKw);
  const worthy = utxos.filter(({ amountSat }) => amountSat > inputSat);
  const usable = worthy.length > maxInputs ? largestFirst(worthy).slice(0, maxInputs) : worthy;
  return sumOf(usable) - inputSat * BigInt(Math.max(usable.length - RESERVE_UTXOS, 0));
}

/** Returns the strictest `MAX_FEE_INPUTS` limit among these commitment formats. */
export const maxFeeInputs = (formats: readonly ChannelFormat[]): number =>
  MAX_FEE_INPUTS[formats.includes('zero_fee') ? 'zero_fee' : 'anchors'];

/**
 * Returns the amounts of the extra outputs to split off a transaction's change, so that the fee reserve is spread over
 * several UTXOs. Having several UTXOs lets us fee-bump channel closes in parallel. It also keeps the next payment from
 * turning the whole reserve into unconfirmed change.
 *
 * `left` lists the wallet UTXOs that the transaction does not spend. The result has at least `minCount` entries if
 * `changeSat` is large enough.
 */
export function reserveUtxos(
  reserveSat: Sat,
  changeSat: Sat,
  left: readonly { readonly amountSat: Sat }[],
  minCount = 0,
): Sat[] {
  if (reserveSat === 0n) return [];
  const missing = RESERVE_UTXOS - 1 - left.filter(({ amountSat }) => amountSat >= RESERVE_PER_CHANNEL_SAT).length;
  const utxoSat = maxOf(
    minOf(maxOf(reserveSat, USUAL_UTXO_SAT), changeSat / BigInt(RESERVE_UTXOS)),
    RESERVE_PER_CHANNEL_SAT,
  );
  const count = Math.min(Math.max(missing, minCount), Number(changeSat / utxoSat) - 1);
  return Array<Sat>(Math.max(count, 0)).fill(utxoSat);
}

/** Returns a warning for the node's owner if the wallet cannot cover its fee reserve. */
export function feeReserveWarning({ neededSat, availableSat }: FeeReserve): string | undefined {
  if (availableSat >= neededSat) return undefined;
  return `the wallet has ${formatSat(availableSat)} of the ${formatSat(neededSat)} that it needs for fees when channels close`;
}

/**
 * Builds the error for a payment that would dip into the wallet's fee reserve. `sendableSat` is the largest amount that
 * can be sent instead, and `neededSat` is the payment with its fee.
 */
export function reserveError(reserveSat: Sat, sendableSat: Sat, neededSat?: Sat): WalletError {
  return new WalletError(
    'fee_reserve',
    `the wallet keeps ${formatSat(reserveSat)} to pay fees when channels close (channel.fee_reserve_sat, or more if the HTLCs in flight need it): ` +
      `${sendableSat > 0n ? `at most ${formatSat(sendableSat)}` : 'nothing'} can be sent now`,
    { reserveSat, sendableSat, ...(neededSat !== undefined && { neededSat }) },
  );
}
