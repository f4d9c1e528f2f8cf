/** Shows QR codes in a terminal, and writes them to files. */
import type { VerbSpec } from '../api/method.ts';
import { qrModules } from '../common/qr.ts';
import { harmless } from '../common/text.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import { writeNamedFile } from './files.ts';
import type { Surroundings } from './main.ts';
import { qrPng, qrSvg } from './qr-pictures.ts';
import type { QrWish } from './verbs.ts';

// Themes change the first 16 colours of a terminal, but not 16 and 231, which are black and white.
const WHITE = '\u001b[38;5;231m';
const ON_WHITE = '\u001b[48;5;231m';
const ON_BLACK = '\u001b[48;5;16m';
const RESET = '\u001b[0m';

/** Draws the code of a text with two modules in each character, black on white whatever the terminal's theme is. */
export const terminalQr = (text: string): string => draw(qrModules(text));

function draw(rows: readonly (readonly boolean[])[]): string {
  const lines: string[] = [];
  for (let y = 0; y < rows.length; y += 2) {
    const cells = (rows[y] ?? []).map((isDark, x) => '█▀▄ '[(isDark ? 2 : 0) + (rows[y + 1]?.[x] ? 1 : 0)]);
    // Some terminals leave a gap between lines, which only the background fills.
    lines.push(`${WHITE}${cells.join('').replace(/█+/g, `${ON_WHITE}$&${ON_BLACK}`)}${RESET}\n`);
  }
  return lines.join('');
}

/** Returns the text to be scanned in a method's answer. Throws `NotDoneError` if it has none. */
export function qrText({ cli: { qr } }: VerbSpec, output: unknown): string {
  const text = typeof qr === 'string' ? (output as Record<string, string | undefined>)[qr] : qr?.of(output);
  if (text !== undefined) return text;
  throw new NotDoneError(exitStatus.failed, 'no_qr_code', 'there is nothing to show as a QR code', qr?.hint);
}

/** Does what `--qr` and `--qr-file` ask for. Beside JSON the code goes to standard error. Throws `NotDoneError`. */
export function showQr(
  text: string,
  { isShown, file }: QrWish,
  { json, surroundings }: { readonly json: boolean; readonly surroundings: Surroundings },
): void {
  const rows = modulesOf(text);
  if (file !== undefined) {
    writeNamedFile(file, /\.svg$/i.test(file) ? qrSvg(text) : qrPng(rows));
    if (!json) surroundings.err(`The QR code is in ${harmless(file)}.\n`);
  }
  if (!isShown) return;
  const terminal = json || surroundings.isOutputShown ? surroundings.terminal : undefined;
  // A terminal that does not know its size reports 0.
  const [columns, lines] = [terminal?.columns || Infinity, terminal?.rows || Infinity];
  const neededLines = Math.ceil(rows.length / 2) + 1;
  if (columns < rows.length) {
    surroundings.err(
      `The QR code needs ${rows.length} columns, and this terminal has ${columns}. ` +
        "Zoom out and run `runnel qr '<text>'`, or add --qr-file code.png for a picture.\n",
    );
    return;
  }
  surroundings[json ? 'err' : 'out'](`\n${draw(rows)}`);
  if (lines < neededLines)
    surroundings.err(`The QR code needs ${neededLines} lines, and this terminal has ${lines}. Zoom out to see all.\n`);
}

function modulesOf(text: string): boolean[][] {
  try {
    return qrModules(text);
  } catch {
    const message = `${text.length} characters are too many for a QR code`;
    throw new NotDoneError(exitStatus.failed, 'no_qr_code', message, 'copy the text, or use a shorter description');
  }
}
