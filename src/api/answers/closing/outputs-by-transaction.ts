import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { atOnce, countedAs, STEPS_PER_STORED_CHANNEL, type Steps } from '../../../common/runtime/slices.ts';
import type { OwnChannels } from '../reads.ts';

type Index = Map<DisplayTxid, OutputRow[]>;

/** A channel that has ended no longer changes, so it is read from disk only once. */
const ofEnded = new WeakMap<OwnChannels['channelStore'], { readonly indexes: Set<number>; readonly outputs: Index }>();

function* endedOutputs(channelStore: OwnChannels['channelStore']): Steps<Index> {
  const indexes = new Set(channelStore.indexes('ended'));
  let ended = ofEnded.get(channelStore);
  if (ended === undefined || [...ended.indexes].some((index) => !indexes.has(index)))
    ofEnded.set(channelStore, (ended = { indexes: new Set(), outputs: new Map() }));
  for (const index of indexes) {
    if (ended.indexes.has(index)) continue;
    add(ended.outputs, channelStore.loadIfSound(index)?.data.outputs ?? []);
    ended.indexes.add(index);
    yield* countedAs(STEPS_PER_STORED_CHANNEL);
  }
  return ended.outputs;
}

/** The view of a close with a spent output needs the ended channels. This reads them in steps before such a view. */
export function* prepareCloses({ channels, channelStore }: OwnChannels): Steps {
  const isNeeded = [...channels.all()].some(({ data }) => data.outputs.some(({ spend }) => spend !== undefined));
  if (isNeeded) yield* endedOutputs(channelStore);
}

/** Returns a function that finds the outputs of channels that a transaction spends, or creates as an HTLC transaction. */
export function outputsByTransaction({ channels, channelStore }: OwnChannels): (txid: DisplayTxid) => OutputRow[] {
  const outputs = atOnce(endedOutputs(channelStore));
  const live: Index = new Map();
  for (const { data } of channels.all()) add(live, data.outputs);
  // A live channel may end, and so be added to the shared index, while the caller still uses this result.
  return (txid) => {
    const own = live.get(txid) ?? [];
    const keys = new Set(own.map(keyOf));
    return [...own, ...(outputs.get(txid) ?? []).filter((row) => !keys.has(keyOf(row)))];
  };
}

const keyOf = ({ outpoint }: OutputRow): string | undefined => outpoint && outpointKey(outpoint);

function add(index: Index, rows: readonly OutputRow[]): void {
  for (const row of rows) {
    const creator = row.kind === 'second_stage' ? row.outpoint : undefined;
    for (const { txid } of [row.spend ?? [], creator ?? []].flat()) {
      const key = displayTxid(txid);
      if (!index.has(key)) index.set(key, []);
      index.get(key)?.push(row);
    }
  }
}
