/**
 * Checks a channel's invariants after each event in a running node. The invariants are listed in `channel.machine.ts`.
 * No peer can make a check fail, so a failure means a bug in Runnel.
 *
 * The checks ignore any violation that existed before the event. Otherwise a channel whose stored state is already
 * wrong would fail the checks on every event, and we could not close it.
 */
import { toMsat, type Msat } from '../../protocols/units.ts';
import type { HtlcTable } from '../htlc/htlc-table.ts';
import type { ChannelData } from './data.ts';
import type { ChannelEffect } from './effects.ts';
import { hasForceClosed } from './lifecycle.ts';

/**
 * The channel's state before an event. The invariant checks compare it with the state after the event. Events mutate
 * the HTLC table in place, so we copy the table's `settledMsat` instead of keeping a reference to the table.
 */
export interface StateBefore {
  readonly data: ChannelData;
  readonly settledMsat: Msat;
  /** True if the event says that the peer's latest commitment was never signed. */
  readonly isUnsigned?: boolean;
}

interface StateAfter {
  readonly data: ChannelData;
  readonly htlcs: Pick<HtlcTable, 'get' | 'settledMsat'>;
}

/** Returns a description of the invariant that the event broke, or undefined if the event broke none. */
export function brokenInvariant(
  before: StateBefore,
  after: StateAfter,
  effects: readonly { readonly effect: ChannelEffect }[],
): string | undefined {
  const broken = valueViolation(before, after) ?? numberViolation(signedOf(before), after.data);
  if (broken !== undefined) return broken;
  for (const { effect } of effects) {
    // Check that any HTLC reported as failed has been removed from the HTLC table. We skip HTLCs that timed out on
    // chain, because they stay in the table. `forwardViolation` checks those HTLCs instead.
    const isGone =
      effect.type === 'htlcFailed' || (effect.type === 'htlcReturned' && effect.code === 'temporary_channel_failure');
    if (isGone && after.htlcs.get('offered', effect.htlc.id) !== undefined)
      return `HTLC ${effect.htlc.id} was reported as failed while the channel still offers it`;
  }
  return undefined;
}

/**
 * Returns the capacity minus the sum of both balances. The result should always be 0. This holds even while HTLCs are
 * pending, because the stored balances still include the amounts of those HTLCs.
 */
export const unownedMsat = ({ fundingSatoshis, toLocalMsat, toRemoteMsat }: ChannelData): Msat =>
  toMsat(fundingSatoshis) - toLocalMsat - toRemoteMsat;

/**
 * Returns whether the stored balances are meaningful. They are meaningless if the peer has not yet signed our first
 * commitment, or if the channel was rebuilt from a backup.
 */
const hasBalances = ({ localSignatures, isRecovered }: ChannelData): boolean =>
  localSignatures !== undefined && !isRecovered;

function valueViolation(before: StateBefore, { data, htlcs }: StateAfter): string | undefined {
  if (!hasBalances(data)) return undefined;
  const hadBalances = hasBalances(before.data);
  if (unownedMsat(data) !== (hadBalances ? unownedMsat(before.data) : 0n))
    return `the balances of ${data.toLocalMsat} and ${data.toRemoteMsat} msat are not the capacity of ${data.fundingSatoshis} sat`;
  // Skip the next check if the funding output changed: a splice or an RBF attempt changes the balances without settling
  // any HTLC.
  if (!hadBalances || data.funding !== before.data.funding) return undefined;
  const changeMsat = data.toLocalMsat - before.data.toLocalMsat;
  const settledMsat = htlcs.settledMsat - before.settledMsat;
  return changeMsat === settledMsat
    ? undefined
    : `our balance changed by ${changeMsat} msat, but the settled HTLCs amount to ${settledMsat} msat`;
}

const signedOf = ({ data, isUnsigned }: StateBefore): ChannelData =>
  isUnsigned === true ? { ...data, remoteCommitmentNumber: data.remoteRevocations } : data;

const RISING = ['localCommitmentNumber', 'remoteCommitmentNumber', 'remoteRevocations'] as const;

function numberViolation(before: ChannelData, after: ChannelData): string | undefined {
  for (const name of RISING)
    if (after[name] < before[name]) return `${name} fell from ${before[name]} to ${after[name]}`;
  const { localCommitmentNumber: number } = before;
  if (after.localCommitmentNumber === number) return undefined;
  // Advancing `localCommitmentNumber` lets the signer reveal the secrets of all our earlier commitments. So the number
  // may advance only by one, and only together with the peer's signatures for the new commitment.
  if (after.localCommitmentNumber > number + 1 || after.localSignatures === before.localSignatures)
    return `our commitment ${number} was revoked without the peer's signatures for its replacement`;
  return hasForceClosed(before) ? `our commitment ${number} was revoked after its broadcast` : undefined;
}
