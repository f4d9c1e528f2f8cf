import type { LinkView } from './inputs.ts';
import { linkProfiles, shapeText } from './shape.ts';

/** Returns the cuts and the shape of a link in words. */
export function linkText({ a, b, isCut, muted = [], shape }: LinkView): string {
  const cuts = isCut ? ['cut'] : muted.map((from) => `nothing from ${from} reaches ${from === a ? b : a}`);
  return [...cuts, ...(shape === undefined ? [] : [shapeText(shape)])].join('; ') || shapeText(linkProfiles.none);
}
