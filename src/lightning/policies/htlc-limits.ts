/** The smallest and the largest HTLC that we forward over a channel. */
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ForwardingPolicy } from '../../../machines/forwarding/rules.ts';
import { maxOf, minOf, toMsat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { ChosenPolicy } from './forwarding-policies.ts';
import { PolicyChoiceError } from './policy-choice.ts';

type Limits = Pick<ForwardingPolicy, 'htlcMinimumMsat' | 'htlcMaximumMsat'>;
type ChosenLimits = Pick<ChosenPolicy, keyof Limits>;
type Channel = Pick<ChannelData, 'fundingSatoshis' | 'remote'>;

/**
 * Returns the owner's limits, narrowed to what the channel allows now (BOLT 7, "The `channel_update` Message"). A
 * splice-out can leave the maximum below the minimum. The channel then forwards nothing.
 */
export function htlcLimits({ fundingSatoshis, remote }: Channel, chosen: ChosenLimits = {}): Limits {
  const capacityMsat = toMsat(fundingSatoshis);
  const allowedMsat = minOf(capacityMsat, remote?.maxHtlcValueInFlightMsat ?? capacityMsat);
  return {
    htlcMinimumMsat: maxOf(remote?.htlcMinimumMsat ?? 0n, chosen.htlcMinimumMsat ?? 0n),
    htlcMaximumMsat: minOf(allowedMsat, chosen.htlcMaximumMsat ?? allowedMsat),
  };
}

/** Throws `PolicyChoiceError` unless the channel allows the limits that `changes` sets. `name` names the channel. */
export function requireHtlcLimits(channel: Channel, name: string, now: ChosenLimits, changes: ChosenLimits): void {
  const { htlcMinimumMsat: minMsat, htlcMaximumMsat: maxMsat } = changes;
  if (minMsat === undefined && maxMsat === undefined) return;
  const refuse = (problem: string): never => {
    throw new PolicyChoiceError(`channel ${name}: ${problem}`);
  };
  const allowed = htlcLimits(channel);
  if (minMsat !== undefined && minMsat < allowed.htlcMinimumMsat) {
    const least = `${formatMsat(allowed.htlcMinimumMsat)}, the peer's htlc_minimum_msat`;
    refuse(`expected a minimum HTLC of at least ${least}, got ${formatMsat(minMsat)}`);
  }
  if (maxMsat !== undefined && maxMsat > allowed.htlcMaximumMsat) {
    const isCapacity = allowed.htlcMaximumMsat === toMsat(channel.fundingSatoshis);
    const limit = isCapacity ? "the channel's capacity" : "the peer's max_htlc_value_in_flight_msat";
    refuse(
      `expected a maximum HTLC of at most ${formatMsat(allowed.htlcMaximumMsat)}, ${limit}, got ${formatMsat(maxMsat)}`,
    );
  }
  if (maxMsat === 0n) refuse('expected a maximum HTLC above 0 msat; to stop all forwards, use --forwarding off');
  const { htlcMinimumMsat, htlcMaximumMsat } = htlcLimits(channel, { ...now, ...changes });
  if (htlcMinimumMsat > htlcMaximumMsat)
    refuse(
      `the minimum HTLC, ${formatMsat(htlcMinimumMsat)}, would exceed the maximum, ${formatMsat(htlcMaximumMsat)}`,
    );
}
