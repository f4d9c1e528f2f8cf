import type { ChannelData } from '../../../machines/channel/data.ts';
import { onEachOpening } from '../../../machines/channel/dual-funding/funding-views.ts';
import { onSplice, splicesOf } from '../../../machines/channel/splice/funding-views.ts';
import type { BuiltCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import { ANCHOR_SAT, commitmentFee, MAX_SHARED_ANCHOR_SAT } from '../../../machines/commitment/fees.ts';
import { FORMATS } from '../../../machines/commitment/formats.ts';
import type { CommitmentSpec } from '../../../machines/commitment/spec.ts';
import { minOf, toMsat, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { AuditError } from './errors.ts';

/**
 * Checks that the balances of a channel add up to its capacity on each funding, as soon as it has balances. Throws
 * `AuditError`.
 */
export function expectWhole(data: ChannelData): void {
  expectWholeOn(data);
  for (const splice of splicesOf(data)) expectWholeOn(onSplice(data, splice));
  onEachOpening(data).forEach(expectWholeOn);
}

function expectWholeOn(data: ChannelData): void {
  const { toLocalMsat, toRemoteMsat, fundingSatoshis, localSignatures, isRecovered } = data;
  if ((isRecovered || localSignatures === undefined) && toLocalMsat === 0n && toRemoteMsat === 0n) return;
  if (isRecovered)
    throw unbalanced(
      `expected no balances of a channel that was restored from a backup, got ${formatMsat(toLocalMsat)} and ${formatMsat(toRemoteMsat)}`,
    );
  const capacityMsat = toMsat(fundingSatoshis);
  // If a reorg removes a locked splice or the first funding, a side may have spent more than it has on the other one.
  const mayOwe =
    localSignatures === undefined && (data.fundingSpend ?? data.ending ?? data.otherOpenings) !== undefined;
  if ((mayOwe || (toLocalMsat >= 0n && toRemoteMsat >= 0n)) && toLocalMsat + toRemoteMsat === capacityMsat) return;
  throw unbalanced(
    `expected balances that add up to ${formatMsat(capacityMsat)}, got ${formatMsat(toLocalMsat)} and ${formatMsat(toRemoteMsat)}`,
  );
}

/**
 * Checks to the millisatoshi that a commitment loses nothing. Its balances and HTLCs must add up to the capacity. The
 * amount that its outputs leave to the miners must be the fee, the anchors that it does not have, and the amounts that
 * are too small for an output. All this is counted independently of the code that builds commitments. Throws
 * `AuditError`.
 */
export function expectConserved(spec: CommitmentSpec, built: BuiltCommitment): void {
  const { parameters, commitmentNumber, outputs, htlcs, trimmedHtlcs } = built;
  const capacityMsat = toMsat(parameters.fundingSatoshis);
  const name = `commitment ${commitmentNumber}`;
  const heldMsat = spec.htlcs.reduce((sum, { amountMsat }) => sum + amountMsat, spec.toLocalMsat + spec.toRemoteMsat);
  if (heldMsat !== capacityMsat)
    throw unbalanced(
      `${name}: expected balances and HTLCs of ${formatMsat(capacityMsat)}, got ${formatMsat(heldMsat)}`,
    );
  if (htlcs.length + trimmedHtlcs.length !== spec.htlcs.length) {
    throw unbalanced(
      `${name}: expected ${spec.htlcs.length} HTLCs, got ${htlcs.length} with an output and ${trimmedHtlcs.length} without`,
    );
  }
  const paidMsat = outputs.reduce((sum, { amountSat }) => sum + toMsat(amountSat), 0n);
  const leftMsat = capacityMsat - paidMsat;
  const owedMsat = feeMsat(spec, built) + tooSmallMsat(spec, built);
  if (leftMsat !== owedMsat || toMsat(built.feeSatoshis) !== leftMsat) {
    throw unbalanced(
      `${name}: expected ${formatMsat(owedMsat)} to be left to the miners (fee, trimmed dust, fractions), got ${formatMsat(leftMsat)}`,
    );
  }
}

/**
 * Returns what the opener pays for the fee and each side's anchor. Only the fee and missing anchors are left to the
 * miners, since an existing anchor keeps its amount. A shared anchor takes its amount from what is too small for an output.
 */
const costMsat = ({ feeratePerKw }: CommitmentSpec, { parameters: { format }, htlcs }: BuiltCommitment): Msat =>
  toMsat(
    commitmentFee(format, feeratePerKw, htlcs.length) + (FORMATS[format].anchors === 'each' ? 2n * ANCHOR_SAT : 0n),
  );

function feeMsat(spec: CommitmentSpec, built: BuiltCommitment): Msat {
  const count = (...kinds: string[]): bigint => BigInt(built.outputs.filter(({ kind }) => kinds.includes(kind)).length);
  const sharedMsat = count('shared_anchor') * minOf(tooSmallMsat(spec, built), toMsat(MAX_SHARED_ANCHOR_SAT));
  return costMsat(spec, built) - count('local_anchor', 'remote_anchor') * toMsat(ANCHOR_SAT) - sharedMsat;
}

/**
 * Returns the amounts that are too small for an output: trimmed HTLCs, the fractions of other HTLCs, and balances
 * without an output or their fractions.
 */
function tooSmallMsat(spec: CommitmentSpec, built: BuiltCommitment): Msat {
  const {
    parameters: { localIsOpener },
    outputs,
    htlcs,
    trimmedHtlcs,
  } = built;
  const left = (ownMsat: Msat, paysCost: boolean, kind: 'to_local' | 'to_remote'): Msat => {
    const output = outputs.find((candidate) => candidate.kind === kind);
    return ownMsat - (paysCost ? costMsat(spec, built) : 0n) - toMsat(output?.amountSat ?? 0n);
  };
  const trimmed = trimmedHtlcs.reduce((sum, { amountMsat }) => sum + amountMsat, 0n);
  const fractions = htlcs.reduce((sum, { htlc }) => sum + (htlc.amountMsat % 1000n), 0n);
  return (
    trimmed +
    fractions +
    left(spec.toLocalMsat, localIsOpener, 'to_local') +
    left(spec.toRemoteMsat, !localIsOpener, 'to_remote')
  );
}

const unbalanced = (message: string): AuditError => new AuditError('audit_balance', message);
