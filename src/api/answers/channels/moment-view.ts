/** Shows a channel at a moment of its journal. The API and the viewer of audit files share this. */
import { wholeValue } from '../../../../machines/channel/channel.ts';
import { localCommitment } from '../../../../machines/channel/commitments/requests.ts';
import { negotiated, type PerCommitmentPoint } from '../../../../machines/channel/context.ts';
import { onAttempt } from '../../../../machines/channel/dual-funding/funding-views.ts';
import { lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { onSplice } from '../../../../machines/channel/splice/funding-views.ts';
import { buildCommitment } from '../../../../machines/commitment/commitment-transaction.ts';
import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { decodedMessage, decodeEntry } from '../../../lightning/channels/decoded.ts';
import { failureWords } from '../../../lightning/channels/entry-words.ts';
import type { Hop } from '../../../lightning/channels/hops.ts';
import type { Moment } from '../../../lightning/channels/moment.ts';
import { settlementOf } from '../../../lightning/channels/settlement.ts';
import { leadingSplice, spliceProgress } from '../../../lightning/channels/splicing/splice-progress.ts';
import type { Output } from '../../contract.ts';
import { closingTree } from '../closing/closing-tree.ts';
import type { Here, PendingSubject } from '../closing/closing-view.ts';
import type { EndingEntries } from '../closing/ending-entries.ts';
import { pendingView } from '../closing/pending-channel-view.ts';
import { chartOf, whatOf } from '../closing/pending-view.ts';
import { whyOf } from '../closing/why.ts';
import { commitmentsOf } from './commitment-views.ts';
import { confirmationsOf, entryView, htlcViews, isPendingIn } from './part-views.ts';
import { storyOf } from './story/story.ts';

type MomentView = Output<'moment'>;

/** The view of a moment needs this beside the journal. */
export interface MomentSurroundings {
  readonly localPoint: PerCommitmentPoint;
  readonly wallet: Omit<Here, 'height' | 'isPast' | 'sweepOf' | 'isPostponed'>;
  readonly alias: string | undefined;
  /** Given if the channel is closing at that moment. */
  readonly ended: EndingEntries | undefined;
  readonly path: Hop[] | undefined;
}

export function momentView(
  moment: Moment,
  around: MomentSurroundings,
): Omit<MomentView, 'channelId' | 'first' | 'total'> {
  const { localPoint, wallet, alias, ended, path } = around;
  const end = endView(moment, subjectThen(moment, around), { ...wallet, ...hereThen(moment) }, ended);
  const story = storyOf(moment, end.pending?.outputs ?? [], alias);
  return { ...stateView(moment, localPoint), story, ...(path && { path }), ...end };
}

function stateView(
  { entry, hash, sent, channel, previous, blockHeight, hops }: Moment,
  localPoint: PerCommitmentPoint,
): Omit<MomentView, 'channelId' | 'first' | 'total' | 'story'> {
  const { data, htlcs, snapshot } = channel;
  const { value } = snapshot;
  const { transitions, htlcs: htlcChanges } = entryView({ entry, hash });
  const { localMsat, remoteMsat, pending } = settlementOf(snapshot, htlcs);
  // The row takes up the peer's signature on a dual funding only when this node signs the transaction.
  const unsigned = data.localSignatures === undefined ? data.openingAttempts?.at(-1) : undefined;
  const commitments = commitmentsOf(unsigned ? onAttempt(data, unsigned) : data, htlcs, localPoint);
  const [splice, attempt] = [spliceProgress(snapshot), leadingSplice(data)];
  const spliceCommitments = attempt && commitmentsOf(onSplice(data, attempt), htlcs, localPoint);
  return {
    sequence: entry.sequence,
    timeMs: entry.time,
    blockHeight,
    event: decodeEntry(entry),
    sent: sent.map(decodedMessage),
    transitions,
    htlcChanges,
    ...(data.shortChannelId !== undefined && { shortChannelId: formatScid(data.shortChannelId) }),
    fundingConfirmations: confirmationsOf(data, blockHeight),
    feeratePerKw: data.feeratePerKw,
    state: lifecycleOf(value),
    stateValue: wholeValue(value),
    stateValueBefore: wholeValue(previous?.value ?? value),
    taken: [...hops],
    ruledOut: channel.ruledOut(),
    capacitySat: data.fundingSatoshis,
    localMsat,
    remoteMsat,
    htlcs: htlcViews(pending),
    ...(commitments && { commitments }),
    ...(splice && { splice }),
    ...(spliceCommitments && { spliceCommitments }),
    outputs: data.outputs.map(outputView),
    hash: hexOf(hash),
    ...(data.failure && { error: failureWords(data.failure) }),
  };
}

function outputView(row: OutputRow): MomentView['outputs'][number] {
  const { kind, state, outpoint, amountSat } = row;
  return {
    chart: chartOf[kind],
    kind,
    state,
    ...(outpoint && { outpoint: outpointKey(outpoint) }),
    amountSat,
    what: whatOf(row),
  };
}

/** The end of the channel as it looked after the entry: how far it had come, and the reason. */
function endView(
  { entry, channel }: Moment,
  subject: PendingSubject,
  here: Here,
  ended: EndingEntries | undefined,
): Pick<MomentView, 'pending' | 'why' | 'closingTree'> {
  const pending = isPendingIn(channel.snapshot.value) ? pendingView(subject, here).view : undefined;
  const tree = pending && closingTree(subject, here, pending);
  const why =
    ended &&
    whyOf(channel.snapshot, { ...ended, moves: ended.moves.filter(({ sequence }) => sequence <= entry.sequence) });
  return { ...(pending && { pending }), ...(why && { why }), ...(tree && { closingTree: tree }) };
}

/** Nothing records which of our transactions waited for a block at that moment. */
const hereThen = ({ blockHeight }: Moment): Pick<Here, 'height' | 'isPast' | 'sweepOf' | 'isPostponed'> => ({
  height: blockHeight,
  isPast: true,
  sweepOf: () => undefined,
  isPostponed: () => false,
});

function subjectThen({ channel, entry }: Moment, { localPoint, alias, ended }: MomentSurroundings): PendingSubject {
  const { data, htlcs, snapshot } = channel;
  const own = data.localSignatures && localCommitment(negotiated(data), htlcs, localPoint, 'latest');
  return {
    snapshot,
    htlcs,
    own: own && buildCommitment(own.parameters, own.commitmentNumber, own.keys, own.spec),
    sinceMs: () => ended?.moves.findLast(({ sequence }) => sequence <= entry.sequence)?.time,
    alias,
    error: undefined,
  };
}
