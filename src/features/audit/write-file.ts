/** Puts an audit file together from a node's answers to `audit` and `journal`. */
import { equals } from 'uint8arrays';
import { bytesOf } from '../../../protocols/hex.ts';
import { hashEntry } from '../../lightning/channels/journal.ts';
import { entryLine } from './entry-line.ts';
import { headerLine } from './header.ts';

/** One request asks for this many entries. */
const PAGE = 200;

interface SignedHeader {
  readonly header: string;
  readonly signatures: { readonly funding: string; readonly node: string };
  readonly first: number;
  readonly numEntries: number;
  readonly headHash: string;
}

interface JournalPage {
  readonly entries: readonly { readonly sequence: number; readonly text: string; readonly hash: string }[];
}

/** Returns false if the journal no longer has the entries that the header names. What was written is then useless. */
export async function writeAuditFile(
  { header, signatures, first, numEntries, headHash }: SignedHeader,
  readPage: (from: number, limit: number) => Promise<JournalPage>,
  write: (text: string) => void,
): Promise<boolean> {
  write(`${headerLine(header, { funding: bytesOf(signatures.funding), node: bytesOf(signatures.node) })}\n`);
  let previous: Uint8Array | undefined;
  for (let done = 0; done < numEntries;) {
    const { entries } = await readPage(first + done, Math.min(PAGE, numEntries - done));
    const lines: string[] = [];
    for (const { sequence, text, hash } of entries) {
      const bytes = bytesOf(hash);
      const follows = sequence === first + done && (previous === undefined || equals(hashEntry(previous, text), bytes));
      if (!follows) return false;
      lines.push(`${entryLine(text, bytes)}\n`);
      previous = bytes;
      done += 1;
    }
    if (lines.length === 0) return false;
    write(lines.join(''));
  }
  return previous !== undefined && equals(previous, bytesOf(headHash));
}
