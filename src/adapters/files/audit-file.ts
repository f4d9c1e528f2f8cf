/** Reads audit files from disk. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { AuditError } from '../../features/audit/errors.ts';
import { linesOf } from '../../features/audit/lines.ts';
import {
  damagedGzip,
  isGzip,
  MAX_UNPACKED_BYTES,
  tooLargeForPage,
  tooLargeGzip,
} from '../../features/audit/other-forms.ts';
import type { AuditReport } from '../../features/audit/report.ts';
import { verifyLines, type VerifyOptions } from '../../features/audit/verify.ts';

const CHUNK_BYTES = 256 * 1024;

/**
 * Checks an audit file from its first byte to its last, line by line. Returns what holds, and the first fault if there
 * is one. Throws `AuditError` for a file that cannot be read or is not an audit file (`audit_unreadable`,
 * `audit_not_one`, `audit_newer`).
 */
export function verifyAudit(path: string, options: VerifyOptions = {}): AuditReport {
  return withChunks(path, (chunks, size) => verifyLines(linesOf(chunks), size, options));
}

/** Returns all bytes of a file, for a page that is to hold them. Throws `AuditError`. */
export function readAudit(path: string): Uint8Array {
  return withChunks(path, (chunks, size) => {
    if (size <= MAX_UNPACKED_BYTES) return Buffer.concat([...chunks]);
    throw tooLargeForPage();
  });
}

/** Gives `use` the bytes of a file, unpacked if it is a gzip, and their number. Throws `AuditError`. */
function withChunks<T>(path: string, use: (chunks: Iterable<Uint8Array>, size: number) => T): T {
  const file = reading(path, () => openSync(path, 'r'));
  try {
    const next = (): Uint8Array => {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      const count = reading(path, () => readSync(file, chunk));
      return chunk.subarray(0, count);
    };
    const first = next();
    const chunks = (function* () {
      for (let chunk = first; chunk.length > 0; chunk = next()) yield chunk;
    })();
    if (!isGzip(first)) return use(chunks, fstatSync(file).size);
    const unpacked = gunzip(chunks);
    return use([unpacked], unpacked.length);
  } finally {
    closeSync(file);
  }
}

function gunzip(chunks: Iterable<Uint8Array>): Uint8Array {
  const packed: Uint8Array[] = [];
  let size = 0;
  for (const chunk of chunks) {
    if ((size += chunk.length) > MAX_UNPACKED_BYTES) throw tooLargeGzip();
    packed.push(chunk);
  }
  try {
    return gunzipSync(Buffer.concat(packed), { maxOutputLength: MAX_UNPACKED_BYTES });
  } catch (error) {
    throw error instanceof RangeError ? tooLargeGzip() : damagedGzip();
  }
}

function reading<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new AuditError('audit_unreadable', `${path} cannot be read: ${(error as Error).message}`);
  }
}
