import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { newChannelData } from '../../../machines/channel/channel.ts';
import {
  recoveredChannelData,
  staticChannelId,
  staticChannelOf,
} from '../../../machines/channel/connection/recovering.ts';
import { fundingOf, negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { firstContributions } from '../../../machines/channel/dual-funding/funding-views.ts';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import { attemptName, attemptsOf, isDualFundingPending } from '../../../machines/channel/splice/attempts.ts';
import { capacityAfter, onFirstFunding } from '../../../machines/channel/splice/funding-views.ts';
import type { OwnPart, Splice } from '../../../machines/channel/splice/splice-data.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import { inputSpending } from '../../../machines/onchain/spend.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { encodeJson } from '../../../protocols/json.ts';
import { formatSat } from '../../common/amounts.ts';
import { isoTime } from '../../common/iso-time.ts';
import { entryWords } from '../../lightning/channels/entry-words.ts';
import type { JournalEntry } from '../../lightning/channels/journal.ts';
import { ChannelReplay } from '../../lightning/channels/replay.ts';
import { isAttestedByPeer } from './attestation/attestation.ts';
import { committedIn, type Committed } from './committed.ts';
import { expectConserved, expectWhole } from './conservation.ts';
import { readEntryLine } from './entry-line.ts';
import { AuditError } from './errors.ts';
import { expectProven } from './first-checkpoint.ts';
import { checkGossip, isPeerProven } from './gossip.ts';
import type { SoundFile } from './grading/types.ts';
import { readSignedHeader, type AuditHeader, type HeaderSignatures } from './header.ts';
import type { Line } from './lines.ts';
import { resolutionOf } from './on-chain/resolution.ts';
import { transactionsOf } from './on-chain/transactions.ts';
import { reportOf, type Audited, type AuditReport } from './report.ts';
import { expectSigned } from './spend.ts';
import { SpliceRecord } from './splice-record.ts';
import { StoryRecord } from './story/record.ts';
import type { BalancePlot } from './story/types.ts';
import { Tally } from './tally.ts';

export interface VerifyOptions {
  /** Called now and then with the part of the file that has been read. */
  readonly onProgress?: (progress: {
    readonly bytesRead: number;
    readonly bytes: number;
    readonly entries: number;
  }) => void;
  /** Called with each entry that holds, and the channel after it. */
  readonly onEntry?: (entry: JournalEntry, channel: ChannelReplay) => void;
  /** Called with each commitment that holds. */
  readonly onCommitted?: (committed: Committed) => void;
  /** Called at the end, with the balances over the entries that hold. */
  readonly onPlot?: (plot: BalancePlot) => void;
  /** Called at the end, with all that is needed to grade the story again when there is more evidence. */
  readonly onAudited?: (audited: Audited) => void;
}

/** Progress is reported after this many entries. */
const PROGRESS_EVERY = 200;

/** Checks the lines of a file, which has `size` bytes in all. Throws `AuditError` if they are no audit file's. */
export function verifyLines(
  lines: Iterator<Line> & Iterable<Line>,
  size: number,
  options: VerifyOptions = {},
): AuditReport {
  const first = lines.next();
  if (first.done === true)
    throw new AuditError('audit_not_one', 'this is not a file of runnel audit export: it is empty');
  const audit = new Audit(options);
  let line: Line = first.value;
  try {
    audit.begin(line.text);
    for (line of lines) {
      audit.take(line.text);
      if (audit.tally.counts.entries % PROGRESS_EVERY === 0)
        options.onProgress?.({ bytesRead: line.bytesRead, bytes: size, entries: audit.tally.counts.entries });
    }
    audit.end();
    return audit.report(undefined);
  } catch (error) {
    if (
      audit.header === undefined &&
      error instanceof AuditError &&
      (error.code === 'audit_not_one' || error.code === 'audit_newer')
    )
      throw error;
    return audit.report({ line: line.number, ...failureOf(error) });
  } finally {
    lines.return?.();
  }
}

/** Checks the lines of one file in order. */
class Audit {
  header: AuditHeader | undefined;
  readonly tally = new Tally();
  readonly #replay = new ChannelReplay();
  readonly #splices = new SpliceRecord();
  readonly #story = new StoryRecord();
  readonly #options: VerifyOptions;
  #signatures: HeaderSignatures | undefined;
  #isPeerProven = false;
  #firstCommitment: Committed | undefined;
  /** Our latest commitment, on each funding output. */
  #lastCommitments: Committed[] = [];
  #sound: SoundFile | undefined;
  /** The entry that is being checked. */
  #entry: JournalEntry | undefined;
  #times: { readonly firstMs: number; readonly lastMs: number } | undefined;

  constructor(options: VerifyOptions) {
    this.#options = options;
  }

  begin(line: string): void {
    ({ header: this.header, signatures: this.#signatures } = readSignedHeader(line));
    const { attestation } = this.header;
    if (attestation !== undefined && !isAttestedByPeer(this.header, attestation))
      throw new AuditError('audit_signature', "the peer's attestation is not a signature of the channel in the header");
  }

  take(line: string): void {
    const { header } = this;
    if (header === undefined) throw new RangeError('the header comes first');
    const { entry, hash, text } = readEntryLine(line);
    this.#entry = entry;
    const { entries } = this.tally.counts;
    if (entries === header.numEntries)
      throw new AuditError('audit_chain', `expected ${header.numEntries} entries, as the header says, got more`);
    const due = header.firstSequence + entries;
    if (entry.sequence !== due) throw new AuditError('audit_chain', `expected entry ${due}, got ${entry.sequence}`);
    if (entry.event.type === 'created') expectFresh(entry.event.data, entry.event.policy);
    if (entries === 0 && entry.event.type === 'checkpoint') expectProven(entry.event.snapshot);
    if (entry.event.type === 'splice') expectOwnCoins(entry.event);
    if (entry.event.type === 'spliceApproved' && entry.event.part !== undefined) expectOwnCoins(entry.event.part);
    this.#expectPreimage(entry);
    const step = this.#replay.step({ entry, hash }, text);
    const { data } = this.#replay;
    if (data.fundingSpend !== step.before?.fundingSpend) expectSigned(data);
    expectSoundSplices(data, step.before);
    const commitments = committedIn(step, this.#replay);
    expectWhole(data);
    for (const committed of commitments) {
      expectConserved(committed.request.spec, committed.built);
      this.#note(committed, header);
      this.#options.onCommitted?.(committed);
    }
    this.#story.take(entry, this.#replay);
    this.tally.take(step, data, commitments);
    this.#splices.take(step, data);
    this.#times = { firstMs: this.#times?.firstMs ?? entry.time, lastMs: entry.time };
    this.#entry = undefined;
    this.#options.onEntry?.(entry, this.#replay);
  }

  end(): void {
    const { header } = this;
    if (header === undefined) throw new RangeError('the header comes first');
    const { entries } = this.tally.counts;
    if (entries !== header.numEntries)
      throw new AuditError(
        'audit_incomplete',
        `expected ${header.numEntries} entries, as the header says, got ${entries}`,
      );
    const { data } = this.#replay.end();
    if (!equals(this.#replay.hash, header.headHash))
      throw new AuditError('audit_chain', 'the hash of the last entry differs from the hash in the header');
    expectSameChannel(header, data);
    const channel = negotiated(data);
    this.tally.counts.gossipSignatures += checkGossip(header.gossip, channel);
    this.#isPeerProven = isPeerProven(header.gossip, channel) || this.#splices.wasPeerProven;
    const { facts } = this.#story;
    if (facts === undefined) throw new RangeError('a file has at least one entry');
    const resolution = resolutionOf(data, facts.spends);
    const lastCommitment = this.#lastCommitments.findLast(
      ({ built: { parameters } }) =>
        equals(parameters.fundingTxid, fundingOf(channel).txid) &&
        equals(parameters.remoteFundingPubkey, channel.remote.fundingPubkey),
    );
    this.#sound = {
      header,
      facts,
      resolution,
      transactions: transactionsOf(data, resolution, header.onChain),
      firstCommitment: this.#firstCommitment,
      lastCommitment,
    };
  }

  #note(committed: Committed, { funding }: AuditHeader): void {
    if (committed.owner === 'remote') return;
    const { commitmentNumber, parameters } = committed.built;
    if (this.#lastCommitments[0]?.built.commitmentNumber !== commitmentNumber) this.#lastCommitments = [];
    this.#lastCommitments.push(committed);
    if (commitmentNumber === 0 && equals(parameters.fundingTxid, funding.txid)) this.#firstCommitment ??= committed;
  }

  /**
   * Checks a preimage that this node gave to the peer. The replay accepts it without a check, but the peer would not.
   */
  #expectPreimage({ event }: JournalEntry): void {
    if (event.type !== 'removeHtlc' || event.removal.kind !== 'fulfilled' || this.tally.counts.entries === 0) return;
    const htlc = this.#replay.htlcs.get('received', event.id);
    if (htlc === undefined || equals(sha256(event.removal.paymentPreimage), htlc.details.paymentHash)) return;
    throw new AuditError('audit_replay', `the preimage of HTLC ${event.id} does not hash to its payment hash`);
  }

  report(failure: AuditReport['failure']): AuditReport {
    const { entries } = this.tally.counts;
    const isPlaced =
      failure !== undefined && this.header !== undefined && failure.line > 1 && entries < this.header.numEntries;
    const sequence = isPlaced ? (this.header?.firstSequence ?? 0) + entries : undefined;
    const timeMs = this.#entry?.time ?? 0;
    const entry = this.#entry && { timeMs, timeIso: isoTime(timeMs), text: entryWords(this.#entry) };
    this.#options.onPlot?.(this.#story.plot);
    const audited: Audited = {
      header: this.header,
      signatures: this.#signatures,
      sound: this.#sound,
      replay: entries > 0 ? this.#replay : undefined,
      splices: this.#splices,
      facts: this.#story.facts,
      checked: this.tally.counts,
      times: this.#times,
      isPeerProven: this.#isPeerProven,
      failure: failure && { ...failure, ...(sequence !== undefined && { sequence }), ...(entry && { entry }) },
    };
    this.#options.onAudited?.(audited);
    return reportOf(audited);
  }
}

/** Returns the fault for whatever was thrown, since a hostile journal may make a machine throw anything. */
function failureOf(error: unknown): { readonly code: string; readonly reason: string; readonly line?: number } {
  const reason = (error instanceof Error ? error.message : String(error)).slice(0, MAX_REASON);
  if (!(error instanceof RunnelError)) return { code: 'audit_replay', reason };
  // If a line could not be read, the error has its number.
  const { line } = error.details;
  return { code: error.code, reason, ...(error instanceof AuditError && typeof line === 'number' && { line }) };
}

const MAX_REASON = 2_000;

/**
 * Checks the data of a new channel. A new channel has no past, so it may have nothing but its agreed terms. Throws
 * `AuditError`.
 */
function expectFresh(data: ChannelData, policy: ChannelPolicy): void {
  const known = data.isRecovered ? staticChannelOf(data) : undefined;
  const fresh =
    known === undefined
      ? newChannelData({ ...termsOf(data), publicKeys: data.local, shutdownScript: data.localShutdownScript, policy })
      : recoveredChannelData(known, { localNodeId: data.localNodeId, chainHash: data.chainHash, policy });
  // A backup keeps our own terms. They apply, whatever the policy is by now.
  const expected: Readonly<Record<string, unknown>> = { ...fresh, ...(known && { local: data.local }) };
  const got = data as unknown as Readonly<Record<string, unknown>>;
  for (const key of new Set([...Object.keys(expected), ...Object.keys(got)])) {
    // An earlier version did not write all fields.
    if (got[key] === undefined || same(expected[key], got[key])) continue;
    throw new AuditError('audit_parameters', `a channel that is created cannot have ${key} ${encodeJson(got[key])}`);
  }
}

const termsOf = (data: ChannelData) => ({
  channelIndex: data.channelIndex,
  isOpener: data.isOpener,
  ...(data.dualFunding !== undefined && { isDualFunded: true }),
  openedAtHeight: data.openedAtHeight,
  localNodeId: data.localNodeId,
  remoteNodeId: data.remoteNodeId,
  chainHash: data.chainHash,
  temporaryChannelId: data.temporaryChannelId,
  fundingSatoshis: data.fundingSatoshis,
  features: data.features,
  announce: data.announce,
  channelType: data.channelType,
  ...(data.isZeroConf === true && { isZeroConf: data.isZeroConf }),
  ...(data.isJit === true && { isJit: data.isJit }),
  ...(data.localAlias !== undefined && { localAlias: data.localAlias }),
  ...(data.feeEstimatePerKw !== undefined && { feeEstimatePerKw: data.feeEstimatePerKw }),
  hasUpfrontShutdownScript: data.local.upfrontShutdownScript.length > 0,
  feeratePerKw: data.feeratePerKw,
  openingFeeratePerKw: data.openingFeeratePerKw,
});

const staticKeys = [
  'chainHash',
  'channelId',
  'funding',
  'fundingSatoshis',
  'shortChannelId',
  'announce',
  'isOpener',
  'localNodeId',
  'remoteNodeId',
  'local',
  'remote',
] as const;

/** Checks that the header names the channel of the journal, by every field that never changes. Throws `AuditError`. */
function expectSameChannel(header: AuditHeader, last: ChannelData): void {
  const data = { ...onFirstFunding(last), shortChannelId: last.shortChannelId };
  const { channelId, withheld } = header;
  for (const key of staticKeys) {
    // A reorg or a splice may have moved the channel after the last exported entry.
    if (same(header[key], data[key]) || (key === 'shortChannelId' && withheld !== undefined)) continue;
    throw new AuditError(
      'audit_parameters',
      `the header has ${key} ${shown(header[key])}, and the journal ${shown(data[key])}`,
    );
  }
  const { dualFunding } = last;
  const source = dualFunding === undefined ? 'funding outpoint' : 'revocation basepoints';
  if (!same(staticChannelId({ ...header, dualFunding }), channelId))
    throw new AuditError('audit_parameters', `the channel id is not that of the ${source}`);
}

const same = (a: unknown, b: unknown): boolean => shown(a) === shown(b);
const shown = (value: unknown): string => (value === undefined ? 'none' : encodeJson(value));

// Checks that splices and dual-funded opens move the money that a journal says they move, independently of the code that
// builds them.

/** Checks the coins that a request brings, since the node's fee follows from their amounts. Throws `AuditError`. */
function expectOwnCoins({ contribution: { inputs }, previousTransactions }: OwnPart): void {
  if (inputs.length !== previousTransactions.length)
    throw wrong(`expected a transaction for each of ${inputs.length} inputs, got ${previousTransactions.length}`);
  for (const [place, { txid, outputIndex, amountSat, script }] of inputs.entries()) {
    const earlier = read(previousTransactions[place]);
    const output = equals(earlier.getHash(), txid) ? earlier.outs[outputIndex] : undefined;
    if (output?.value !== amountSat || !equals(output.script, script))
      throw wrong(`the UTXO ${displayTxid(txid)}:${outputIndex} does not match the output of its previous transaction`);
  }
}

/** Checks the attempts that an entry has brought. `before` is undefined for a file's first entry. Throws `AuditError`. */
function expectSoundSplices(data: ChannelData, before: ChannelData | undefined): void {
  if (before === undefined) expectContributionsAddUp(data);
  for (const splice of attemptsOf(data)) {
    if (before === undefined || !attemptsOf(before).some(({ transaction }) => transaction === splice.transaction))
      expectSound(data, splice);
  }
}

function expectContributionsAddUp(data: ChannelData): void {
  const { formerFundings = [], fundingSatoshis, isRecovered } = data;
  const { localSat, remoteSat } = firstContributions(data);
  if (remoteSat < 0n && !isRecovered)
    throw wrong(
      `expected a contribution of at most the first capacity of ${formatSat(localSat + remoteSat)}, got ${formatSat(localSat)}`,
    );
  for (const [place, former] of formerFundings.entries()) {
    const dueSat = former.fundingSatoshis + former.localContributionSat + former.remoteContributionSat;
    const nextSat = formerFundings[place + 1]?.fundingSatoshis ?? fundingSatoshis;
    if (nextSat !== dueSat)
      throw wrong(`expected a capacity of ${formatSat(dueSat)} after splice ${place + 1}, got ${formatSat(nextSat)}`);
  }
}

/** An attempt pays the capacity and both contributions to the two funding keys. A splice spends the funding output. */
function expectSound(data: ChannelData, splice: Splice): void {
  const { funding, remoteFundingPubkey } = splice;
  const name = `the ${attemptName(data)} ${displayTxid(funding.txid)}`;
  const transaction = read(splice.transaction);
  if (!equals(transaction.getHash(), funding.txid)) throw wrong(`${name} has the bytes of another transaction`);
  if (!isDualFundingPending(data) && inputSpending({ outpoint: data.funding }, transaction) === undefined)
    throw wrong(`${name} does not spend the funding output`);
  const output = transaction.outs[funding.outputIndex];
  const capacitySat = capacityAfter(data, splice);
  const { scriptPubkey } = fundingOutput(data.local.fundingPubkey, remoteFundingPubkey);
  if (output?.value !== capacitySat || !equals(output.script, scriptPubkey))
    throw wrong(
      `${name} does not pay ${formatSat(capacitySat)}, the capacity with both contributions, to the funding keys`,
    );
}

function read(bytes: Uint8Array = new Uint8Array()): Transaction {
  try {
    return Transaction.fromBuffer(bytes);
  } catch (error) {
    throw wrong(`expected a transaction: ${(error as Error).message}`);
  }
}

const wrong = (reason: string): AuditError => new AuditError('audit_splice', reason);
