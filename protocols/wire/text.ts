import { toString } from 'uint8arrays';

const MAX_TEXT_CHARACTERS = 1_000;

/**
 * Makes a peer's text safe to display, by limiting its length and replacing everything except printable ASCII
 * (BOLT 1, "The error and warning Messages").
 */
export const printableText = (bytes: Uint8Array): string =>
  toString(bytes.subarray(0, MAX_TEXT_CHARACTERS), 'latin1').replace(/[^\x20-\x7e]/g, '?');
