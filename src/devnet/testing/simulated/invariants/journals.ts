/** Audits the journals of a mesh. */
import { hexOf } from '../../../../../protocols/hex.ts';
import { compareAudits } from '../../../../features/audit/compare.ts';
import { rowText } from '../../../../lightning/channels/journal.ts';
import { replayChannel } from '../../../../lightning/channels/replay.ts';
import { auditLines, verifyTexts } from '../audit-lines.ts';
import type { Mesh } from '../mesh.ts';
import { ALL, endName, endsOf, type ChannelEnd } from './channels.ts';

/**
 * The journals of all channels, as an auditor would get them: each holds by itself, as a whole and from its last
 * checkpoint, and tells of the row on disk; both ends of a channel agree on every commitment, and together
 * they prove how it ended.
 */
export function journalFaults(mesh: Pick<Mesh, 'nodes'>, isChosen: () => boolean = () => true): string[] {
  const byChannel = new Map<string, ChannelEnd[]>();
  for (const end of mesh.nodes.flatMap(endsOf)) {
    const { channelId, temporaryChannelId } = end.snapshot.data;
    const id = hexOf(channelId ?? temporaryChannelId);
    byChannel.set(id, [...(byChannel.get(id) ?? []), end]);
  }
  return [...byChannel.values()].filter(isChosen).flatMap((ends) => {
    // The journal of a node with a validating signer holds none of its signatures, so it can only be replayed.
    if (ends.some(({ snapshot }) => snapshot.data.signing)) return ends.flatMap((end) => rowFaults(end, 0));
    const [first, second, ...more] = ends;
    const isPair =
      first !== undefined &&
      second !== undefined &&
      more.length === 0 &&
      ends.every(({ snapshot }) => !snapshot.data.isRecovered);
    return [...ends.flatMap(checkpointFaults), ...(isPair ? pairFaults(first, second) : ends.flatMap(wholeFaults))];
  });
}

const nameOf = (end: ChannelEnd): string => `the journal of ${endName(end)}`;

/** The lines of its audit file from an entry on. */
function linesOf({ node, index, snapshot }: ChannelEnd, from: number): string[] {
  return auditLines(node.node.channelStore.journal(index, from, ALL.limit), snapshot.data, node.node.options.signer);
}

/** The journal gives the row and the HTLCs on disk. */
function rowFaults(end: ChannelEnd, from: number): string[] {
  const { node, index, snapshot } = end;
  const replayed = replayChannel(node.node.channelStore.journal(index, from, ALL.limit));
  if (!replayed.ok) return [`${nameOf(end)} breaks at entry ${replayed.sequence}, from ${from} on: ${replayed.reason}`];
  const isSame =
    rowText(replayed.snapshot) === rowText(snapshot) && replayed.snapshot.htlcs.length === snapshot.htlcs.length;
  return isSame ? [] : [`${nameOf(end)} replays to a different state than the one on disk`];
}

/**
 * From the last checkpoint on, which is a small part of it: as the node goes on from there, and as an auditor sees it
 * whom the rest is not given.
 */
function checkpointFaults(end: ChannelEnd): string[] {
  const { channelStore } = end.node.node;
  const from = channelStore.lastCheckpoint(end.index, channelStore.journalHead(end.index)?.length ?? 0) ?? 0;
  const { failure } = from > 0 && end.snapshot.data.funding !== undefined ? verifyTexts(linesOf(end, from)) : {};
  return [
    ...rowFaults(end, from),
    ...(failure
      ? [
          `${nameOf(end)} does not verify from its checkpoint ${from} on, at entry ${failure.sequence}: ${failure.reason}`,
        ]
      : []),
  ];
}

function wholeFaults(end: ChannelEnd): string[] {
  if (end.snapshot.data.funding === undefined) return rowFaults(end, 0);
  const { failure } = verifyTexts(linesOf(end, 0));
  return failure === undefined
    ? []
    : [`${nameOf(end)} does not verify at entry ${failure.sequence}: ${failure.reason}`];
}

function pairFaults(...ends: readonly [ChannelEnd, ChannelEnd]): string[] {
  const { agrees, files, divergence, failure, verdict } = compareAudits([
    (options) => verifyTexts(linesOf(ends[0], 0), options),
    (options) => verifyTexts(linesOf(ends[1], 0), options),
  ]);
  const isClosed = files.every(({ transactions }) => transactions?.some(({ role }) => role === 'close'));
  // A revoked commitment that pays its owner nothing has no output with which to prove the breach.
  const hasNoProof =
    verdict?.isBreach === true &&
    ends.every(({ snapshot }) => snapshot.data.outputs.every(({ kind }) => !kind.startsWith('revoked')));
  if (agrees && isClosed && !hasNoProof && verdict?.grade === 'stated')
    return [`${nameOf(ends[0])} and the peer's do not prove how the channel ended: ${verdict.text}`];
  if (agrees) return [];
  const broken = files.flatMap((file, index) =>
    file.failure ? [`${nameOf(ends[index as 0 | 1])}, entry ${file.failure.sequence}: ${file.failure.reason}`] : [],
  );
  return [
    `${nameOf(ends[0])} and the peer's do not agree: ${[...broken, JSON.stringify(divergence ?? failure)].join('; ')}`,
  ];
}

/** The hashes at the end of every journal: two runs of one seed have the same. */
export function journalHashes(mesh: Mesh): string[] {
  return mesh.nodes.flatMap((node) =>
    endsOf(node).map(({ index }) => {
      const head = node.node.channelStore.journalHead(index);
      return `${node.name} ${index} ${head?.length} ${head && hexOf(head.hash)}`;
    }),
  );
}
