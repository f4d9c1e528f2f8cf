/** Compares what the two ends of a channel say about it. */
import type { ChannelSnapshot } from '../../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { unownedMsat } from '../../../../../machines/channel/invariants.ts';
import type { Side } from '../../../../../machines/htlc/htlc-states.ts';
import type { OutputHtlc } from '../../../../../machines/onchain/output.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { attestedHash } from '../../../../features/audit/attestation/attestation.ts';
import { settledTerms } from '../../../../features/audit/attestation/exchange.ts';
import { settlementOf, type Settlement } from '../../../../lightning/channels/settlement.ts';
import type { Mesh } from '../mesh.ts';
import type { MeshNode } from '../node.ts';
import { isVoid } from '../rest.ts';

/** An honest node fails a channel with an honest peer for these reasons only. */
const HONEST_FAILURES: ReadonlySet<string> = new Set(['force_close', 'htlc_timed_out', 'fulfilment_deadline']);

/** Tells whether a commitment of the channel is confirmed. */
export const isForced = ({ snapshot }: ChannelEnd): boolean => snapshot.data.ending !== undefined;

export const sharesOf = ({ snapshot }: ChannelEnd): Settlement =>
  settlementOf(snapshot, { rows: () => snapshot.htlcs });

/** Both ends agree on what each has, or on how the channel ended. */
export function channelFaults(channel: MeshChannel, allowsForcedClose: boolean): string[] {
  const { opener, accepter } = channel;
  const [a, b] = [opener.snapshot, accepter.snapshot];
  const states = [a, b].map(({ value }) => JSON.stringify(value.lifecycle));
  const spends = [a, b].map(({ data }) => data.fundingSpend && hexOf(data.fundingSpend.transaction));
  const isExcused = ({ failure }: ChannelData): boolean =>
    failure === undefined || (allowsForcedClose && (failure.by === 'remote' || HONEST_FAILURES.has(failure.code)));
  const name = `the channel of ${opener.node.name} (${opener.index}) with ${accepter.node.name} (${accepter.index})`;
  return [
    ...expect(
      states[0] === states[1] && (states[0] === '"normal"' || states[0] === '"closed"'),
      `it is ${states.join(' and ')}`,
    ),
    ...[a, b].flatMap(({ data }) => expect(isExcused(data), `it failed: ${data.failure?.reason}`)),
    ...expect(spends[0] === spends[1], 'the ends saw different closing transactions'),
    ...expect(lineOf(a.data, 'local') === lineOf(b.data, 'remote'), 'the ends report different splices'),
    ...expect(attestTheSame(a.data, b.data), 'the ends would attest different terms'),
    ...(isForced(opener) ? shareFaults(channel) : commitmentFaults(channel)),
  ].map((what) => `${name}: ${what}`);
}

/** A node with a validating signer attests nothing, and lowers the peer's `max_accepted_htlcs` in its own data. */
function attestTheSame(...ends: readonly ChannelData[]): boolean {
  const terms = ends.flatMap((data) => (data.signing ? [] : (settledTerms(data) ?? [])));
  return new Set(terms.map((each) => hexOf(attestedHash(each)))).size <= 1;
}

/** Names the funding transactions that were locked or accepted, and one side's contribution to each splice. */
function lineOf({ formerFundings = [], funding }: ChannelData, side: Side): string {
  const former = formerFundings.map((each) => `${hexOf(each.funding.txid)} ${each[`${side}ContributionSat`]}`);
  return [...former, funding && hexOf(funding.txid)].join();
}

const expect = (holds: boolean, what: string): string[] => (holds ? [] : [what]);

/** A forced close stops the dance at any point, so only the shares that the chain gives must agree. */
function shareFaults({ opener, accepter }: MeshChannel): string[] {
  const [a, b] = [sharesOf(opener), sharesOf(accepter)];
  return [
    ...expect(a.pending.length + b.pending.length === 0, 'HTLCs are pending'),
    ...expect(
      a.localMsat === b.remoteMsat && a.remoteMsat === b.localMsat,
      `the ends see different shares: ${a.localMsat}/${a.remoteMsat} and ${b.remoteMsat}/${b.localMsat}`,
    ),
    ...expect(
      a.localMsat + a.remoteMsat === opener.snapshot.data.fundingSatoshis * 1_000n,
      'the shares are not the capacity',
    ),
  ];
}

function commitmentFaults({ opener: { snapshot: a }, accepter: { snapshot: b } }: MeshChannel): string[] {
  return [
    ...expect(a.htlcs.length + b.htlcs.length === 0, 'HTLCs are pending'),
    ...expect(a.data.feeUpdates.length + b.data.feeUpdates.length === 0, 'a feerate is pending'),
    ...expect(a.data.feeratePerKw === b.data.feeratePerKw, 'the ends have different feerates'),
    ...expect(
      a.data.toLocalMsat === b.data.toRemoteMsat && a.data.toRemoteMsat === b.data.toLocalMsat,
      `the ends see different balances: ${a.data.toLocalMsat}/${a.data.toRemoteMsat} and ${b.data.toRemoteMsat}/${b.data.toLocalMsat}`,
    ),
    ...expect(unownedMsat(a.data) === 0n, 'the balances are not the capacity'),
    ...expect(a.data.toLocalMsat >= 0n && a.data.toRemoteMsat >= 0n, 'a balance is negative'),
    ...expect(
      a.data.localCommitmentNumber === b.data.remoteCommitmentNumber &&
        a.data.remoteCommitmentNumber === b.data.localCommitmentNumber,
      'the ends count different commitments',
    ),
  ];
}

/** Returns the HTLCs of a confirmed commitment that were too small for an output. The miners got them. */
export const trimmedHtlcs = ({ snapshot }: ChannelEnd): OutputHtlc[] =>
  snapshot.data.outputs.flatMap(({ kind, htlc, amountSat }) =>
    kind === 'no_output' && htlc !== undefined && amountSat === htlc.amountMsat / 1_000n ? [htlc] : [],
  );

// Reads the channels of a mesh from the nodes' databases, and finds the two ends of each.

/** This limit of a list is more than any simulation makes. */
export const ALL = { limit: 1_000_000 };

export interface ChannelEnd {
  readonly node: MeshNode;
  readonly index: number;
  readonly snapshot: ChannelSnapshot;
}

/** A funded channel with both of its ends. */
export interface MeshChannel {
  readonly opener: ChannelEnd;
  readonly accepter: ChannelEnd;
}

export interface Channels {
  readonly pairs: readonly MeshChannel[];
  /** The peers of these ends were taken out of the mesh, with their data. */
  readonly orphans: readonly ChannelEnd[];
  readonly faults: readonly string[];
}

export const endName = ({ node, index }: ChannelEnd): string => `${node.name}'s channel ${index}`;

export const allEnds = ({ pairs, orphans }: Channels): ChannelEnd[] => [
  ...pairs.flatMap(({ opener, accepter }) => [opener, accepter]),
  ...orphans,
];

export function endsOf(node: MeshNode): ChannelEnd[] {
  const { channelStore } = node.node;
  return [...channelStore.indexes('live'), ...channelStore.indexes('ended')]
    .sort((a, b) => a - b)
    .flatMap((index) => {
      const snapshot = channelStore.load(index);
      return snapshot === undefined ? [] : [{ node, index, snapshot }];
    });
}

/** Every channel has two ends, unless nothing ever came of it or its peer has left. */
export function pairUp(mesh: Mesh): Channels {
  const byId = new Map<string, ChannelEnd[]>();
  for (const end of mesh.nodes.flatMap(endsOf)) {
    const id = hexOf(end.snapshot.data.channelId ?? new Uint8Array());
    byId.set(id, [...(byId.get(id) ?? []), end]);
  }
  const hasLeft = ({ snapshot }: ChannelEnd): boolean =>
    mesh.nodes.every(({ nodeId }) => nodeId !== hexOf(snapshot.data.remoteNodeId));
  const pairs: MeshChannel[] = [];
  const orphans: ChannelEnd[] = [];
  const faults: string[] = [];
  for (const [id, ends] of byId) {
    const opener = ends.find(({ snapshot }) => snapshot.data.isOpener);
    const accepter = ends.find(({ snapshot }) => !snapshot.data.isOpener);
    if (opener && accepter) pairs.push({ opener, accepter });
    else if (accepter && isVoid(accepter.snapshot.data, accepter.snapshot.value.lifecycle)) {
      const { txid = new Uint8Array() } = accepter.snapshot.data.funding ?? {};
      if (mesh.chain.has(txid)) faults.push(`channel ${id} was funded, and its opener has forgotten it`);
    } else if (ends.every(hasLeft)) orphans.push(...ends);
    else faults.push(`channel ${id} is known to ${ends.map(({ node }) => node.name).join(' and ')} alone`);
  }
  return { pairs, orphans, faults };
}
