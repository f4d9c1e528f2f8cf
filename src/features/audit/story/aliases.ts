import type { Aliases } from '../notes.ts';
import type { ChannelStory } from './types.ts';

/**
 * Replaces "this node" and "the peer" in one pass, so that an alias is never searched for these words itself. A text may
 * quote the peer's error message, so everything from the first quotation mark on stays unchanged.
 */
export const withAliases = (text: string, { node, peer }: Aliases = {}): string =>
  text.replaceAll(/\b(?:this node|the peer)\b|“.*/gis, (found) =>
    found.startsWith('“') ? found : ((found.endsWith('node') ? node : peer) ?? found),
  );

/** A story quotes no text from its journal, so each "this node" and "the peer" in it means one of the two nodes. */
export function storyWithAliases<Story extends ChannelStory>(story: Story, aliases: Aliases): Story {
  if ((aliases.node ?? aliases.peer) === undefined) return story;
  const { headline, sentences, caveat, flow } = story;
  const named = (text: string): string => withAliases(text, aliases);
  return {
    ...story,
    aliases,
    headline: named(headline),
    sentences: sentences.map((sentence) => ({ ...sentence, text: named(sentence.text) })),
    ...(caveat !== undefined && { caveat: named(caveat) }),
    ...(flow && {
      flow: {
        ...flow,
        end: named(flow.end),
        shares: flow.shares.map((share) => ({
          ...share,
          parts: share.parts.map((part) => ({ ...part, what: named(part.what) })),
        })),
      },
    }),
  };
}
