import { listed } from '../../../common/listed.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { hasLostState } from '../../../lightning/towers/tower-link.ts';
import type { TowerStanding } from '../../../lightning/towers/towers.ts';
import type { Output } from '../../contract.ts';
import { isWorking } from '../cover-view.ts';

type ChannelCover = NonNullable<Output<'channel'>['cover']>;

/** Says which of the node's towers would punish the peer of a channel whose funding is not spent. */
export function channelCover(all: readonly TowerStanding[], channel: LiveChannel): ChannelCover {
  const towers = all
    .filter((tower) => isWorking(tower) && tower.covers(channel))
    .map(({ name, isOwn }) => ({ name, own: isOwn }));
  const covered = towers.length > 0;
  return { covered, towers, text: covered ? coveredText(towers) : exposedText(all, channel) };
}

function coveredText(towers: ChannelCover['towers']): string {
  const names = listed(towers.map(({ name, own }) => (own ? `${name} (own)` : name)));
  return `Covered while you are away by ${names}${towers.some(({ own }) => own) ? '' : ', but for HTLCs'}`;
}

function exposedText(all: readonly TowerStanding[], channel: LiveChannel): string {
  const who = all.length === 0 ? 'No tower watches this channel' : 'No tower is known to watch this channel';
  if (hasLostState(channel))
    return `${who}, whose latest states this node has lost: keep this node online until the peer has closed it`;
  if (channel.data.remoteRevocations === 0) return `${who}; the peer has not revoked a commitment yet`;
  return `${who}: keep this node online${all.length === 0 ? '' : ', and see `runnel towers`'}`;
}
