/**
 * Compresses bytes or text with raw deflate (RFC 1951), using zlib in Node.js and fflate elsewhere. Each library can
 * read the other's output.
 */
import { deflateSync, inflateSync } from 'fflate/browser';
import { nodeZlib } from '../../../protocols/platform.ts';

export interface DeflateOptions {
  readonly level?: 1 | 2 | 6;
  readonly dictionary?: Uint8Array;
  /** These options affect only zlib, and not the format. */
  readonly strategy?: number;
  readonly windowBits?: number;
  readonly memLevel?: number;
  readonly chunkSize?: number;
}

export const deflateBytes = (bytes: Uint8Array, options: DeflateOptions = {}): Uint8Array =>
  nodeZlib?.deflateRawSync(bytes, options) ?? deflateSync(bytes, options);

/**
 * Decompresses `bytes`, and throws if they are corrupt. We ignore the `windowBits` option and always use the largest
 * window. This is necessary because the data may have been compressed by fflate, which always uses the largest window.
 */
export const inflateBytes = (bytes: Uint8Array, { dictionary, chunkSize }: DeflateOptions = {}): Uint8Array =>
  nodeZlib?.inflateRawSync(bytes, { dictionary, chunkSize }) ?? inflateSync(bytes, { dictionary });

export const deflateText = (text: string, options?: DeflateOptions): Uint8Array =>
  deflateBytes(new TextEncoder().encode(text), options);

export const inflateText = (bytes: Uint8Array, options?: DeflateOptions): string =>
  new TextDecoder().decode(inflateBytes(bytes, options));
