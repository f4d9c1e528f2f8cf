/** Gets the bytes of audit files: those that a person has chosen, and those inside the page. */
import type { ChainFindings } from '../../../features/audit/on-chain/findings.ts';
import {
  damagedGzip,
  isGzip,
  MAX_UNPACKED_BYTES,
  tooLargeForPage,
  tooLargeGzip,
} from '../../../features/audit/other-forms.ts';
import { ApiFailure } from '../../dashboard/api/failure.ts';
import { readAll } from '../limits.ts';

/** Returns the files that `runnel audit report` has put into the page. */
export function filesInPage(): File[] {
  const packed = JSON.parse(document.getElementById('files')?.textContent ?? '[]') as {
    name: string;
    base64: string;
  }[];
  return packed.map(
    ({ name, base64 }) => new File([Uint8Array.from(atob(base64), (each) => each.charCodeAt(0))], name),
  );
}

/** Returns what the chain said about those files, if the command has asked it. */
export const findingsInPage = (): ChainFindings | undefined =>
  (JSON.parse(document.getElementById('chain')?.textContent ?? 'null') as ChainFindings | null) ?? undefined;

/** Returns the bytes of each file. Rejects with `ApiFailure`. */
export async function contentsOf(files: readonly File[]): Promise<Uint8Array[]> {
  const named = (file: File) =>
    bytesOf(file).catch(({ message }: Error) => Promise.reject(new Error(`${file.name}: ${message}`)));
  try {
    return (await readAll(files, named)).map(({ bytes }) => bytes);
  } catch (error) {
    throw new ApiFailure('audit', (error as Error).message);
  }
}

/** Returns a file's bytes, unpacked if it is a gzip. Rejects with the cause. */
async function bytesOf(file: File): Promise<Uint8Array> {
  if (file.size > MAX_UNPACKED_BYTES) throw tooLargeForPage();
  const bytes = new Uint8Array(await file.arrayBuffer());
  if (!isGzip(bytes)) return bytes;
  let size = 0;
  const limit = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, onward) {
      size += chunk.length;
      if (size > MAX_UNPACKED_BYTES) onward.error();
      else onward.enqueue(chunk);
    },
  });
  try {
    const unpacked = file.stream().pipeThrough(new DecompressionStream('gzip')).pipeThrough(limit);
    return new Uint8Array(await new Response(unpacked).arrayBuffer());
  } catch {
    throw size > MAX_UNPACKED_BYTES ? tooLargeGzip() : damagedGzip();
  }
}
