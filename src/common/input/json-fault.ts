/** One token of JSON. */
const TOKEN =
  /[{}[\],:]|"(?:[^"\\\p{Cc}]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*"|-?[0-9]+(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?|true|false|null/uy;
const SPACE = /[ \t\r\n]*/y;
/** Longer texts are not searched, since no person types them. */
const MAX_CHARACTERS = 65_536;

/**
 * Says where a text stops being JSON, and why: quotes that a word processor turned or a shell removed, or a comma too
 * many. `JSON.parse` names the place in some versions of Node.js only.
 */
export function jsonFault(text: string): string {
  const general = 'it is cut short, or a bracket, comma or colon is missing';
  if (text.length > MAX_CHARACTERS) return general;
  let previous = '';
  for (let at = 0; ;) {
    SPACE.lastIndex = at;
    SPACE.exec(text);
    at = SPACE.lastIndex;
    if (at === text.length) return general;
    TOKEN.lastIndex = at;
    const [token] = TOKEN.exec(text) ?? [];
    const isSpare = previous === ',' && (token === '}' || token === ']');
    if (token === undefined || isSpare) {
      const lines = text.slice(0, at).split('\n');
      const place = `line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}`;
      return `${place}: ${isSpare ? `expected no comma before ${token}` : unexpected(text.slice(at))}`;
    }
    previous = token;
    at += token.length;
  }
}

function unexpected(rest: string): string {
  const [first = ''] = rest;
  if (/[“”„‟«»]/.test(first)) return `expected straight quotes ("), got ${first}`;
  if (/["'‘’`\\\p{L}]/u.test(first)) return 'expected keys and strings in double quotes, which some shells remove';
  return `unexpected ${JSON.stringify(first)}`;
}
