import type { ChannelData } from '../../../../machines/channel/data.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Signer } from '../../../bitcoin/keys/signer-api.ts';
import { entryLine } from '../../../features/audit/entry-line.ts';
import { headerLine, NO_GOSSIP } from '../../../features/audit/header.ts';
import type { Line } from '../../../features/audit/lines.ts';
import { signedHeader, type HeaderExtras } from '../../../features/audit/make-header.ts';
import type { AuditReport } from '../../../features/audit/report.ts';
import { verifyLines, type VerifyOptions } from '../../../features/audit/verify.ts';
import { versionFor, versionOfHeader } from '../../../features/audit/version.ts';
import { entryText, type ChainedEntry } from '../../../lightning/channels/journal.ts';
import type { MeshNode } from './node.ts';

/**
 * The lines of an audit file that gives out these entries of a channel, as its node would sign it: who owns the node
 * may sign anything.
 */
export function auditLines(
  entries: readonly ChainedEntry[],
  data: ChannelData,
  signer: Pick<Signer, 'node' | 'channel'>,
  gossip = NO_GOSSIP,
  extras: HeaderExtras = {},
): string[] {
  const { channelId, funding, remote } = data;
  const [first, last] = [entries[0], entries.at(-1)];
  if (
    channelId === undefined ||
    funding === undefined ||
    remote === undefined ||
    first === undefined ||
    last === undefined
  ) {
    throw new Error('expected the journal of a funded channel');
  }
  const facts = {
    ...extras,
    version: Math.max(versionFor(entries), versionOfHeader(data, extras)),
    gossip,
    now: 1_700_000_000_000,
    software: 'test',
    firstSequence: first.entry.sequence,
    end: { sequence: last.entry.sequence, hash: last.hash },
    withheld: undefined,
  };
  const { text, signatures } = signedHeader({ ...data, channelId, funding, remote }, facts, signer);
  return [headerLine(text, signatures), ...entries.map(({ entry, hash }) => entryLine(entryText(entry), hash))];
}

/** Returns the audit file of each funded channel that these nodes have used, by a name for it. */
export function auditFiles(
  nodes: readonly MeshNode[],
  peers: readonly { readonly name: string; readonly nodeId: string }[],
): Record<string, string> {
  const files: Record<string, string> = {};
  for (const { name, node } of nodes.filter(({ isUp }) => isUp)) {
    const { channelStore: store, options } = node;
    for (const index of [...store.indexes('live'), ...store.indexes('ended')]) {
      const { data, value } = store.load(index) ?? {};
      if (data?.funding === undefined || (data.localCommitmentNumber === 0 && value?.lifecycle === 'normal')) continue;
      const peer = peers.find(({ nodeId }) => nodeId === hexOf(data.remoteNodeId));
      const entries = store.journal(index, 0, Number.MAX_SAFE_INTEGER);
      const attestation = node.features.audit.attestations.get(data);
      const lines = auditLines(entries, data, options.signer, NO_GOSSIP, { attestation });
      files[`${name}-${peer?.name}-${index}`] = `${lines.join('\n')}\n`;
    }
  }
  return files;
}

/** Verifies lines as if they stood in a file. */
export function verifyTexts(texts: readonly string[], options: VerifyOptions = {}): AuditReport {
  const lines = function* (): IterableIterator<Line> {
    for (const [index, text] of texts.entries()) yield { text, number: index + 1, bytesRead: 0 };
  };
  return verifyLines(lines(), 0, options);
}
