import { wholeValue } from '../../../../machines/channel/channel.ts';
import { channelIdOf, negotiated } from '../../../../machines/channel/context.ts';
import type { PerCommitmentPoint } from '../../../../machines/channel/reestablish.ts';
import { localCommitment } from '../../../../machines/channel/requests.ts';
import { buildCommitment } from '../../../../machines/commitment/commitment-transaction.ts';
import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { NodeApi, Output } from '../../../api/contract.ts';
import { ApiError } from '../../../api/errors.ts';
import type { ChannelStore } from '../../../channels/channel-store.ts';
import { decodedMessage, decodeEntry } from '../../../channels/decoded.ts';
import { failureWords } from '../../../channels/entry-words.ts';
import { lifecycleOf } from '../../../channels/live-channel.ts';
import { replayTo, type Moment } from '../../../channels/moment.ts';
import { settlementOf } from '../../../channels/settlement.ts';
import { outpointKey } from '../../../sweep/sweep.ts';
import type { NodeOptions } from '../../node-options.ts';
import { closingTree } from '../closing/closing-tree.ts';
import type { Here, PendingSubject } from '../closing/closing-view.ts';
import { EndingSearch, type EndingEntries } from '../closing/ending-entries.ts';
import { hereOf } from '../closing/pending-api.ts';
import { pendingView } from '../closing/pending-channel-view.ts';
import { chartOf, whatOf } from '../closing/pending-view.ts';
import { isEnding, whyOf } from '../closing/why.ts';
import type { EndingParts, NodeNames } from '../reads.ts';
import { findChannel } from '../refs/find-channel.ts';
import { confirmationsOf, entryView, htlcViews, isPendingIn } from './channel-views.ts';
import { commitmentsOf } from './commitment-views.ts';
import { aliasOf } from './shown-channel.ts';

type MomentView = Output<'moment'>;

/** The parts of a node that `moment` uses. */
export interface MomentsApiParts extends EndingParts {
  readonly channelStore: ChannelStore;
  readonly options: Pick<NodeOptions, 'channelPolicy' | 'signer'>;
}

/** The API's view of a channel at an earlier moment. */
export function momentsApi(node: MomentsApiParts): Pick<NodeApi, 'moment'> {
  const { channelStore: store, options } = node;
  const endings = new EndingSearch();
  return {
    moment: async ({ channel: ref, sequence }) => {
      const { data } = findChannel(node, ref).snapshot;
      const index = data.channelIndex;
      const moment = await replayTo(store, index, sequence);
      const first = store.journalStart(index) ?? 0;
      const total = store.journalHead(index)?.length ?? 0;
      if (moment === undefined) {
        const message = `expected an entry from ${first} to ${total - 1}, got ${sequence}`;
        throw new ApiError('notFound', 'moment_not_found', message, {
          hint: first > 0 ? 'earlier entries were dropped, which journal.keep_entries decides' : 'see `runnel journal`',
        });
      }
      const keys = options.signer.channel(index);
      const localPoint: PerCommitmentPoint = (number) =>
        moment.channel.localPoint(number) ?? keys.perCommitmentPoint(number);
      const ended = isEnding(moment.channel.snapshot.value.lifecycle) ? await endings.of(store, index) : undefined;
      return {
        // The view has the final channel id, since nobody knows the channel by its temporary one.
        channelId: hexOf(channelIdOf(data)),
        first,
        total,
        ...momentView(moment, localPoint),
        ...endView(
          moment,
          subjectThen(node, moment, localPoint, ended),
          { ...hereOf(node), ...hereThen(moment) },
          ended,
        ),
      };
    },
  };
}

function momentView(
  { entry, hash, sent, channel, blockHeight }: Moment,
  localPoint: PerCommitmentPoint,
): Omit<MomentView, 'channelId' | 'first' | 'total'> {
  const { data, htlcs, snapshot } = channel;
  const { value } = snapshot;
  const { transitions, htlcs: htlcChanges } = entryView({ entry, hash });
  const { localMsat, remoteMsat, pending } = settlementOf(snapshot, htlcs);
  const commitments = commitmentsOf(data, htlcs, localPoint);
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
    capacitySat: data.fundingSatoshis,
    localMsat,
    remoteMsat,
    htlcs: htlcViews(pending),
    ...(commitments && { commitments }),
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

function subjectThen(
  node: NodeNames,
  { channel, entry }: Moment,
  localPoint: PerCommitmentPoint,
  ended: EndingEntries | undefined,
): PendingSubject {
  const { data, htlcs, snapshot } = channel;
  const own = data.localSignatures && localCommitment(negotiated(data), htlcs, localPoint, 'latest');
  return {
    snapshot,
    htlcs,
    own: own && buildCommitment(own.parameters, own.commitmentNumber, own.keys, own.spec),
    sinceMs: () => ended?.moves.findLast(({ sequence }) => sequence <= entry.sequence)?.time,
    alias: aliasOf(node, hexOf(data.remoteNodeId)),
    error: undefined,
  };
}
