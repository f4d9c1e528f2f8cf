import { equals } from 'uint8arrays';
import type { SideParameters } from '../../machines/channel/data.ts';
import type { Side } from '../../machines/htlc/htlc-states.ts';
import { displayTxid, hexOf } from '../../protocols/hex.ts';
import { encodeJson } from '../../protocols/json.ts';
import type { DisplayTxid } from '../../protocols/units.ts';
import { CommitmentLog, inOrder } from './commitment-log.ts';
import type { Committed } from './committed.ts';
import type { AuditHeader } from './header.ts';
import type { AuditReport } from './report.ts';
import type { VerifyOptions } from './verify.ts';

/** Verifies one of the two files. */
export type Verify = (options: VerifyOptions) => AuditReport;

/** Says whether both sides' exports of one channel agree. */
export interface CompareReport {
  readonly agrees: boolean;
  readonly files: readonly [AuditReport, AuditReport];
  /** The commitments of each side that both files have. */
  readonly compared: readonly ComparedRange[];
  readonly divergence?: Divergence;
  /** The reason why the files cannot be compared. */
  readonly failure?: {
    readonly code: 'audit_does_not_hold' | 'audit_other_channel' | 'audit_no_overlap';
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

type Logs = Readonly<Record<Side, CommitmentLog>>;

/** Verifies both files, and compares the commitments in one with those in the other. */
export function compareAudits(verify: readonly [Verify, Verify]): CompareReport {
  const logs = [newLogs(), newLogs()] as const;
  const headers: AuditHeader[] = [];
  const files = [0, 1].map((index) =>
    verify[index as 0 | 1]({
      onHeader: (header) => void headers.push(header),
      onCommitted: (each) => logs[index as 0 | 1][each.owner].add(each),
    }),
  ) as [AuditReport, AuditReport];
  const failure = failureOf(files, headers);
  if (failure !== undefined) return { agrees: false, files, compared: [], failure };
  const sides = [sideOf(files, logs, 0), sideOf(files, logs, 1)] as const;
  const compared = sides.map(rangeOf);
  const found = firstDifference(sides);
  if (found !== undefined) return { agrees: false, files, compared, divergence: divergenceOf(verify, found) };
  if (compared.every(({ first }) => first === undefined)) {
    return {
      agrees: false,
      files,
      compared,
      failure: {
        code: 'audit_no_overlap',
        reason: 'the files have no commitment in common: one ends before the other begins',
      },
    };
  }
  return { agrees: true, files, compared };
}

const newLogs = (): Logs => ({ local: new CommitmentLog(), remote: new CommitmentLog() });

function failureOf([a, b]: CompareReport['files'], [mine, theirs]: readonly AuditHeader[]): CompareReport['failure'] {
  const broken = [a, b].find(({ holds }) => !holds);
  if (broken !== undefined || mine === undefined || theirs === undefined) {
    return {
      code: 'audit_does_not_hold',
      reason: `one of the files is wrong: ${broken?.failure?.reason ?? 'it is empty'}`,
    };
  }
  if (!same(mine.channelId, theirs.channelId) || !same(mine.chainHash, theirs.chainHash))
    return mixUp(`the files are of two different channels, ${nameOf(a)} and ${nameOf(b)}`);
  if (same(mine.localNodeId, theirs.localNodeId))
    return mixUp(
      same(mine, theirs) ? 'both are the same file' : `both files are from the node ${hexOf(mine.localNodeId)}`,
    );
  if (!same(mine.localNodeId, theirs.remoteNodeId) || !same(mine.remoteNodeId, theirs.localNodeId)) {
    return otherChannel('the files name different nodes for the same channel, so at least one of them is forged');
  }
  // Each file is signed only with its own node's keys. So the node could have invented the other end's keys.
  const isOneChannel =
    same([keysOf(mine.local), keysOf(mine.remote)], [keysOf(theirs.remote), keysOf(theirs.local)]) &&
    same(
      [mine.funding, mine.fundingSatoshis, mine.isOpener],
      [theirs.funding, theirs.fundingSatoshis, !theirs.isOpener],
    );
  return isOneChannel
    ? undefined
    : otherChannel(
        'the files give different keys or capacities for the same channel, so at least one of them is forged. The funding transaction in the chain shows which funding keys are real',
      );
}

const keysOf = ({
  fundingPubkey,
  revocationBasepoint,
  paymentBasepoint,
  delayedPaymentBasepoint,
  htlcBasepoint,
}: SideParameters) => [fundingPubkey, revocationBasepoint, paymentBasepoint, delayedPaymentBasepoint, htlcBasepoint];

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

function sideOf(files: CompareReport['files'], logs: readonly [Logs, Logs], index: 0 | 1): OwnersSide {
  const other = index === 0 ? 1 : 0;
  const { nodeId = '', peerId = '' } = files[index].channel ?? {};
  return { index, ownerId: nodeId, signerId: peerId, owners: logs[index].local, signers: logs[other].remote };
}

function rangeOf({ ownerId, owners, signers }: OwnersSide): ComparedRange {
  const [a, b] = [owners.range, signers.range];
  if (a === undefined || b === undefined) return { ownerId, onlyOwner: countOf(a), onlyPeer: countOf(b) };
  const [first, last] = [Math.max(a.first, b.first), Math.min(a.last, b.last)];
  const common = Math.max(0, last - first + 1);
  return { ownerId, ...(common > 0 && { first, last }), onlyOwner: countOf(a) - common, onlyPeer: countOf(b) - common };
}

const countOf = (range: CommitmentLog['range']): number => (range === undefined ? 0 : range.last - range.first + 1);

interface Difference {
  readonly side: OwnersSide;
  readonly number: number;
  readonly kind: Divergence['kind'];
}

/**
 * Returns the first difference. If both owners' commitments differ, this is the one that comes earlier in the first
 * file.
 */
function firstDifference(sides: readonly [OwnersSide, OwnersSide]): Difference | undefined {
  const found = sides.flatMap((side) => differenceIn(side) ?? []);
  const place = ({ side, number }: Difference): number =>
    (side.index === 0 ? side.owners : side.signers).get(number)?.sequence ?? 0;
  return found.sort((a, b) => place(a) - place(b))[0];
}

function differenceIn(side: OwnersSide): Difference | undefined {
  const { first, last } = rangeOf(side);
  if (first === undefined || last === undefined) return undefined;
  for (let number = first; number <= last; number++) {
    const [a, b] = [side.owners.get(number), side.signers.get(number)];
    if (a === undefined || b === undefined || !equals(a.content, b.content)) return { side, number, kind: 'content' };
    if (!equals(a.signatures, b.signatures)) return { side, number, kind: 'signatures' };
  }
  return undefined;
}

/** Reads both files again, to return the two versions in full. */
function divergenceOf(
  verify: readonly [Verify, Verify],
  { side: { index, ownerId, signerId }, number, kind }: Difference,
): Divergence {
  const find = (file: 0 | 1, owner: Side): Committed => {
    let found: Committed | undefined;
    verify[file]({
      onCommitted: (each) => void (each.owner === owner && each.request.commitmentNumber === number && (found = each)),
    });
    if (found === undefined) throw new RangeError(`commitment ${number} cannot be found again`);
    return found;
  };
  const [owners, signers] = [find(index, 'local'), find(index === 0 ? 1 : 0, 'remote')];
  const isSameTransaction = equals(owners.built.txid, signers.built.txid);
  return {
    ownerId,
    signerId,
    commitmentNumber: number,
    kind,
    versions: [versionOf(ownerId, owners), versionOf(signerId, signers)],
    explanation: explain(kind, isSameTransaction, ownerId, signerId),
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
