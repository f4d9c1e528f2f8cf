import { channelIdOf } from '../../../machines/channel/context.ts';
import type { ChannelData, Funding } from '../../../machines/channel/data.ts';
import type { Refusal } from '../../../machines/channel/events.ts';
import { withFunding } from '../../../machines/channel/opening/rules.ts';
import { attemptsOf } from '../../../machines/channel/splice/attempts.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
/**
 * Twins are channels with the same channel id or funding outpoint, of which at most one is real. The opener names both
 * in `funding_created`, and the accepter can check them only once the funding transaction confirms.
 */
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { ChannelTable, KeysOf } from './channel-table.ts';
import type { LiveChannel } from './live-channel.ts';

/** Returns the present funding outpoint, those before a splice, and those of pending splices and RBF attempts. */
export const fundingsOf = (data: ChannelData): Funding[] =>
  [data, ...(data.formerFundings ?? []), ...attemptsOf(data)].flatMap(({ funding }) => funding ?? []);

const namesOf = (data: ChannelData): string[] => [hexOf(channelIdOf(data)), ...fundingsOf(data).map(outpointKey)];
const namesOfLive: KeysOf<string> = ({ data }) => namesOf(data);

const [CLAIMED, TRUSTED, VERIFIED] = [0, 1, 2];

/** Ranks the evidence that the funding output is this channel's: we have seen it, trust the peer, or have only its word. */
function evidenceOf({ funding, isOpener, dualFunding, shortChannelId, isZeroConf }: ChannelData): number {
  if (funding === undefined) return CLAIMED;
  if (isOpener || dualFunding !== undefined || shortChannelId !== undefined) return VERIFIED;
  return isZeroConf === true ? TRUSTED : CLAIMED;
}

export const isFundingVerified = (data: ChannelData): boolean => evidenceOf(data) === VERIFIED;

/** Leaves out each channel that has a twin with better evidence among `channels`. */
export function withoutFalseTwins<T>(channels: readonly T[], dataOf: (channel: T) => ChannelData): T[] {
  const best = new Map<string, number>();
  for (const data of channels.map(dataOf))
    for (const name of namesOf(data)) best.set(name, Math.max(best.get(name) ?? CLAIMED, evidenceOf(data)));
  const isBest = (data: ChannelData): boolean => namesOf(data).every((name) => best.get(name) === evidenceOf(data));
  return channels.filter((channel) => isBest(dataOf(channel)));
}

/**
 * Refuses a `funding_created` that would make a twin, since an id must identify one channel (BOLT 2, "Definition of
 * channel_id"). Another peer's mere claim is no reason to refuse, or a false channel could keep out the real one. The
 * confirmation of the funding transaction then ends the false one.
 */
export function twinRefusal(
  channels: Pick<ChannelTable, 'withKey'>,
  channel: LiveChannel,
  message: MessageOf<'funding_created'>,
): Refusal | undefined {
  if (channel.lifecycle !== 'opening') return undefined;
  const twin = namesOf(withFunding(channel.data, message))
    .flatMap((name) => channels.withKey(namesOfLive, name))
    .find((other) => other !== channel && (other.nodeId === channel.nodeId || evidenceOf(other.data) > CLAIMED));
  return (
    twin && {
      reason: `the peer named the funding outpoint or the id of the channel ${hexOf(channelIdOf(twin.data))}`,
      peerText: peerText`expected a funding outpoint and a channel id that are not in use`,
    }
  );
}
