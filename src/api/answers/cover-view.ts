import { sumOf, toSatCeil, toSatFloor } from '../../../protocols/units.ts';
import { ago } from '../../common/ago.ts';
import { formatSat } from '../../common/amounts.ts';
import { listed } from '../../common/listed.ts';
import { localTime } from '../../common/local-time.ts';
import { counted } from '../../common/text.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { owedMsat } from '../../lightning/streams/money.ts';
import { hasLostState } from '../../lightning/towers/tower-client.ts';
import type { TowerStanding } from '../../lightning/towers/towers.ts';
import type { Output } from '../contract.ts';
import type { SignerInfo } from '../contract/node.ts';
import { signerGap } from '../contract/signer-text.ts';
import type { ApiNode } from '../core-parts.ts';

type Cover = Output<'towers'>['cover'];

const DAY_MS = 86_400_000;

/** Returns the channels in which a peer could still broadcast a revoked commitment. */
export const exposedChannels = ({ channels }: Pick<ApiNode, 'channels'>): LiveChannel[] =>
  [...channels.all()].filter(
    (channel) =>
      channel.data.fundingSpend === undefined && (channel.data.remoteRevocations > 0 || hasLostState(channel)),
  );

export const totalOf = (channels: readonly LiveChannel[]): Cover['uncovered'] => ({
  numChannels: channels.length,
  balanceSat: toSatFloor(sumOf(channels.map(({ data }) => data.toLocalMsat))),
});

/** A tower that is not reached does not count, whatever it had: it may be down. */
export const isWorking = ({ state, lag, lastCheck }: TowerStanding): boolean =>
  state === 'covering' && !lag && !lastCheck?.failure;

/** A node with a validating signer has no towers, and cannot sign a penalty itself. */
export function signerCover(signer: SignerInfo): Pick<Cover, 'covered' | 'text'> {
  const gap = signerGap(signer);
  return gap === undefined
    ? { covered: true, text: 'The validating signer punishes breaches while it is reachable and in sync, as it is now' }
    : { covered: false, text: `Breaches are not covered, since the signer ${gap.text}. What to do: ${gap.advice}` };
}

export function coverOf(node: ApiNode): Cover {
  if (node.remoteSigner !== undefined) {
    const cover = signerCover(node.remoteSigner.info());
    return { ...cover, uncovered: totalOf(cover.covered ? [] : exposedChannels(node)) };
  }
  const towers = node.towers.list();
  const working = towers.filter(isWorking);
  const exposed = exposedChannels(node);
  const unwatched = exposed.filter((channel) => !working.some(({ covers }) => covers(channel)));
  const uncovered = totalOf(unwatched);
  const streams = streamEarnings(node);
  if (working.length === 0 || unwatched.length > 0) {
    const text = exposedText(towers, unwatched);
    return {
      covered: false,
      uncovered,
      ...(streams && { streams }),
      text: streams ? `${text}. ${beBack(streams)}` : text,
    };
  }
  const by = watchedBy(working, exposed, node.options.clock.now());
  if (streams === undefined) return { covered: true, uncovered, text: `Watched ${by}` };
  return { covered: false, uncovered, streams, text: `${beBack(streams)}. Lightning channels are watched ${by}` };
}

/** Only the node can take what it has earned in stream channels, and it must do so before their payers can. */
function streamEarnings({ streams }: ApiNode): Cover['streams'] {
  const earning = streams.all().filter((stream) => owedMsat(stream) > 0n);
  if (earning.length === 0) return undefined;
  const firstExpiry = Math.min(...earning.map(({ terms }) => terms.expiryHeight));
  return {
    numChannels: earning.length,
    earnedSat: sumOf(earning.map((stream) => toSatCeil(owedMsat(stream)))),
    onlineFromHeight: firstExpiry - streams.steps.margins.closingBlocks,
  };
}

const beBack = ({ numChannels, earnedSat, onlineFromHeight }: NonNullable<Cover['streams']>): string =>
  `Be online from block ${onlineFromHeight} on: a watchtower cannot claim the ${formatSat(earnedSat)} earned in ` +
  `${counted(numChannels, 'stream channel')}`;

function watchedBy(working: readonly TowerStanding[], exposed: readonly LiveChannel[], nowMs: number): string {
  // Only a tower of the owner can take the HTLCs of a revoked commitment.
  const own = working.filter(({ isOwn }) => isOwn);
  const coversHtlcs = own.length > 0 && exposed.every((channel) => own.some(({ covers }) => covers(channel)));
  const covering = working.filter(({ covers }) => exposed.length === 0 || exposed.some(covers));
  const names = listed(covering.map(({ name }) => name));
  const coveredAtMs = Math.max(...covering.map((tower) => tower.coveredAtMs ?? 0));
  const checkedAtMs = Math.max(...covering.map(({ lastCheck }) => lastCheck?.atMs ?? 0));
  const checked =
    checkedAtMs === 0
      ? 'not checked yet'
      : `checked ${nowMs - checkedAtMs <= DAY_MS ? dayOf(checkedAtMs, nowMs) : ago(nowMs - checkedAtMs)}`;
  return `by ${names}${coversHtlcs ? '' : ' (except HTLCs)'}, updated ${ago(nowMs - coveredAtMs)}; ${checked}`;
}

const dayOf = (atMs: number, nowMs: number): string =>
  new Date(atMs).getDate() === new Date(nowMs).getDate() ? 'today' : 'yesterday';

function exposedText(towers: readonly TowerStanding[], unwatched: readonly LiveChannel[]): string {
  const { numChannels, balanceSat } = totalOf(unwatched);
  if (towers.length === 0)
    return 'No watchtower protects this node: keep this node online, or see `runnel tower --help`';
  const balance = unwatched.some(hasLostState) ? 'an unknown balance' : `${formatSat(balanceSat)}`;
  const channels = numChannels === 0 ? 'for this node' : `${counted(numChannels, 'channel')} with ${balance} of ours`;
  const times = towers.flatMap(({ awaySinceMs }) => awaySinceMs ?? []);
  const since = times.length === towers.length ? `Since ${localTime(Math.max(...times))} no` : 'No';
  return `${since} tower is known to watch ${channels}: keep this node online`;
}
