import type { ChannelStateValue } from '../../../../machines/channel/channel.ts';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { HtlcChange, HtlcRow } from '../../../../machines/htlc/htlc-table.ts';
import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import type { Alarm } from '../../../common/alarms/alarms.ts';
import { failureWords } from '../../../lightning/channels/entry-words.ts';
import { changedRegions } from '../../../lightning/channels/journal.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { settlementOf, type Settlement } from '../../../lightning/channels/settlement.ts';
import { spliceProgress, type SpliceProgress } from '../../../lightning/channels/splicing/splice-progress.ts';
import type { NodeEvent } from '../../events.ts';

/** The parts of a channel from which events are made. */
export type EventfulChannel = Pick<LiveChannel, 'index' | 'data' | 'value' | 'lifecycle' | 'isEnded' | 'htlcs'>;

/**
 * The regions of the chart whose changes are events. The two commitment regions are left out: they move with every
 * HTLC, which has events of its own.
 */
const TOLD = ['lifecycle', 'connection', 'announcement', 'quiescence', 'funding'] as const;

type Balances = Pick<Settlement, 'localMsat' | 'remoteMsat'>;

/** Makes events for the API's listeners from what turns change in channels. */
export class ChannelEvents {
  /** The outputs in the last event of each channel, by channel index. */
  readonly #outputs = new Map<number, readonly OutputRow[]>();
  /** The balances in the last event of each channel, by channel index. */
  readonly #balances = new Map<number, Balances>();
  /** How far the pending splice was in the last event of each channel that has one, by channel index. */
  readonly #splices = new Map<number, string>();

  /** `channels` are those that came back from disk. Their present state makes no events. */
  constructor(channels: Iterable<EventfulChannel>) {
    for (const channel of channels) {
      this.#outputs.set(channel.index, channel.data.outputs);
      this.#balances.set(channel.index, settlementOf(channel, channel.htlcs));
    }
  }

  /** The events of one turn, in order: the channel's HTLCs, its outputs on chain, its state and balances. */
  of(channel: EventfulChannel, before: ChannelStateValue, htlcs: readonly HtlcChange[], timeMs: number): NodeEvent[] {
    const channelId = hexOf(channelIdOf(channel.data));
    return [
      ...htlcs.map(({ after }) => after && htlcEvent(channelId, after, timeMs)).filter((event) => event !== undefined),
      ...this.#outputEvents(channel, channelId, timeMs),
      ...this.#channelEvent(channel, channelId, before, timeMs),
    ];
  }

  /** At most one event, however much of the channel has changed. */
  #channelEvent(channel: EventfulChannel, channelId: string, before: ChannelStateValue, timeMs: number): NodeEvent[] {
    const { index, htlcs, value, isEnded } = channel;
    const last = this.#balances.get(index);
    const now = settlementOf(channel, htlcs);
    if (isEnded) this.#balances.delete(index);
    else this.#balances.set(index, now);
    const splice = spliceProgress(channel);
    const hasSpliceMoved = this.#noteSplice(index, splice);
    const isSame = last?.localMsat === now.localMsat && last.remoteMsat === now.remoteMsat && !hasSpliceMoved;
    const changed = changedRegions(before, value);
    if (isSame && !TOLD.some((region) => region in changed)) return [];
    return [channelEvent(channel, channelId, now, splice, timeMs)];
  }

  /** Returns whether the splice has come further, or gone back, since the last event. */
  #noteSplice(index: number, splice: SpliceProgress | undefined): boolean {
    if (splice === undefined) return this.#splices.delete(index);
    const last = this.#splices.get(index);
    const now = `${splice.txid} ${splice.state} ${splice.confirmations}`;
    this.#splices.set(index, now);
    return now !== last;
  }

  #outputEvents({ index, data, isEnded }: EventfulChannel, channelId: string, timeMs: number): NodeEvent[] {
    const { outputs } = data;
    const last = this.#outputs.get(index) ?? [];
    if (isEnded) this.#outputs.delete(index);
    else this.#outputs.set(index, outputs);
    if (last === outputs) return [];
    const states = new Map(last.map((row) => [nameOf(row), row.state]));
    const changed = outputs.filter((row) => states.get(nameOf(row)) !== row.state);
    return changed.map((row) => outputEvent(channelId, row, timeMs));
  }
}

function htlcEvent(channelId: string, { details, state }: HtlcRow, timeMs: number): NodeEvent {
  const { id, direction, paymentHash, amountMsat } = details;
  return { type: 'htlc', timeMs, channelId, htlcId: id, direction, paymentHash: hexOf(paymentHash), amountMsat, state };
}

function outputEvent(channelId: string, { kind, outpoint, state, amountSat }: OutputRow, timeMs: number): NodeEvent {
  const where = outpoint && { outpoint: outpointKey(outpoint) };
  return { type: 'output', timeMs, channelId, kind, ...where, state, amountSat };
}

function channelEvent(
  { data, value, lifecycle }: EventfulChannel,
  channelId: string,
  { localMsat, remoteMsat }: Balances,
  splice: SpliceProgress | undefined,
  timeMs: number,
): NodeEvent {
  return {
    type: 'channel',
    timeMs,
    channelId,
    nodeId: hexOf(data.remoteNodeId),
    ...(data.shortChannelId !== undefined && { shortChannelId: formatScid(data.shortChannelId) }),
    state: lifecycle,
    stateValue: value,
    connection: value.connection,
    localMsat,
    remoteMsat,
    ...(splice && { splice }),
    ...(data.failure && { error: failureWords(data.failure) }),
  };
}

/** The event for an alarm that is raised or over. */
export function alarmEvent(
  { code, message }: Alarm,
  raised: boolean,
  channel: EventfulChannel | undefined,
  timeMs: number,
): NodeEvent {
  const where = channel && { channelId: hexOf(channelIdOf(channel.data)) };
  return { type: 'alarm', timeMs, code, message, raised, ...where };
}

/** A name for a row's output that stays the same from one turn to the next. */
const nameOf = ({ outpoint, htlc }: OutputRow): string =>
  outpoint === undefined ? `${htlc?.direction} ${htlc?.id}` : outpointKey(outpoint);
