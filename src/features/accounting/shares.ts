/**
 * Reads our share of each channel at a time off its journal, without a look at the entries of the books.
 *
 * A payment or forward is booked at one time, while its HTLCs leave their channels one by one, a little earlier or
 * later. So a share is the channel's settled balance, corrected by the HTLCs that are in between.
 *
 * A share leaves splices out. The journal has them from their lock, and the books from their block.
 */
import type { ChannelData } from '../../../machines/channel/data.ts';
import { isDualFundingPending } from '../../../machines/channel/splice/attempts.ts';
import { htlcKey, type HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import { sumOf, type Msat } from '../../../protocols/units.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import { DamagedRowError, unlessDamaged } from '../../common/storage/damaged-rows.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import { ReplayError } from '../../lightning/channels/journal-keys.ts';
import { replayTo } from '../../lightning/channels/moment.ts';
import { splicedMsat } from '../../lightning/channels/splicing/own-splices.ts';
import type { BookedChannel } from './booked-channel.ts';
import { signedMsat, type HtlcBookings, type Leg } from './htlc-bookings.ts';

export interface Share {
  readonly shareMsat: Msat;
  /** This part of the share is in HTLCs that we offered, and that are not booked yet. */
  readonly inFlightMsat: Msat;
}

interface State {
  readonly data: ChannelData;
  readonly htlcs: readonly HtlcRow[];
}

interface TimeKind {
  /** The HTLCs of that time cannot be looked up any more. */
  readonly isArchived?: boolean;
  /** The channel's row has the state of the present, even if its journal is damaged. */
  readonly isPresent?: boolean;
}

/**
 * Returns the shares just before a time, by channel index. A channel is absent if its journal no longer goes back so far,
 * or if it was open at a time that is archived.
 */
export async function sharesAt(
  store: ChannelStore,
  bookings: HtlcBookings,
  channels: ReadonlyMap<number, BookedChannel>,
  timeMs: number,
  { isArchived = false, isPresent = false }: TimeKind = {},
): Promise<Map<number, Share>> {
  const shares = new Map<number, Share>();
  const states = new Map<number, State>();
  const legs = new Map<number, Map<string, Leg>>();
  const note = (leg: Leg): void =>
    void legs.set(leg.channelIndex, (legs.get(leg.channelIndex) ?? new Map()).set(keyOf(leg), leg));
  for (const [index, channel] of channels) {
    await letOthersWork();
    const state = channel.data.isRecovered ? 'unopened' : await stateAt(store, index, timeMs, isPresent);
    if (state === 'unopened') shares.set(index, { shareMsat: channel.firstMsat, inFlightMsat: 0n });
    if (typeof state === 'string' || isArchived) continue;
    states.set(index, state);
    const isClosed = state.data.fundingSpend !== undefined;
    for (const htlc of state.htlcs) bookings.legsWith(index, htlc, timeMs, isClosed).forEach(note);
  }
  bookings.legsAfter(timeMs).forEach(note);
  for (const [index, state] of states) shares.set(index, shareOf(state, legs.get(index) ?? new Map(), timeMs));
  return shares;
}

function shareOf({ data, htlcs }: State, legs: ReadonlyMap<string, Leg>, timeMs: number): Share {
  const live = new Set(htlcs.map(({ details }) => keyOf(details)));
  const isBooked = (leg: Leg | undefined): boolean => leg?.bookedMs !== undefined && leg.bookedMs < timeMs;
  const isSettled = (leg: Leg): boolean =>
    leg.id < (leg.direction === 'offered' ? data.nextLocalHtlcId : data.nextRemoteHtlcId) && !live.has(keyOf(leg));
  const between = [...legs.values()].filter((leg) => isBooked(leg) !== isSettled(leg));
  const inFlight = (data.fundingSpend === undefined ? htlcs : [])
    .map(({ details }) => details)
    .filter((htlc) => htlc.direction === 'offered' && !isBooked(legs.get(keyOf(htlc))));
  const settledMsat = data.toLocalMsat - splicedMsat(data);
  return {
    shareMsat: settledMsat + sumOf(between.map((leg) => (isBooked(leg) ? signedMsat(leg) : -signedMsat(leg)))),
    inFlightMsat: sumOf(
      [...inFlight, ...between.filter(isSettled)].map(({ direction, amountMsat }) =>
        direction === 'offered' ? amountMsat : 0n,
      ),
    ),
  };
}

/** Returns the HTLCs that a channel has now, and those that it had at a time, or else where its journal begins. */
export async function htlcsSince(store: ChannelStore, index: number, timeMs: number): Promise<HtlcRow[]> {
  await letOthersWork();
  const state = await stateAt(store, index, timeMs);
  const start = store.journalStart(index) ?? 0;
  const first = state === 'dropped' ? await replayTo(store, index, start).catch(ignoreDamage) : undefined;
  const earlier = typeof state === 'string' ? (first?.channel.htlcs.rows() ?? []) : state.htlcs;
  return [...earlier, ...(store.loadIfSound(index)?.htlcs ?? [])];
}

/** Our own journal fails to replay only if a row or a checkpoint is damaged. */
function ignoreDamage(error: unknown): undefined {
  if (!(error instanceof DamagedRowError || error instanceof ReplayError)) throw error;
}

/** Returns a channel as its last entry before a time left it. A damaged journal counts as pruned. */
const stateAt = async (
  store: ChannelStore,
  index: number,
  timeMs: number,
  isPresent = false,
): Promise<State | 'unopened' | 'dropped'> =>
  (await searchJournal(store, index, timeMs, isPresent).catch(ignoreDamage)) ?? 'dropped';

async function searchJournal(
  store: ChannelStore,
  index: number,
  timeMs: number,
  isPresent: boolean,
): Promise<State | 'unopened' | 'dropped'> {
  const start = store.journalStart(index) ?? 0;
  const length = store.journalHead(index)?.length ?? 0;
  const isEarlier = (sequence: number): boolean => (store.journal(index, sequence, 1)[0]?.entry.time ?? 0) < timeMs;
  const isAfterEnd = unlessDamaged(() => isEarlier(length - 1));
  if (isAfterEnd === undefined && !isPresent) return 'dropped';
  if (isAfterEnd !== false) return store.load(index) ?? 'unopened';
  if (!isEarlier(start)) return start === 0 ? 'unopened' : 'dropped';
  let [earlier, later] = [start, length - 1];
  while (later - earlier > 1) {
    const middle = Math.floor((earlier + later) / 2);
    if (isEarlier(middle)) earlier = middle;
    else later = middle;
  }
  const replayed = (await replayTo(store, index, earlier))?.channel;
  if (replayed === undefined) return 'dropped';
  // The balances of a dual funding are those of one attempt, until the channel has settled on the one that counts.
  const isUnopened = replayed.data.funding === undefined || isDualFundingPending(replayed.data);
  return isUnopened ? 'unopened' : { data: replayed.data, htlcs: [...replayed.htlcs.rows()] };
}

const keyOf = ({ direction, id }: Pick<Leg, 'direction' | 'id'>): string => htlcKey(direction, id);
