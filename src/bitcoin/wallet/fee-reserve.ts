import type { ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import { maxOf, minOf, type Sat } from '../../../protocols/units.ts';
import { feeFor, INPUT_WEIGHT, largestFirst, sumOf } from './coin-selection.ts';
import { WalletError } from './errors.ts';
import type { FeeReserve } from './types.ts';

export const RESERVE_PER_CHANNEL_SAT = 10_000n;
const MAX_RESERVE_SAT = 100_000n;
/** The wallet wants this many coins, and a coin that it makes for the reserve has this amount if the change allows it. */
const RESERVE_COINS = 3;
const USUAL_COIN_SAT = 50_000n;
/**
 * So many UTXOs fit into one CPFP transaction. That of a zero-fee commitment has at most 1,000 vB (BIP 431, rule 5). With
 * anchors it may need Bitcoin Core's CPFP carve-out, which allows 10,000 vB.
 */
export const MAX_FEE_INPUTS: Readonly<Record<ChannelFormat, number>> = { anchors: 140, zero_fee: 12 };

type Amount = { readonly amountSat: Sat };

/**
 * Returns how much the wallet keeps for channels with anchors, in satoshis. Their commitments pay little, and their
 * HTLC transactions no fee (BOLT 3, "HTLC-Timeout and HTLC-Success Transactions"), so the wallet pays when they must be
 * in a block in time. The amounts are lnd's.
 */
export function feeReserveSat(anchorChannels: number): Sat {
  const wantedSat = RESERVE_PER_CHANNEL_SAT * BigInt(anchorChannels);
  return wantedSat < MAX_RESERVE_SAT ? wantedSat : MAX_RESERVE_SAT;
}

/**
 * Returns how much the `maxInputs` largest of these UTXOs can pay in fees. The reserve allows for the inputs of a few, and
 * each further one pays for its own. So the tiny UTXOs that anybody can send add next to nothing.
 */
export function worthForFees(utxos: readonly Amount[], feeratePerKw: number, maxInputs: number): Sat {
  const inputSat = feeFor(INPUT_WEIGHT, feeratePerKw);
  const worthy = utxos.filter(({ amountSat }) => amountSat > inputSat);
  const usable = worthy.length > maxInputs ? largestFirst(worthy).slice(0, maxInputs) : worthy;
  return sumOf(usable) - inputSat * BigInt(Math.max(usable.length - RESERVE_COINS, 0));
}

/** Returns how many UTXOs can pay for the commitment of any of these formats. */
export const maxFeeInputs = (formats: readonly ChannelFormat[]): number =>
  MAX_FEE_INPUTS[formats.includes('zero_fee') ? 'zero_fee' : 'anchors'];

/**
 * Returns the amounts of the coins that a transaction should add to the wallet, out of `changeSat`. With several coins,
 * channels can close side by side, and the next payment need not make the whole reserve unconfirmed. `left` are the
 * coins that the transaction leaves alone. It adds `leastCount` coins in any case, if the change allows that.
 */
export function reserveCoins(
  reserveSat: Sat,
  changeSat: Sat,
  left: readonly { readonly amountSat: Sat }[],
  leastCount = 0,
): Sat[] {
  if (reserveSat === 0n) return [];
  const missing = RESERVE_COINS - 1 - left.filter(({ amountSat }) => amountSat >= RESERVE_PER_CHANNEL_SAT).length;
  const coinSat = maxOf(
    minOf(maxOf(reserveSat, USUAL_COIN_SAT), changeSat / BigInt(RESERVE_COINS)),
    RESERVE_PER_CHANNEL_SAT,
  );
  const count = Math.min(Math.max(missing, leastCount), Number(changeSat / coinSat) - 1);
  return Array<Sat>(Math.max(count, 0)).fill(coinSat);
}

/** Returns the warning for the owner while the reserve is too small. */
export function feeReserveWarning({ neededSat, availableSat }: FeeReserve): string | undefined {
  if (availableSat >= neededSat) return undefined;
  return `the wallet has ${availableSat} of the ${neededSat} sat that it needs for fees when channels close`;
}

/** The error of a payment that would use the reserve. `sendableSat` can be paid without it. */
export function reserveError(reserveSat: Sat, sendableSat: Sat, hasChange = false): WalletError {
  const advice = hasChange
    ? 'deposit more, or wait until a block holds the change of earlier transactions,'
    : 'deposit more';
  return new WalletError(
    'fee_reserve',
    `the wallet keeps ${reserveSat} sat to pay fees when channels close (10000 sat for each up to 100000 sat, or what the HTLCs in flight need): ` +
      `${sendableSat > 0n ? `at most ${sendableSat} sat` : 'nothing'} can be sent now; ${advice} to send more`,
    { reserveSat, sendableSat },
  );
}
