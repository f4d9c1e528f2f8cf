/** Reads the channels of a mesh from the nodes' databases, and finds the two ends of each. */
import type { ChannelSnapshot } from '../../../../../machines/channel/channel.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import type { Mesh } from '../mesh.ts';
import type { MeshNode } from '../node.ts';
import { isVoid } from '../rest.ts';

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
