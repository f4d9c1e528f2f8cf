import { parseScid } from '../../../protocols/gossip/short-channel-id.ts';

const PARTS = /^([0-9]{1,8})[x:]([0-9]{1,8})[x:]([0-9]{1,5})$/i;

/** Reads `113x1x0`, or `113:1:0` as lnd and its tools write it, and returns the first form. */
export const shortChannelIdIn = (word: string): string | undefined => PARTS.exec(word)?.slice(1).map(Number).join('x');

/** Also reads the single number of lnd's API, which has at least 13 digits from block 1 on. */
export function scidIn(ref: string): bigint | undefined {
  if (/^[1-9][0-9]{12,19}$/.test(ref)) return BigInt(ref) < 2n ** 64n ? BigInt(ref) : undefined;
  const text = shortChannelIdIn(ref);
  return text === undefined ? undefined : parseScid(text);
}
