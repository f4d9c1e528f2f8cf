/** These functions make untrusted text (names, descriptions, errors) safe to show. */

/**
 * Letters of these scripts take another shape beside a joiner or a non-joiner (Unicode Standard, 23.2 "Layout
 * Controls").
 */
const JOINING_SCRIPTS = [
  'Arabic',
  'Syriac',
  'Nko',
  'Mongolian',
  'Adlam',
  'Devanagari',
  'Bengali',
  'Gurmukhi',
  'Gujarati',
  'Oriya',
  'Tamil',
  'Telugu',
  'Kannada',
  'Malayalam',
  'Sinhala',
  'Khmer',
  'Myanmar',
];
const LETTER = `[${JOINING_SCRIPTS.map((script) => `\\p{Script_Extensions=${script}}`).join('')}]`;
const JOINER = '[\\u200c\\u200d]';

/**
 * These format characters shape the characters beside them. Each is allowed only where it does so: elsewhere it would
 * be hidden in the text.
 */
const SHAPING = [
  `(?<=${LETTER})${JOINER}`,
  // A word of another script may take an ending, as the Persian plural of "PDF" does.
  `(?<!${JOINER})${JOINER}(?=${LETTER})`,
  '(?<=\\p{Extended_Pictographic}[\\ufe0f\\p{Emoji_Modifier}]?)\\u200d(?=\\p{Extended_Pictographic})',
  // The flags of England, Scotland and Wales are a black flag with their codes (Unicode Technical Standard 51,
  // annex C).
  '\\u{1f3f4}\\u{e0067}\\u{e0062}(?:\\u{e0065}\\u{e006e}\\u{e0067}|\\u{e0073}\\u{e0063}\\u{e0074}|\\u{e0077}\\u{e006c}\\u{e0073})\\u{e007f}',
  // These signs are visible. They stand over the digits or letters behind them, like the sign of a year in Arabic.
  '[\\u0600-\\u0605\\u06dd\\u070f\\u0890\\u0891\\u08e2\\u{110bd}\\u{110cd}]',
].join('|');

/** Most texts have only printable ASCII, the separator of digits and the ellipsis. */
const PLAIN = /^[ -~\u202f…]*$/;
/** This pattern is made at its first use, which takes a tenth of a command's time. */
let harmful: RegExp | undefined;

/**
 * Replaces every character by U+FFFD that moves a terminal's cursor, ends a line, changes the direction of reading or
 * cannot be seen.
 */
export function harmless(text: string): string {
  if (PLAIN.test(text)) return text;
  harmful ??= new RegExp(`(${SHAPING})|[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}\\p{Cs}]`, 'gu');
  return text.replace(harmful, (_, shaping?: string) => shaping ?? '\ufffd');
}

/** Cuts a text to `most` characters. It drops the middle, since a reason often follows the request that it quotes. */
export function shortened(text: string, most: number): string {
  if (text.length <= most) return text.toWellFormed();
  const head = Math.floor(most / 3);
  return `${text.slice(0, head)}…${text.slice(text.length - (most - head - 1))}`.toWellFormed();
}
