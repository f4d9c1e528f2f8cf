/** Writes a word of a command so that it can be pasted into a shell, also if it has spaces. */
export function shellWord(word: string, platform: NodeJS.Platform = process.platform): string {
  // These characters mean themselves in every shell. Letters of all languages do so too.
  if (/^[\p{L}\p{M}\p{N}_@%+=:,./-][\p{L}\p{M}\p{N}_@%+=:,./~-]*$/u.test(word)) return word;
  // The command prompt of Windows knows double quotes only, and a path cannot contain one there.
  if (platform === 'win32') return /^[\p{L}\p{M}\p{N}_@%+=:,./~\\-]+$/u.test(word) ? word : `"${word}"`;
  return `'${word.replaceAll("'", "'\\''")}'`;
}
