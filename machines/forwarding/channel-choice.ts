/**
 * BOLT 4, "Non-strict Forwarding": an HTLC may be forwarded over any channel to the next peer, not only the channel
 * named in its onion. An lnd payer assumes that we try all of these channels. After a single failure, lnd therefore
 * avoids every channel between us and that peer.
 */
import type { Admission } from './peer-share.ts';
import { forwardingFailure, type HtlcTerms, type OutgoingChannel } from './rules.ts';

export type Candidate = Omit<OutgoingChannel, 'channelUpdate'>;

export interface Choice {
  readonly channel: Candidate;
  readonly admission: Admission;
}

export interface ChoiceFacts {
  readonly incoming: HtlcTerms;
  readonly outgoing: HtlcTerms;
  readonly blockHeight: number;
  readonly isBlinded: boolean;
  /** The channel that the onion names. Undefined if a blinded path names only the next node. */
  readonly named: Candidate | undefined;
  /**
   * Returns all channels to the next node, best first. Called only if the channel specified in the onion (`named`)
   * cannot be used right away.
   */
  readonly toPeer: () => readonly Candidate[];
  /** The indexes of the channels that have refused this HTLC. */
  readonly refusedBy: readonly number[];
  /** Returns whether the incoming peer's jamming limits allow another forward over this channel (see peer-share.ts). */
  readonly admissionTo: (channelIndex: number) => Admission;
}

const NO_UPDATE = new Uint8Array();

/**
 * Chooses the next outgoing channel to try, if any. The HTLC must satisfy two policies:
 * - The policy of the chosen channel, so that we never undercharge.
 * - The policy of the channel named in the onion. Otherwise a payer could offer too low a fee for the named channel,
 *   and learn from a successful forward that we also have a private channel to that peer.
 */
export function chooseChannel(facts: ChoiceFacts): Choice | undefined {
  const { incoming, outgoing, blockHeight, isBlinded, named, toPeer, refusedBy, admissionTo } = facts;
  const takes = (channel: Candidate): boolean =>
    forwardingFailure(incoming, outgoing, { channelUpdate: NO_UPDATE, ...channel }, blockHeight, isBlinded) ===
    undefined;
  const choicesOf = (channels: readonly Candidate[]): Choice[] =>
    channels
      .filter((channel) => !refusedBy.includes(channel.channelIndex) && takes(channel))
      .map((channel) => ({ channel, admission: admissionTo(channel.channelIndex) }));
  const asNamed = choicesOf(named === undefined ? [] : [named]);
  if (asNamed[0]?.admission === 'pass') return asNamed[0];
  if (named !== undefined && !takes({ ...named, isDisabled: false, isSwitchedOff: false, isUsable: true }))
    return undefined;
  const choices = [...asNamed, ...choicesOf(toPeer().filter((each) => each.channelIndex !== named?.channelIndex))];
  const first = (wanted: Admission): Choice | undefined => choices.find(({ admission }) => admission === wanted);
  return first('pass') ?? first('wait') ?? choices[0];
}
