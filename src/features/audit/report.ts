import { commitmentSpec } from '../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { lifecycleOf } from '../../../machines/channel/lifecycle.ts';
import { onSpentFunding } from '../../../machines/channel/resolution/found-splices.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import type { HtlcRows } from '../../../machines/htlc/htlc-table.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { toMsat, type NodeId } from '../../../protocols/units.ts';
import { networkOf } from '../../bitcoin/chain/chain-hashes.ts';
import { isoTime } from '../../common/iso-time.ts';
import type { ChannelReplay } from '../../lightning/channels/replay.ts';
import { settlementOf, type Settlement } from '../../lightning/channels/settlement.ts';
import { grade, type Graded, type Outside } from './grading/grade.ts';
import { assessFaulty, gradedStory } from './grading/graded-story.ts';
import type { GradedStory, SoundFile, Verdict } from './grading/types.ts';
import type { AuditHeader, HeaderSignatures } from './header.ts';
import type { ChannelTransaction } from './on-chain/transactions.ts';
import type { AuditedFunding, SpliceRecord } from './splice-record.ts';
import type { ChannelFacts } from './story/record.ts';
import { asJson, type AsJson, type Claim } from './story/types.ts';
import type { Checked } from './tally.ts';

/**
 * Describes a verified file: what it is, what holds in it, and what does not. Amounts are decimal strings, as
 * everywhere in JSON.
 */
export interface AuditReport {
  readonly holds: boolean;
  /** Absent if the file has a fault. */
  readonly verdict?: Verdict;
  /** What happened up to the last valid entry, and where the money went. Its `headline` has no grade. */
  readonly story?: AsJson<GradedStory>;
  /** The channel's confirmed transactions. Absent if the file has a fault. */
  readonly transactions?: readonly ChannelTransaction[];
  /** Present if the transactions were looked up in the chain. */
  readonly chain?: { readonly tipHeight: number; readonly hasAllTransactions: boolean };
  readonly channel?: AuditedChannel;
  /** The funding outputs of a spliced or dual-funded channel, oldest first, as of the last valid entry. */
  readonly fundings?: readonly AuditedFunding[];
  /**
   * The channel after the last valid entry. The amounts are those of the node's latest commitment, which the peer
   * has signed. Once the closing transaction is confirmed, they are what each side gets from it.
   */
  readonly state?: {
    readonly lifecycle: string;
    readonly localMsat: string;
    readonly remoteMsat: string;
    readonly inHtlcsMsat: string;
    readonly pendingHtlcs: number;
  };
  readonly entries?: {
    readonly first: number;
    readonly last: number;
    readonly firstTimeMs: number;
    readonly firstTimeIso?: string | undefined;
    readonly lastTimeMs: number;
    readonly lastTimeIso?: string | undefined;
  };
  readonly checked: Checked;
  /** Facts that the file cannot prove, or does not have. */
  readonly notChecked: readonly string[];
  readonly failure?: AuditFailure;
}

/** Describes a channel with its present funding. */
export interface AuditedChannel {
  readonly channelId: string;
  readonly shortChannelId?: string;
  readonly fundingOutpoint: string;
  /** The script of the funding output, which has both its keys. Anyone can compare it with the chain. */
  readonly fundingScript: string;
  readonly nodeFundingKey: string;
  readonly peerFundingKey: string;
  readonly capacitySat: string;
  readonly network: string;
  readonly nodeId: NodeId;
  readonly peerId: string;
  readonly opener: 'local' | 'remote';
  readonly madeAtMs: number;
  readonly madeAtIso?: string | undefined;
  readonly software: string;
}

/** Describes the first fault. */
export interface AuditFailure {
  /** The number of the entry, if the fault is in one. */
  readonly sequence?: number;
  /** The line in the file, from 1. */
  readonly line: number;
  readonly code: string;
  readonly reason: string;
  /** The time and the content of the entry as the file has them, if it can be read. */
  readonly entry?: { readonly timeMs: number; readonly timeIso?: string | undefined; readonly text: string };
}

export interface Audited {
  readonly header: AuditHeader | undefined;
  readonly signatures: HeaderSignatures | undefined;
  readonly sound: SoundFile | undefined;
  readonly replay: ChannelReplay | undefined;
  readonly splices: SpliceRecord;
  readonly facts: ChannelFacts | undefined;
  readonly checked: Checked;
  readonly times: { readonly firstMs: number; readonly lastMs: number } | undefined;
  /** True if the peer has confirmed its identity and its keys with its node key. */
  readonly isPeerProven: boolean;
  readonly failure: AuditFailure | undefined;
}

export const gradedOf = ({ sound }: Audited, outside: Outside): Graded | undefined => sound && grade(sound, outside);

export function reportOf(audited: Audited, outside: Outside = {}): AuditReport {
  const { header, replay, splices, facts, checked, times, isPeerProven, failure } = audited;
  const { fundings } = splices;
  const graded = gradedOf(audited, outside);
  const assessed = graded?.assessed ?? (facts && failure && assessFaulty(facts, header?.notes, failure));
  const transactions = graded?.file.transactions ?? [];
  return {
    holds: failure === undefined,
    ...(graded && { verdict: graded.verdict, transactions }),
    ...(assessed && { story: asJson(gradedStory(assessed, header?.notes)) }),
    ...(graded?.chain && {
      chain: { tipHeight: graded.chain.tipHeight, hasAllTransactions: transactions.every((each) => each.isConfirmed) },
    }),
    ...(header && { channel: channelOf({ ...header, ...splices.present }, replay?.data.shortChannelId) }),
    ...(splices.hasContributions && { fundings }),
    ...(replay && failure === undefined && { state: stateOf(replay) }),
    ...(header &&
      times && {
        entries: {
          first: header.firstSequence,
          last: header.firstSequence + checked.entries - 1,
          firstTimeMs: times.firstMs,
          firstTimeIso: isoTime(times.firstMs),
          lastTimeMs: times.lastMs,
          lastTimeIso: isoTime(times.lastMs),
        },
      }),
    checked,
    // This list is empty for a file with a fault.
    notChecked: graded === undefined ? [] : [...notChecked(graded, isPeerProven), ...splices.notChecked],
    ...(failure && { failure }),
  };
}

/**
 * Describes the channel. Its short channel id comes from the journal, since a reorg or a splice may have moved the channel in the
 * entries that were left out.
 */
function channelOf(header: AuditHeader, shortChannelId: bigint | undefined): AuditedChannel {
  const { funding } = header;
  return {
    channelId: hexOf(header.channelId),
    ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
    fundingOutpoint: `${displayTxid(funding.txid)}:${funding.outputIndex}`,
    fundingScript: hexOf(fundingOutput(header.local.fundingPubkey, header.remote.fundingPubkey).scriptPubkey),
    nodeFundingKey: hexOf(header.local.fundingPubkey),
    peerFundingKey: hexOf(header.remote.fundingPubkey),
    capacitySat: header.fundingSatoshis.toString(),
    network: networkOf(header.chainHash) ?? `unknown (chain hash ${hexOf(header.chainHash)})`,
    nodeId: hexOf(header.localNodeId),
    peerId: hexOf(header.remoteNodeId),
    opener: header.isOpener ? 'local' : 'remote',
    madeAtMs: header.createdAt,
    madeAtIso: isoTime(header.createdAt),
    software: header.software,
  };
}

function stateOf({ snapshot, data, htlcs }: ChannelReplay): AuditReport['state'] {
  const { localMsat, remoteMsat, pending } =
    data.fundingSpend === undefined ? signedBalances(data, htlcs) : settlementOf(snapshot, htlcs);
  return {
    lifecycle: lifecycleOf(snapshot.value),
    localMsat: localMsat.toString(),
    remoteMsat: remoteMsat.toString(),
    inHtlcsMsat: (toMsat(onSpentFunding(data).fundingSatoshis) - localMsat - remoteMsat).toString(),
    pendingHtlcs: pending.length,
  };
}

/**
 * Returns the balances of the latest commitment that the peer signed. HTLCs that are being added or removed may be
 * pending without being in it.
 */
function signedBalances(data: ChannelData, htlcs: HtlcRows): Settlement {
  const { toLocalMsat, toRemoteMsat } = commitmentSpec(data, htlcs, 'local', 'latest');
  return { localMsat: toLocalMsat, remoteMsat: toRemoteMsat, pending: [...htlcs.rows()] };
}

function notChecked({ file, assessed, verdict, chain }: Graded, isAnnounced: boolean): string[] {
  const { isRecovered, localCommitmentNumber, remoteRevocations, fundingSpend } = file.facts.snapshot.data;
  const { firstSequence, withheld, remoteNodeId, chainHash, notes } = file.header;
  const isEstablished = (claim: Claim): boolean =>
    assessed.sentences.some((each) => each.claim === claim && each.grade !== 'stated');
  return [
    ...(isAnnounced || verdict.isPeerProven
      ? []
      : [
          `that the peer is ${hexOf(remoteNodeId)}, and that the network is ${networkOf(chainHash) ?? 'the one in the header'}: nothing in the file has a signature of that node's key, ` +
            "so the author of the file could have invented the peer's keys. Compare it with the peer's own export (runnel audit compare)",
        ]),
    ...(chain === undefined
      ? [
          'that the funding transaction, the close, the sweeps and penalties are confirmed, and at which heights: --chain checks this',
        ]
      : []),
    ...(fundingSpend === undefined || isEstablished('closingTransaction')
      ? []
      : [
          'whose commitment closed the channel, and whether it was revoked: ' +
            "that needs the peer's signature for its basepoints, and the chain for a commitment of this node",
        ]),
    ...(fundingSpend === undefined || isEstablished('shares')
      ? []
      : [
          "who got each output of the close: that needs the chain with all sweeps and penalties, and the peer's own export for its shutdown scripts and its sweeps",
        ]),
    'facts that the peer has not signed: the times, the requests of the user, and messages of the peer that no later signature covers',
    ...(notes === undefined
      ? []
      : [
          `the aliases of the nodes${notes.towerPenalties.length > 0 ? ', and that a watchtower broadcast the penalty transaction' : ''}: only the node that exported the file vouches for this`,
        ]),
    'trimmed HTLCs, which have no output in the commitments: no signature covers their payment hashes',
    `the commitment points that are not revoked yet, from ${localCommitmentNumber} on for the node and from ${remoteRevocations} on for the peer: only their secrets prove them`,
    ...(firstSequence > 0
      ? [
          `entries 0 to ${firstSequence - 1}, which the node has deleted. The peer signed the balances and HTLCs that they led to. ` +
            `Nothing proves whether the channel was closing at entry ${firstSequence} and why, or its short channel id and its limits then`,
        ]
      : []),
    ...(withheld === undefined
      ? []
      : [
          `${withheld.numEntries} entries from ${withheld.firstSequence} on, which are left out: they contain a preimage that the peer does not have yet`,
        ]),
    ...(isRecovered
      ? ['balances and commitments: the node lost the state of the channel, and restored the channel from a backup']
      : []),
  ];
}
