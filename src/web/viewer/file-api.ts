import type { ChannelFailure } from '../../../machines/channel/data.ts';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { momentView } from '../../api/answers/channels/moment-view.ts';
import { entryView } from '../../api/answers/channels/part-views.ts';
import { EndingSearch } from '../../api/answers/closing/ending-entries.ts';
import { hasBegunToEnd } from '../../api/answers/closing/why.ts';
import { JournalSurvey, type Counted, type Exchange, type Place } from '../../api/journal/survey.ts';
import { traceJournal } from '../../api/sequence/trace-journal.ts';
import type { Trace } from '../../api/sequence/trace.ts';
import type { Output } from '../../features/all/contract.ts';
import { AuditError } from '../../features/audit/errors.ts';
import { aliasesOf, isTowerPenalty } from '../../features/audit/notes.ts';
import { replayTo } from '../../lightning/channels/moment.ts';
import { PathSearch } from '../../lightning/channels/path-search.ts';
import { Waypoints } from '../../lightning/channels/waypoints.ts';
import type { FileJournal } from './file-journal.ts';
import { withQuotedFailure } from './quoted-failure.ts';

/** A file has one channel, so any index serves. */
const INDEX = 0;

/** A file knows nothing of its node's wallet. */
const NO_WALLET = {
  gainOf: () => undefined,
  feeOf: () => undefined,
  childOf: () => undefined,
  isWalletScript: () => true,
};

/** Answers from an audit file what the pages of a channel and of a sequence ask a node. */
export class FileApi {
  readonly #file: FileJournal;
  readonly #survey: JournalSurvey;
  readonly #endings = new EndingSearch();
  readonly #waypoints = new Waypoints();
  readonly #paths: PathSearch;

  constructor(file: FileJournal) {
    this.#file = file;
    this.#survey = new JournalSurvey(file);
    this.#paths = new PathSearch(file, this.#waypoints);
  }

  transitions(from: number, to: number): Promise<Counted> {
    return this.#survey.transitions(INDEX, from, to);
  }

  messages(place: Place, last: number): Promise<Exchange> {
    return this.#survey.messages(INDEX, place, last);
  }

  journal(from: number, limit: number): Output<'journal'> {
    return { ...this.#extent, entries: this.#file.journal(INDEX, from, limit).map((entry) => entryView(entry)) };
  }

  /** Rejects if the file's entries do not lead to that moment. */
  async moment(sequence: number): Promise<Output<'moment'>> {
    const moment = await replayTo(this.#file, INDEX, sequence, this.#waypoints);
    if (moment === undefined) throw new AuditError('audit_chain', `the file has no entry ${sequence} in its place`);
    const { channel } = moment;
    const localPoint = (number: number): Uint8Array => {
      const point = channel.localPoint(number);
      if (point === undefined) throw new AuditError('audit_replay', `the point of commitment ${number} is not known`);
      return point;
    };
    // A later entry may be wrong, which must not hide this one.
    const ended = hasBegunToEnd(channel.snapshot.value.lifecycle)
      ? await this.#endings.of(this.#file, INDEX, sequence + 1)
      : undefined;
    const { notes } = this.#file.header;
    const punisherOf = (row: OutputRow) => (isTowerPenalty(row, notes) ? ('tower' as const) : undefined);
    const wallet = { ...NO_WALLET, punisherOf, depths: channel.policy };
    const path = await this.#paths.of(INDEX, moment);
    const view = momentView(moment, {
      localPoint,
      wallet,
      alias: aliasesOf(notes).peer && notes?.remoteAlias,
      ended,
      path,
    });
    const shown = { ...this.#extent, ...view };
    const { failure } = channel.data;
    return failure !== undefined && this.#beginsWith(failure) ? withQuotedFailure(shown, failure) : shown;
  }

  /** Follows a payment hash up to the entry `last`. The trace is cut if the journal goes on with the payment in flight. */
  async trace(hash: string, last: number): Promise<Trace> {
    const journals = this.#file;
    const { channelId, shortChannelId, localNodeId, remoteNodeId, withheld } = journals.header;
    const { firstSequence, numEntries } = journals.header;
    const mentions = journals.mentions(hash).filter((sequence) => sequence <= last);
    const traced = await traceJournal({ journals, channelIndex: INDEX, paymentHash: bytesOf(hash), mentions, last });
    const hasMoreEntries = withheld !== undefined || last < firstSequence + numEntries - 1;
    return {
      channelId: hexOf(channelId),
      ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
      nodeId: hexOf(localNodeId),
      peerId: hexOf(remoteNodeId),
      ...traced,
      isCut: traced.isCut || (hasMoreEntries && traced.htlcs.some(({ outcome }) => outcome === 'inFlight')),
    };
  }

  /** Tells whether a failure comes from the first checkpoint, and so from no event that a replay has checked. */
  #beginsWith({ code, reason }: ChannelFailure): boolean {
    const event = this.#file.journal(INDEX, this.#file.journalStart(), 1)[0]?.entry.event;
    const first = event?.type === 'checkpoint' ? event.snapshot.data.failure : undefined;
    return first?.code === code && first.reason === reason;
  }

  get #extent(): Pick<Output<'moment'>, 'channelId' | 'first' | 'total'> {
    const file = this.#file;
    return { channelId: hexOf(file.header.channelId), first: file.journalStart(), total: file.journalHead().length };
  }
}
