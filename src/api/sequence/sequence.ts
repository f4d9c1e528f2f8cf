/** Makes one picture of a payment from the traces of any number of journals. It is pure, and runs in browsers too. */
import type { NodeId } from '../../../protocols/units.ts';
import { inCausalOrder, type Happening } from './causal-order.ts';
import { isMessage, type Outcome, type Step, type Trace, type TracedCommitment, type TracedHtlc } from './trace.ts';

export interface Sequence {
  /** The nodes, from the payer's side to the payee's. */
  readonly lanes: readonly NodeId[];
  /** The HTLCs in the order in which they were offered. */
  readonly htlcs: readonly SequenceHtlc[];
  readonly rows: readonly Row[];
  readonly gaps: readonly Gap[];
}

export interface SequenceChannel {
  readonly channelId: string;
  /** The short channel id, or else the first digits of the channel id. */
  readonly name: string;
  /** The two nodes in the order of the lanes. */
  readonly nodeIds: readonly [NodeId, NodeId];
}

export interface SequenceHtlc extends TracedHtlc {
  readonly channel: SequenceChannel;
  readonly receiverId: NodeId;
}

/** A journal has the row in this entry. */
export interface Witness {
  readonly nodeId: NodeId;
  readonly sequence: number;
  /** The time is by that node's clock. */
  readonly timeMs: number;
}

/** A message, which is drawn as an arrow, or an event. */
export interface Row {
  readonly channel: SequenceChannel;
  readonly step: Step;
  /** The actor's peer in the channel, who receives a message. */
  readonly peerId: NodeId;
  /** The HTLCs that the row adds or removes. */
  readonly htlcs: readonly SequenceHtlc[];
  readonly witnesses: readonly Witness[];
  /** The same message was sent before, on an earlier connection. */
  readonly isRepeated: boolean;
  /** The receiver's trace lacks nothing that its journal had, and still does not have this message. */
  readonly isUnreceived: boolean;
  /** Both latest commitments after a message, in the order of the lanes. */
  readonly commitments: readonly (TracedCommitment & { readonly isNew: boolean })[];
}

/** The journals do not tell this. */
export type Gap =
  | {
      /** `oneEnd`: the channel is known without this node's journal. `pruned`, `cut`: a part of its journal is missing. */
      readonly kind: 'oneEnd' | 'pruned' | 'cut';
      readonly nodeId: NodeId;
      readonly channel: SequenceChannel;
    }
  /** `otherChannels`: the payment may have used more channels of this node. `clock`: it received before it was sent. */
  | { readonly kind: 'otherChannels' | 'clock'; readonly nodeId: NodeId };

/** `searched` names the nodes of which all channels were searched. */
export function sequenceOf(given: readonly Trace[], searched: ReadonlySet<NodeId>): Sequence {
  const traces = onePerEnd(given);
  const happenings = inCausalOrder(traces);
  const lanes = lanesOf(traces);
  const channels = new Map(traces.map((trace) => [trace, channelOf(trace, traces, lanes)]));
  const htlcs = htlcsOf(channels);
  const rows = rowsOf(happenings, channels, htlcs);
  const offered = new Set(rows.flatMap((row) => row.htlcs));
  return {
    lanes,
    htlcs: [...new Set([...offered, ...htlcs.values()])],
    rows,
    gaps: [
      ...gapsOf(channels),
      ...lanes.filter((nodeId) => !searched.has(nodeId)).map((nodeId): Gap => ({ kind: 'otherChannels', nodeId })),
      ...slowClocks(rows),
    ],
  };
}

/** Of two exports of one journal, the one that tells more counts. */
function onePerEnd(traces: readonly Trace[]): Trace[] {
  const ends = new Map<string, Trace>();
  for (const trace of traces) {
    const key = `${trace.channelId} ${trace.nodeId}`;
    if (trace.steps.length >= (ends.get(key)?.steps.length ?? 0)) ends.set(key, trace);
  }
  return [...ends.values()];
}

/** Each hop lowers the expiry of an HTLC, so the node that offers the latest one is nearest to the payer. */
function lanesOf(traces: readonly Trace[]): NodeId[] {
  const expiries = new Map(
    traces.flatMap(({ nodeId, peerId }) => [nodeId, peerId].map((id) => [id, 0] as [NodeId, number])),
  );
  for (const { offererId, cltvExpiry } of traces.flatMap(({ htlcs }) => htlcs))
    expiries.set(offererId, Math.max(expiries.get(offererId) ?? 0, cltvExpiry));
  return [...expiries].sort(([, a], [, b]) => b - a).map(([nodeId]) => nodeId);
}

function channelOf(
  { channelId, nodeId, peerId }: Trace,
  traces: readonly Trace[],
  lanes: readonly NodeId[],
): SequenceChannel {
  const named = traces.find((trace) => trace.channelId === channelId && trace.shortChannelId !== undefined);
  return {
    channelId,
    name: named?.shortChannelId ?? channelId.slice(0, 8),
    nodeIds: lanes.indexOf(nodeId) < lanes.indexOf(peerId) ? [nodeId, peerId] : [peerId, nodeId],
  };
}

const otherOf = ({ nodeIds: [one, other] }: SequenceChannel, nodeId: NodeId): NodeId => (nodeId === one ? other : one);

/** One journal may end before the other. Of two outcomes, the later in this list is the newer. */
const PROGRESS: readonly Outcome[] = [
  'inFlight',
  'dropped',
  'noOutput',
  'failed',
  'paid',
  'timedOut',
  'claimed',
  'punished',
];

function htlcsOf(channels: ReadonlyMap<Trace, SequenceChannel>): Map<string, SequenceHtlc> {
  const told = [...channels].flatMap(([trace, channel]) =>
    trace.htlcs.map((htlc) => {
      // The receiver forgets an HTLC whose signature was lost, but the offerer sends it again.
      const isForgotten = htlc.outcome === 'dropped' && htlc.offererId !== trace.nodeId;
      return { htlc, channel, progress: isForgotten ? -1 : PROGRESS.indexOf(htlc.outcome) };
    }),
  );
  return new Map(
    told
      .sort((a, b) => a.progress - b.progress)
      .map(({ htlc, channel }) => [
        `${channel.channelId} ${htlc.key}`,
        { ...htlc, channel, receiverId: otherOf(channel, htlc.offererId) },
      ]),
  );
}

function rowsOf(
  happenings: readonly Happening[],
  channels: ReadonlyMap<Trace, SequenceChannel>,
  htlcs: ReadonlyMap<string, SequenceHtlc>,
): Row[] {
  const complete = [...channels.keys()].filter(({ lacksBeginning, isCut }) => !lacksBeginning && !isCut);
  const told = new Set(complete.map(({ channelId, nodeId }) => `${channelId} ${nodeId}`));
  const sent = new Set<string>();
  const latest = new Map<string, TracedCommitment>();
  return happenings.flatMap((happening): Row[] => {
    const [{ trace, step }] = happening;
    const channel = channels.get(trace);
    if (channel === undefined) return [];
    const inChannel = (key: string): string => `${channel.channelId} ${key}`;
    const peerId = otherOf(channel, step.actorId);
    const isRepeated = isMessage(step) && sent.has(inChannel(step.id));
    sent.add(inChannel(step.id));
    const commitments = channel.nodeIds.flatMap((ownerId) => {
      const [known, own] = [latest.get(inChannel(ownerId)), step.commitments.find((each) => each.ownerId === ownerId)];
      if (own === undefined) return [];
      // A signature that is on its way to the sender is already in an earlier row.
      const commitment = known !== undefined && known.commitmentNumber > own.commitmentNumber ? known : own;
      latest.set(inChannel(ownerId), commitment);
      return [{ ...commitment, isNew: step.kind === 'commitment_signed' && ownerId === peerId && !isRepeated }];
    });
    const witnesses = happening.map((each) => ({
      nodeId: each.trace.nodeId,
      sequence: each.step.sequence,
      timeMs: each.step.timeMs,
    }));
    return [
      {
        channel,
        step,
        peerId,
        htlcs: [...step.added, ...step.removed].flatMap((key) => htlcs.get(inChannel(key)) ?? []),
        witnesses,
        isRepeated,
        isUnreceived:
          isMessage(step) && told.has(inChannel(peerId)) && !witnesses.some(({ nodeId }) => nodeId === peerId),
        commitments,
      },
    ];
  });
}

function gapsOf(channels: ReadonlyMap<Trace, SequenceChannel>): Gap[] {
  const traces = [...channels.keys()];
  return [...channels].flatMap(([{ channelId, nodeId, peerId, lacksBeginning, isCut }, channel]): Gap[] => {
    const hasPeers = traces.some((other) => other.channelId === channelId && other.nodeId === peerId);
    return [
      ...(lacksBeginning ? [{ kind: 'pruned', nodeId, channel } as const] : []),
      ...(isCut ? [{ kind: 'cut', nodeId, channel } as const] : []),
      ...(hasPeers ? [] : [{ kind: 'oneEnd', nodeId: peerId, channel } as const]),
    ];
  });
}

function slowClocks(rows: readonly Row[]): Gap[] {
  const slow = rows.flatMap(({ step, witnesses: [sender, receiver] }) =>
    isMessage(step) && sender && receiver && receiver.timeMs < sender.timeMs ? [receiver.nodeId] : [],
  );
  return [...new Set(slow)].map((nodeId) => ({ kind: 'clock', nodeId }));
}
