import { equals } from 'uint8arrays';
import { isDualFundingPending } from '../../../machines/channel/splice/attempts.ts';
import type { Side } from '../../../machines/htlc/htlc-states.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { encodeJson } from '../../../protocols/json.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import { CommitmentLog, differenceOf, inOrder, type LogDifference, type LoggedCommitment } from './commitment-log.ts';
import type { Committed } from './committed.ts';
import type { Outside } from './grading/grade.ts';
import { jointStory, type JointStory } from './grading/joint-story.ts';
import { areTwoEnds } from './grading/ownership.ts';
import type { AuditHeader } from './header.ts';
import type { ChainFindings } from './on-chain/findings.ts';
import { gradedOf, reportOf, type Audited, type AuditReport } from './report.ts';
import { asJson, type AsJson } from './story/types.ts';
import type { VerifyOptions } from './verify.ts';

/** Verifies one file. */
export type Verify = (options: VerifyOptions) => AuditReport;

/**
 * Says whether both sides' exports of one channel agree. It has their joint story if the files claim to be the two ends
 * of one channel, and at least one of them is sound.
 */
export interface CompareReport extends Partial<AsJson<JointStory>> {
  readonly agrees: boolean;
  readonly files: readonly [AuditReport, AuditReport];
  /** The commitments of each side that both files have. */
  readonly compared: readonly ComparedRange[];
  readonly divergence?: Divergence;
  /** The reason why the files cannot be compared. */
  readonly failure?: {
    readonly code: 'audit_does_not_hold' | 'audit_other_channel' | 'audit_no_overlap' | 'audit_divergence';
    readonly reason: string;
    /** Present if nothing is wrong with the files, but they are not the two ends of one channel. */
    readonly isMixUp?: true;
  };
}

export interface ComparedRange {
  /** The node id of the commitments' owner. */
  readonly ownerId: string;
  /** Undefined if the files have no commitments in common. */
  readonly first?: number;
  readonly last?: number;
  /** The number of commitments that only one of the files has, at either end. */
  readonly onlyOwner: number;
  readonly onlyPeer: number;
}

/** Describes the first commitment that differs between the two files. */
export interface Divergence {
  readonly ownerId: string;
  readonly signerId: string;
  readonly commitmentNumber: number;
  readonly kind: 'content' | 'signatures';
  /**
   * First the owner's version, with the signatures that the owner holds. Then the signer's version, with the signatures
   * that the signer says it gave.
   */
  readonly versions: readonly [Version, Version];
  readonly explanation: string;
}

export interface Version {
  readonly inFileOf: string;
  readonly sequence: number;
  readonly txid: DisplayTxid;
  /** The commitment spends the funding output of this transaction. */
  readonly fundingTxid: DisplayTxid;
  readonly toOwnerMsat: string;
  readonly toPeerMsat: string;
  readonly feeratePerKw: number;
  readonly htlcs: readonly {
    readonly id: string;
    readonly offeredBy: 'owner' | 'peer';
    readonly amountMsat: string;
    readonly paymentHash: string;
    readonly cltvExpiry: number;
  }[];
  readonly signature: string;
  readonly htlcSignatures: readonly string[];
}

/** Holds what a comparison needs of one file, so that the file is verified once for any number of comparisons. */
export interface VerifiedFile {
  readonly verify: Verify;
  readonly report: AuditReport;
  /** Undefined if the header is wrong. */
  readonly header: AuditHeader | undefined;
  readonly audited: Audited;
  /** The file ends where another attempt of a dual funding may still confirm, so its header may name a losing one. */
  readonly isUnsettled: boolean;
  readonly logs: Readonly<Record<Side, CommitmentLog>>;
}

type Pair = readonly [VerifiedFile, VerifiedFile];

export function verifiedFile(verify: Verify): VerifiedFile {
  const logs = { local: new CommitmentLog(), remote: new CommitmentLog() };
  let audited: Audited | undefined;
  let isUnsettled = false;
  const report = verify({
    onEntry: (_entry, { data }) => void (isUnsettled = isDualFundingPending(data) || data.seeksFunding === true),
    onAudited: (all) => void (audited = all),
    onCommitted: (each) => logs[each.owner].add(each),
  });
  if (audited === undefined) throw new RangeError('the verifier must pass on its options');
  const { header } = audited;
  for (const log of Object.values(logs)) log.isCutShort = header?.firstSequence !== 0;
  return { verify, report, header, audited, isUnsettled, logs };
}

/** Verifies both files, and compares the commitments in one with those in the other. */
export const compareAudits = ([one, other]: readonly [Verify, Verify]): CompareReport =>
  compareVerified([verifiedFile(one), verifiedFile(other)]);

export function compareVerified(pair: Pair, chain?: ChainFindings): CompareReport {
  const [one, other] = [pair[0].audited, pair[1].audited];
  const beside = ({ header, signatures, sound }: Audited): Outside => ({
    chain,
    peer: header && signatures && { header, signatures, sound },
  });
  const [a, b] = [pair[0].header, pair[1].header];
  const isOneChannel = a && b && same(a.channelId, b.channelId) && !same(a.localNodeId, b.localNodeId);
  const joint = isOneChannel ? jointStory([gradedOf(one, beside(other)), gradedOf(other, beside(one))]) : undefined;
  const { agrees, ...rest } = compareCommitments(pair);
  const files = [reportOf(one, beside(other)), reportOf(other, beside(one))] as const;
  return { agrees, ...(joint && asJson(joint)), files, ...rest };
}

export function compareCommitments(pair: Pair): Pick<CompareReport, 'agrees' | 'compared' | 'divergence' | 'failure'> {
  const failure = failureOf(pair);
  if (failure !== undefined) return { agrees: false, compared: [], failure };
  const sides = [sideOf(pair, 0), sideOf(pair, 1)] as const;
  const compared = sides.map(rangeOf);
  const found = firstDifference(sides);
  if (found !== undefined) return { agrees: false, compared, divergence: divergenceOf(pair, found) };
  if (compared.every(({ first }) => first === undefined)) {
    return {
      agrees: false,
      compared,
      failure: {
        code: 'audit_no_overlap',
        reason: 'the files have no commitment in common: one ends before the other begins',
      },
    };
  }
  const [one, other] = pair.map(({ report }) => report.transactions?.find(({ role }) => role === 'close')?.txid);
  if (one === undefined || other === undefined || one === other) return { agrees: true, compared };
  const reason = `the files name different closing transactions, ${one} and ${other}. At most one of them is confirmed, and --chain shows which`;
  return { agrees: false, compared, failure: { code: 'audit_divergence', reason } };
}

function failureOf(pair: Pair): CompareReport['failure'] {
  const [{ report: a, header: mine }, { report: b, header: theirs }] = pair;
  const broken = [a, b].find(({ holds }) => !holds);
  if (broken !== undefined || mine === undefined || theirs === undefined) {
    return {
      code: 'audit_does_not_hold',
      reason: `one of the files is wrong: ${broken?.failure?.reason ?? 'it is empty'}`,
    };
  }
  if (!same(mine.channelId, theirs.channelId) || !same(mine.chainHash, theirs.chainHash))
    return mixUp(`the files are of two different channels, ${nameOf(a)} and ${nameOf(b)}`);
  if (same(mine, theirs)) return mixUp('both are the same file');
  if (same(mine.localNodeId, theirs.localNodeId)) return failureOfOneEnd(pair, hexOf(mine.localNodeId));
  if (!same(mine.localNodeId, theirs.remoteNodeId) || !same(mine.remoteNodeId, theirs.localNodeId)) {
    return otherChannel('the files name different nodes for the same channel, so at least one of them is forged');
  }
  // Each file is signed only with its own node's keys. So the node could have invented the other end's keys.
  const isOneChannel =
    areTwoEnds(mine, theirs) &&
    (pair.some(({ isUnsettled }) => isUnsettled) ||
      same([mine.funding, mine.fundingSatoshis], [theirs.funding, theirs.fundingSatoshis]));
  return isOneChannel
    ? failureOfSplices(a, b)
    : otherChannel(
        'the files give different keys or capacities for the same channel, so at least one of them is forged. The funding transaction in the chain shows which funding keys are real',
      );
}

/** A file that begins with a checkpoint has only its node's word for the contributions before that. */
function failureOfSplices(one: AuditReport, other: AuditReport): CompareReport['failure'] {
  const theirs = new Map(other.fundings?.map((each) => [each.outpoint, each]));
  const disputed = one.fundings?.find(({ outpoint, capacitySat, nodeContributionSat, peerContributionSat }) => {
    const told = theirs.get(outpoint);
    if (told === undefined) return false;
    const mirrored = [told.capacitySat, told.peerContributionSat, told.nodeContributionSat];
    return !same([capacitySat, nodeContributionSat, peerContributionSat], mirrored);
  });
  return (
    disputed &&
    otherChannel(
      `the files give different contributions to the funding output ${disputed.outpoint}, so at least one of them is forged`,
    )
  );
}

/** Two exports of one end are a harmless mix-up, unless they contradict each other. */
function failureOfOneEnd([a, b]: Pair, nodeId: string): CompareReport['failure'] {
  const both = `both files are from the node ${nodeId}`;
  const difference = differenceOf(a.logs.local, b.logs.local) ?? differenceOf(a.logs.remote, b.logs.remote);
  if (difference === undefined) return mixUp(both);
  return {
    code: 'audit_divergence',
    reason: `${both}, and have two versions of a commitment ${difference.number}. So that node has changed its journal, or continued from an old copy of it`,
  };
}

const otherChannel = (reason: string): CompareReport['failure'] => ({ code: 'audit_other_channel', reason });
const mixUp = (reason: string): CompareReport['failure'] => ({ code: 'audit_other_channel', reason, isMixUp: true });
const nameOf = ({ channel }: AuditReport): string => channel?.shortChannelId ?? channel?.channelId.slice(0, 16) ?? '';
const same = (a: unknown, b: unknown): boolean => encodeJson(a) === encodeJson(b);

/** Holds the commitments of one owner, from its own file and from the other side's. */
interface OwnersSide {
  readonly index: 0 | 1;
  readonly ownerId: string;
  readonly signerId: string;
  readonly owners: CommitmentLog;
  readonly signers: CommitmentLog;
}

function sideOf(pair: Pair, index: 0 | 1): OwnersSide {
  const [own, other] = [pair[index], pair[index === 0 ? 1 : 0]];
  const { nodeId = '', peerId = '' } = own.report.channel ?? {};
  return { index, ownerId: nodeId, signerId: peerId, owners: own.logs.local, signers: other.logs.remote };
}

function rangeOf({ ownerId, owners, signers }: OwnersSide): ComparedRange {
  const [a, b] = [owners.range, signers.range];
  if (a === undefined || b === undefined) return { ownerId, onlyOwner: countOf(a), onlyPeer: countOf(b) };
  const [first, last] = [Math.max(a.first, b.first), Math.min(a.last, b.last)];
  const common = Math.max(0, last - first + 1);
  return { ownerId, ...(common > 0 && { first, last }), onlyOwner: countOf(a) - common, onlyPeer: countOf(b) - common };
}

const countOf = (range: CommitmentLog['range']): number => (range === undefined ? 0 : range.last - range.first + 1);

interface Difference extends LogDifference {
  readonly side: OwnersSide;
}

/**
 * Returns the first difference. If both owners' commitments differ, this is the one that comes earlier in the first
 * file.
 */
function firstDifference(sides: readonly [OwnersSide, OwnersSide]): Difference | undefined {
  const found = sides.flatMap((side) => {
    const difference = differenceOf(side.owners, side.signers);
    return difference === undefined ? [] : [{ side, ...difference }];
  });
  const place = ({ side, versions }: Difference): number => versions[side.index].sequence;
  return found.sort((a, b) => place(a) - place(b))[0];
}

/** Reads both files again, to return the two versions in full. */
function divergenceOf(pair: Pair, { side, number, kind, versions }: Difference): Divergence {
  const { index, ownerId, signerId } = side;
  const find = (file: 0 | 1, owner: Side, { sequence, fundingTxid }: LoggedCommitment): Committed => {
    let found: Committed | undefined;
    const isIt = (each: Committed): boolean =>
      each.owner === owner && each.sequence === sequence && equals(each.request.parameters.fundingTxid, fundingTxid);
    pair[file].verify({ onCommitted: (each) => void (isIt(each) && (found = each)) });
    if (found === undefined) throw new RangeError(`commitment ${number} cannot be found again`);
    return found;
  };
  const [owners, signers] = [find(index, 'local', versions[0]), find(index === 0 ? 1 : 0, 'remote', versions[1])];
  const isSameTransaction = equals(owners.built.txid, signers.built.txid);
  return {
    ownerId,
    signerId,
    commitmentNumber: number,
    kind,
    versions: [versionOf(ownerId, owners), versionOf(signerId, signers)],
    explanation: equals(versions[0].fundingTxid, versions[1].fundingTxid)
      ? explain(kind, isSameTransaction, ownerId, signerId)
      : `${ownerId} has this commitment on a funding output for which the journal of ${signerId} has no such signature. So ${ownerId} has invented a splice, or ${signerId} has changed its journal or continued from an old copy of it. The chain shows which funding output is real`,
  };
}

function explain(kind: Divergence['kind'], isSameTransaction: boolean, ownerId: string, signerId: string): string {
  if (kind === 'signatures')
    return `both files have the same commitment, with different signatures of ${signerId}. All of them are valid, so it signed twice`;
  if (isSameTransaction)
    return `${signerId} signed the same transaction in both files. Only HTLCs that are too small for an output differ, and no signature covers those`;
  return `${signerId} signed both versions: ${ownerId} has the signature for the first, and the journal of ${signerId} has the one for the second. So ${signerId} has changed its journal, or continued from an old copy of it`;
}

function versionOf(inFileOf: string, { sequence, request, built, signature, htlcSignatures }: Committed): Version {
  const { toLocalMsat, toRemoteMsat, feeratePerKw, htlcs } = inOrder(request.spec);
  return {
    inFileOf,
    sequence,
    txid: displayTxid(built.txid),
    fundingTxid: displayTxid(request.parameters.fundingTxid),
    toOwnerMsat: toLocalMsat.toString(),
    toPeerMsat: toRemoteMsat.toString(),
    feeratePerKw,
    htlcs: htlcs.map(({ id, direction, amountMsat, paymentHash, cltvExpiry }) => ({
      id: id.toString(),
      offeredBy: direction === 'offered' ? 'owner' : 'peer',
      amountMsat: amountMsat.toString(),
      paymentHash: hexOf(paymentHash),
      cltvExpiry,
    })),
    signature: hexOf(signature),
    htlcSignatures: htlcSignatures.map(hexOf),
  };
}
