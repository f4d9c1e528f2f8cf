import { qrModules } from './qr.ts';

// Themes change the first 16 colours of a terminal, but not 16 and 231, which are black and white.
const WHITE = '\u001b[38;5;231m';
const ON_WHITE = '\u001b[48;5;231m';
const ON_BLACK = '\u001b[48;5;16m';
const RESET = '\u001b[0m';

/** Draws the code of a text with two modules in each character, black on white whatever the terminal's theme is. */
export const terminalQr = (text: string): string => drawModules(qrModules(text));

export function drawModules(rows: readonly (readonly boolean[])[]): string {
  const lines: string[] = [];
  for (let y = 0; y < rows.length; y += 2) {
    const cells = (rows[y] ?? []).map((isDark, x) => '█▀▄ '[(isDark ? 2 : 0) + (rows[y + 1]?.[x] ? 1 : 0)]);
    // Some terminals leave a gap between lines, which only the background fills.
    lines.push(`${WHITE}${cells.join('').replace(/█+/g, `${ON_WHITE}$&${ON_BLACK}`)}${RESET}\n`);
  }
  return lines.join('');
}
