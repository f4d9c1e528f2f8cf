/** Computes the balances, the fee and the weight of a channel's commitment. */
import { commitmentSpec } from '../../../machines/channel/commitments/balances.ts';
import { formatOf } from '../../../machines/channel/opening/channel-type.ts';
import { ANCHOR_SAT, MAX_SHARED_ANCHOR_SAT, openerCost } from '../../../machines/commitment/fees.ts';
import type { CommitmentHtlc } from '../../../machines/commitment/spec.ts';
import { maxOf, minOf, sumOf, toMsat, toSatFloor, type Msat, type Sat } from '../../../protocols/units.ts';
import type { LiveChannel } from './live-channel.ts';

/** The weights of a commitment without outputs, and of each kind of output (BOLT 3, "Appendix A: Expected Weights"). */
const WEIGHT = { base: 428, p2wsh: 172, p2wpkh: 124, sharedAnchor: 52 } as const;

export interface Figures {
  /** The opener's balance is less the fee of the commitment and its anchors. */
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  readonly htlcs: readonly CommitmentHtlc[];
  /** The part of the capacity that no output has, which includes dust. */
  readonly commitFee: Sat;
  readonly commitWeight: bigint;
  readonly feePerKw: bigint;
}

/** Describes our latest commitment without building it, which would derive keys for each channel of a list. */
export function figuresOf({ data, htlcs: table }: LiveChannel): Figures {
  const format = formatOf(data);
  const { toLocalMsat, toRemoteMsat, htlcs, feeratePerKw } = commitmentSpec(data, table, 'local', 'latest');
  const hasOutput = (amountSat: Sat): boolean => amountSat >= data.local.dustLimitSatoshis;
  const htlcsSat = htlcs.map(({ amountMsat }) => toSatFloor(amountMsat)).filter(hasOutput);
  const costMsat = toMsat(openerCost(format, feeratePerKw, htlcsSat.length));
  const localMsat = maxOf(0n, toLocalMsat - (data.isOpener ? costMsat : 0n));
  const remoteMsat = maxOf(0n, toRemoteMsat - (data.isOpener ? 0n : costMsat));
  const balancesSat = [localMsat, remoteMsat].map(toSatFloor).filter(hasOutput);
  const outputsSat = [...balancesSat, ...htlcsSat];
  const restSat = data.fundingSatoshis - sumOf(outputsSat);
  // BOLT 3, "Commitment Transaction Outputs": a side has an anchor if it has a balance output, or if any HTLC has one.
  const numAnchors = htlcsSat.length > 0 ? 2 : balancesSat.length;
  const toRemoteSaving = hasOutput(toSatFloor(remoteMsat)) ? WEIGHT.p2wsh - WEIGHT.p2wpkh : 0;
  const [anchorsSat, moreWeight] =
    format === 'zero_fee'
      ? [minOf(restSat, MAX_SHARED_ANCHOR_SAT), WEIGHT.sharedAnchor - toRemoteSaving]
      : [BigInt(numAnchors) * ANCHOR_SAT, numAnchors * WEIGHT.p2wsh];
  const commitWeight = BigInt(WEIGHT.base + outputsSat.length * WEIGHT.p2wsh + moreWeight);
  // A backup holds no commitment.
  const commitFee = data.isRecovered ? 0n : restSat - anchorsSat;
  return { localMsat, remoteMsat, htlcs, commitFee, commitWeight, feePerKw: BigInt(feeratePerKw) };
}
