import { pastedWord } from '../../common/input/clean.ts';

const HEADER_WORDS = 4;

/**
 * Returns a backup as the one line that it was made as. Nobody has another copy after a loss, so a text still counts
 * that an editor, a mail or `backup export --json` has wrapped: base64 has no white space, no quotes and no `>` in it.
 */
export function backupLine(text: string): string {
  const words = pastedWord(textInJson(text) ?? text)
    .split(/[\s>]+/)
    .filter((word) => word !== '');
  return [...words.slice(0, HEADER_WORDS), words.slice(HEADER_WORDS).join('')].join(' ');
}

/** Returns the backup in an answer of the API. Returns undefined for any other text. */
function textInJson(text: string): string | undefined {
  if (!/^[\s\ufeff]*\{/.test(text)) return undefined;
  try {
    const { backup } = JSON.parse(text.replace(/^\ufeff/, '')) as { readonly backup?: unknown };
    return typeof backup === 'string' ? backup : undefined;
  } catch {
    return undefined;
  }
}
