/**
 * Returns the same code in ASCII. V8 keeps the text of every module, and a single character beyond Latin-1 makes it use two
 * bytes for each. esbuild escapes such characters itself, except in comments and regular expressions.
 */
export function inAscii(code: string): string {
  return code.replaceAll(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
