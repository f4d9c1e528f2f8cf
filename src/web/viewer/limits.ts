import { AuditError } from '../../features/audit/errors.ts';
import { MAX_UNPACKED_BYTES } from '../../features/audit/other-forms.ts';

const MAX_FILES = 64;
/** A page holds both ends of a channel at their largest. */
const MAX_BYTES = 2 * MAX_UNPACKED_BYTES;

/**
 * Reads the files of a page one after the other, so that no more is unpacked than a page holds. Rejects with
 * `AuditError` if they are too many or too large.
 */
export async function readAll<Source>(
  sources: readonly Source[],
  read: (source: Source) => Uint8Array | Promise<Uint8Array>,
): Promise<{ source: Source; bytes: Uint8Array }[]> {
  const refusal = (why: string) => new AuditError('audit_unreadable', `${why}: choose those of fewer channels`);
  if (sources.length > MAX_FILES)
    throw refusal(`a page holds at most ${MAX_FILES} files, and these are ${sources.length}`);
  const contents = [];
  let size = 0;
  for (const source of sources) {
    const bytes = await read(source);
    if ((size += bytes.length) > MAX_BYTES)
      throw refusal(`the files of a page hold at most ${MAX_BYTES / 2 ** 20} MB in all`);
    contents.push({ source, bytes });
  }
  return contents;
}
