const PARTS = /^([0-9]{1,8})[x:]([0-9]{1,8})[x:]([0-9]{1,5})$/i;

/** Reads `113x1x0`, or `113:1:0` as lnd and its tools write it, and returns the first form. */
export const shortChannelIdIn = (word: string): string | undefined => PARTS.exec(word)?.slice(1).map(Number).join('x');
