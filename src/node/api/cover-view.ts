import { sumOf, toSatFloor } from '../../../protocols/units.ts';
import { ago } from '../../ago.ts';
import type { Output } from '../../api/contract.ts';
import type { ChannelManager } from '../../channels/channel-manager.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import type { Towers, TowerStanding } from '../../cover/towers.ts';
import { localTime } from '../../local-time.ts';
import type { NodeOptions } from '../node-options.ts';

type Cover = Output<'towers'>['cover'];

/** These parts of a node say whether it may be away. */
export interface CoverParts {
  readonly towers: Pick<Towers, 'list'>;
  readonly channels: Pick<ChannelManager, 'all'>;
  readonly options: Pick<NodeOptions, 'clock'>;
}

const DAY_MS = 86_400_000;

/** Returns the channels in which a peer could still broadcast a revoked commitment. */
export const exposedChannels = ({ channels }: Pick<CoverParts, 'channels'>): LiveChannel[] =>
  [...channels.all()].filter(({ data }) => data.remoteRevocations > 0 && data.fundingSpend === undefined);

export const totalOf = (channels: readonly LiveChannel[]): Cover['uncovered'] => ({
  numChannels: channels.length,
  balanceSat: toSatFloor(sumOf(channels.map(({ data }) => data.toLocalMsat))),
});

/** A tower that is not reached does not count, whatever it had: it may be down. */
export const isWorking = ({ state, lag, lastCheck }: TowerStanding): boolean =>
  state === 'covering' && !lag && !lastCheck?.failure;

export function coverOf(node: CoverParts): Cover {
  const towers = node.towers.list();
  const working = towers.filter(isWorking);
  const exposed = exposedChannels(node);
  const uncovered = totalOf(exposed.filter((channel) => !working.some(({ covers }) => covers(channel))));
  const covered = working.length > 0 && uncovered.numChannels === 0;
  return {
    covered,
    uncovered,
    text: covered ? coveredText(working, exposed, node.options.clock.now()) : exposedText(towers, uncovered),
  };
}

function coveredText(working: readonly TowerStanding[], exposed: readonly LiveChannel[], nowMs: number): string {
  // Only a tower of the owner can take the HTLCs of a revoked commitment.
  const own = working.filter(({ isOwn }) => isOwn);
  const coversHtlcs = own.length > 0 && exposed.every((channel) => own.some(({ covers }) => covers(channel)));
  const covering = working.filter(({ covers }) => exposed.length === 0 || exposed.some(covers));
  const names = new Intl.ListFormat('en').format(covering.map(({ name }) => name));
  const coveredAtMs = Math.max(...covering.map((tower) => tower.coveredAtMs ?? 0));
  const checkedAtMs = Math.max(...covering.map(({ lastCheck }) => lastCheck?.atMs ?? 0));
  const checked =
    checkedAtMs === 0
      ? 'not checked yet'
      : `checked ${nowMs - checkedAtMs <= DAY_MS ? dayOf(checkedAtMs, nowMs) : ago(nowMs - checkedAtMs)}`;
  return `Covered while you are away by ${names}${coversHtlcs ? '' : ', but for HTLCs'}, ${ago(nowMs - coveredAtMs)}; ${checked}`;
}

const dayOf = (atMs: number, nowMs: number): string =>
  new Date(atMs).getDate() === new Date(nowMs).getDate() ? 'today' : 'yesterday';

function exposedText(towers: readonly TowerStanding[], { numChannels, balanceSat }: Cover['uncovered']): string {
  if (towers.length === 0)
    return 'No tower watches while you are away: keep this node online, or see `runnel tower --help`';
  const channels =
    numChannels === 0
      ? 'for this node'
      : `${numChannels} channel${numChannels === 1 ? '' : 's'} with ${balanceSat} sat of ours`;
  const times = towers.flatMap(({ awaySinceMs }) => awaySinceMs ?? []);
  const since = times.length === towers.length ? `Since ${localTime(Math.max(...times))} no` : 'No';
  return `${since} tower is known to watch ${channels}: keep this node online`;
}
