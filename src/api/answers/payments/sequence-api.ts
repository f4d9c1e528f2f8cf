import { equals } from 'uint8arrays';
import { hexOf } from '../../../../protocols/hex.ts';
import { mustLoad } from '../../../lightning/channels/channel-store.ts';
import type { NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { findMentions, RECENT_ENTRIES, type Mentions } from '../../sequence/mentions.ts';
import { namesOf, traceJournal } from '../../sequence/trace-journal.ts';
import type { Trace } from '../../sequence/trace.ts';
import { aliasOf } from '../channels/shown-channel.ts';
import { findHash } from '../refs/find-hash.ts';

/** The API's view of a payment in the node's journals. Tests give a small `recentEntries`, as if they were long. */
export function sequenceApi(node: ApiNode, recentEntries = RECENT_ENTRIES): Pick<NodeApi, 'sequence'> {
  return {
    sequence: async ({ paymentHash: digits }) => {
      const paymentHash = findHash(node.payments, ['payment', 'probe', 'invoice', 'forward'], digits);
      const { traces, isSearchWhole } = await traceChannels(node, paymentHash, recentEntries);
      const archived = node.payments.archived.errorFor(['invoice', 'payment'], hexOf(paymentHash));
      if (archived !== undefined && traces.length === 0) throw archived;
      const aliases = [node.nodeId, ...traces.map(({ peerId }) => peerId)].flatMap((nodeId) => {
        const alias = aliasOf(node, nodeId);
        return alias === undefined ? [] : [[nodeId, alias] as const];
      });
      return {
        paymentHash: hexOf(paymentHash),
        nodeId: node.nodeId,
        isPayer:
          node.payments.searchHashes('payment', hexOf(paymentHash)).length > 0 ||
          node.payments.archived.hasPayment(paymentHash),
        aliases: Object.fromEntries(aliases),
        traces,
        isSearchWhole,
      };
    },
  };
}

/** Returns a trace for each channel that had a payment hash. */
export async function traceChannels(
  node: ApiNode,
  paymentHash: Uint8Array,
  recentEntries = RECENT_ENTRIES,
): Promise<{ traces: Trace[]; isSearchWhole: boolean }> {
  const journals = node.channelStore;
  const searched = await searchJournals(node, paymentHash, recentEntries);
  const traces: Trace[] = [];
  for (const [channelIndex, { mentions, last, isPruned }] of searched) {
    const traced = await traceJournal({ journals, channelIndex, paymentHash, mentions, last });
    const lacksBeginning = traced.lacksBeginning || isPruned;
    if (!lacksBeginning && traced.htlcs.length + traced.steps.length === 0) continue;
    traces.push({ ...namesOf(mustLoad(journals, channelIndex).data), ...traced, lacksBeginning });
  }
  return { traces, isSearchWhole: [...searched.values()].every(({ isWhole }) => isWhole) };
}

/** Returns where each channel's journal has a payment hash, by the channel's index. */
async function searchJournals(
  node: ApiNode,
  paymentHash: Uint8Array,
  recentEntries: number,
): Promise<Map<number, Mentions>> {
  const store = node.channelStore;
  const indexes = [...store.indexes('ended'), ...store.indexes('live')];
  const recorded = node.payments.htlcPeriods(paymentHash, indexes);
  const numRecent = Math.ceil(recentEntries / indexes.length);
  const found = new Map<number, Mentions>();
  for (const channelIndex of indexes) {
    const rows = [...(node.channels.get(channelIndex)?.htlcs.rows() ?? [])];
    const periods = recorded.filter((period) => period.channelIndex === channelIndex);
    if (rows.some(({ details }) => equals(details.paymentHash, paymentHash))) {
      const nowMs = node.options.clock.now();
      periods.push({ channelIndex, sinceMs: nowMs, untilMs: nowMs });
    }
    found.set(channelIndex, await findMentions({ store, channelIndex, paymentHash, numRecent, periods }));
  }
  return found;
}
