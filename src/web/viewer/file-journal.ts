import type { SegmentedJournals } from '../../api/sequence/trace-journal.ts';
import { readEntryLine } from '../../features/audit/entry-line.ts';
import { AuditError } from '../../features/audit/errors.ts';
import { readHeader, type AuditHeader } from '../../features/audit/header.ts';
import { linesOf } from '../../features/audit/lines.ts';
import type { ChainedEntry } from '../../lightning/channels/journal.ts';

/**
 * Serves the journal in an audit file. An entry is parsed only when it is asked for, so that a long file shows at once.
 * Nothing but the header is verified here.
 */
export class FileJournal implements SegmentedJournals {
  readonly header: AuditHeader;
  readonly #lines: string[] = [];
  readonly #checkpoints: number[] = [];

  /** Throws `AuditError` if the file has no valid header. */
  constructor(bytes: Uint8Array) {
    const lines = linesOf([bytes]);
    this.header = readHeader(lines.next().value?.text ?? '');
    try {
      for (const { text } of lines) {
        if (text.includes('"type":"checkpoint"')) this.#checkpoints.push(this.journalHead().length);
        this.#lines.push(text);
      }
    } catch (error) {
      // The entries before a damaged line can be shown, and the verdict names the damage.
      if (!(error instanceof AuditError)) throw error;
    }
  }

  /** Throws `AuditError` or `JsonError` for a line that is no entry. */
  journal(_channelIndex: number, from: number, limit: number): ChainedEntry[] {
    const at = Math.max(0, from - this.journalStart());
    return this.#lines.slice(at, at + limit).map(readEntryLine);
  }

  journalHead(): { readonly length: number } {
    return { length: this.journalStart() + this.#lines.length };
  }

  journalStart(): number {
    return this.header.firstSequence;
  }

  lastCheckpoint(_channelIndex: number, sequence: number): number | undefined {
    return this.#checkpoints.findLast((each) => each <= sequence);
  }

  nextCheckpoint(_channelIndex: number, sequence: number): number | undefined {
    return this.#checkpoints.find((each) => each > sequence);
  }

  /** Returns the entries that have these hex digits in them. It searches the text, and parses nothing. */
  mentions(hex: string): number[] {
    return this.#lines.flatMap((line, at) => (line.includes(hex) ? [this.journalStart() + at] : []));
  }
}
