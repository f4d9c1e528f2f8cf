/** These functions give the price of a channel, and what it may cost the LSP on chain. */
import { openingFeeMsat, type OpeningFeeParams } from '../../protocols/lsps/lsps2.ts';
import { maxOf, sumOf, type Msat, type Sat } from '../../protocols/units.ts';
import type { ChannelPolicy } from '../channel/policy.ts';
import { htlcTransactionWeight, openerCost } from '../commitment/fees.ts';

/** The weights of a funding transaction with one input and change, and of a cooperative close with two outputs. */
const FUNDING_WEIGHT = 612;
const CLOSING_WEIGHT = 676;
/**
 * After a force close, the wallet pays for the CPFP transaction, for a fee input and change per HTLC, and for sweeps.
 */
const CPFP_WEIGHT = 720;
const COIN_AND_CHANGE_WEIGHT = 396;
const SWEEP_WEIGHT = 490;

const feeSat = (weight: number, feeratePerKw: number): Sat => BigInt(Math.ceil((weight * feeratePerKw) / 1_000));

/** Returns the fees for opening a channel and closing it cooperatively. */
export const chainCostSat = (feeratePerKw: number, fundingFeeSat: Sat = feeSat(FUNDING_WEIGHT, feeratePerKw)): Sat =>
  fundingFeeSat + feeSat(CLOSING_WEIGHT, feeratePerKw);

/**
 * Returns what a force close with this many expired HTLCs costs beyond a cooperative close. An HTLC below the buyer's
 * dust limit costs its whole amount, which at low feerates is more than the fees (BOLT 3, "Trimmed Outputs").
 */
export function forceCloseExtraSat(feeratePerKw: number, numHtlcs: number, policy: ChannelPolicy): Sat {
  const htlcWeight = htlcTransactionWeight('anchors', 'offered') + COIN_AND_CHANGE_WEIGHT + SWEEP_WEIGHT;
  const weight = CPFP_WEIGHT + SWEEP_WEIGHT - CLOSING_WEIGHT;
  const feesSat = (untrimmed: number): Sat =>
    openerCost('anchors', feeratePerKw, untrimmed) + feeSat(weight + untrimmed * htlcWeight, feeratePerKw);
  return maxOf(feesSat(numHtlcs), feesSat(0) + BigInt(numHtlcs) * policy.maxDustLimitSatoshis);
}

export const priceSat = (
  { feeBaseSat, feePpm }: { readonly feeBaseSat: Sat; readonly feePpm: number },
  capacitySat: Sat,
  feeratePerKw: number,
): Sat => feeBaseSat + (capacitySat * BigInt(feePpm) + 999_999n) / 1_000_000n + chainCostSat(feeratePerKw);

/**
 * Returns the fee for a payment whose amount the payer chose. ldk-node applies the proportion to the amount that
 * arrives, and refuses more. The bLIP lets an LSP deduct less than its formula gives, so this node does.
 */
export function variableFeeMsat(params: OpeningFeeParams, paymentMsat: Msat): Msat | undefined {
  if (openingFeeMsat(params, paymentMsat) === undefined) return undefined;
  const proportional = BigInt(params.proportional);
  return maxOf(params.min_fee_msat, (paymentMsat * proportional) / (1_000_000n + proportional));
}

/**
 * Returns each part's share of the fee, or undefined if the parts cannot all keep `minimumMsat` (bLIP 52, "5. Channel
 * Opening And Forwarding"). The shares are proportional to what each part has above that minimum.
 */
export function feeShares(amountsMsat: readonly Msat[], feeMsat: Msat, minimumMsat: Msat): Msat[] | undefined {
  const spare = amountsMsat.map((amountMsat) => amountMsat - maxOf(minimumMsat, 1n));
  let spareLeftMsat = sumOf(spare);
  let feeLeftMsat = feeMsat;
  if (spareLeftMsat < feeMsat || spare.some((spareMsat) => spareMsat < 0n)) return undefined;
  return spare.map((spareMsat) => {
    const shareMsat = spareMsat === 0n ? 0n : (feeLeftMsat * spareMsat) / spareLeftMsat;
    feeLeftMsat -= shareMsat;
    spareLeftMsat -= spareMsat;
    return shareMsat;
  });
}
