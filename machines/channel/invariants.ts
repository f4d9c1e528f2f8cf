/**
 * Checks the invariants listed in `channel.machine.ts` after each event in a running node. No peer can make a check
 * fail, so a failure means a bug in Runnel. The checks detect only violations that the event introduced, because a
 * channel whose stored state is already wrong must still be able to close.
 */
import { toMsat, type Msat } from '../../protocols/units.ts';
import type { HtlcTable } from '../htlc/htlc-table.ts';
import type { ChannelData } from './data.ts';
import type { ChannelEffect } from './effects.ts';
import { hasForceClosed } from './lifecycle.ts';

/**
 * The values that the checks need from before the event. `settledMsat` is copied because the HTLC table is mutated in
 * place.
 */
export interface StateBefore {
  readonly data: ChannelData;
  readonly settledMsat: Msat;
}

interface StateAfter {
  readonly data: ChannelData;
  readonly htlcs: Pick<HtlcTable, 'get' | 'settledMsat'>;
}

/** Returns the invariant that an event has broken, as a sentence, or undefined. */
export function brokenInvariant(
  before: StateBefore,
  after: StateAfter,
  effects: readonly { readonly effect: ChannelEffect }[],
): string | undefined {
  const broken = valueViolation(before, after) ?? numberViolation(before.data, after.data);
  if (broken !== undefined) return broken;
  for (const { effect } of effects) {
    // An HTLC that timed out on chain stays in the table, so `forwardViolation` checks that case instead.
    const isGone =
      effect.type === 'htlcFailed' || (effect.type === 'htlcReturned' && effect.code === 'temporary_channel_failure');
    if (isGone && after.htlcs.get('offered', effect.htlc.id) !== undefined)
      return `HTLC ${effect.htlc.id} was reported as failed while the channel still offers it`;
  }
  return undefined;
}

/** Returns the capacity minus both balances, which should be 0. The balances still include pending HTLCs. */
export const unownedMsat = ({ fundingSatoshis, toLocalMsat, toRemoteMsat }: ChannelData): Msat =>
  toMsat(fundingSatoshis) - toLocalMsat - toRemoteMsat;

/** Balances mean nothing before the peer's first signature, or after data loss. */
const hasBalances = ({ localSignatures, isRecovered }: ChannelData): boolean =>
  localSignatures !== undefined && !isRecovered;

function valueViolation(before: StateBefore, { data, htlcs }: StateAfter): string | undefined {
  if (!hasBalances(data)) return undefined;
  const hadBalances = hasBalances(before.data);
  if (unownedMsat(data) !== (hadBalances ? unownedMsat(before.data) : 0n))
    return `the balances of ${data.toLocalMsat} and ${data.toRemoteMsat} msat are not the capacity of ${data.fundingSatoshis} sat`;
  // A splice or an RBF attempt changes the balances too.
  if (!hadBalances || data.funding !== before.data.funding) return undefined;
  const changeMsat = data.toLocalMsat - before.data.toLocalMsat;
  const settledMsat = htlcs.settledMsat - before.settledMsat;
  return changeMsat === settledMsat
    ? undefined
    : `our balance changed by ${changeMsat} msat, but the settled HTLCs amount to ${settledMsat} msat`;
}

const RISING = ['localCommitmentNumber', 'remoteCommitmentNumber', 'remoteRevocations'] as const;

function numberViolation(before: ChannelData, after: ChannelData): string | undefined {
  for (const name of RISING)
    if (after[name] < before[name]) return `${name} fell from ${before[name]} to ${after[name]}`;
  const { localCommitmentNumber: number } = before;
  if (after.localCommitmentNumber === number) return undefined;
  // The signer reveals the secret of any commitment below this number, so the number must never advance without new
  // signatures.
  if (after.localCommitmentNumber > number + 1 || after.localSignatures === before.localSignatures)
    return `our commitment ${number} was revoked without the peer's signatures for its replacement`;
  return hasForceClosed(before) ? `our commitment ${number} was revoked after its broadcast` : undefined;
}
