/** Shows QR codes in a terminal, and writes them to files. */
import { deflateSync } from 'node:zlib';
import CRC32 from 'crc-32';
import type { VerbSpec } from '../api/method.ts';
import { qrModules, qrPath } from '../common/qr.ts';
import { drawModules } from '../common/terminal-qr.ts';
import { harmless } from '../common/text.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import { writeNamedFile } from './files.ts';
import type { Surroundings } from './main.ts';
import type { QrWish } from './verbs.ts';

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
  surroundings[json ? 'err' : 'out'](`\n${drawModules(rows)}`);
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

// Makes picture files of QR codes.

/** The pixels along a module. With one bit for each, a module is one byte of a PNG's line. */
const SCALE = 8;

function qrSvg(text: string): string {
  const { size, path } = qrPath(text);
  return (
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${size} ${size}" width="${size * SCALE}" ` +
    `height="${size * SCALE}" shape-rendering="crispEdges">` +
    `<rect width="${size}" height="${size}" fill="#fff"/><path d="${path}"/></svg>\n`
  );
}

function qrPng(rows: readonly (readonly boolean[])[]): Buffer {
  const side = int32(rows.length * SCALE);
  const oneBitGrey = Buffer.of(1, 0, 0, 0, 0);
  // Each line begins with the number of its filter, and 0 is none.
  const lines = rows.flatMap((row) => Array<Buffer>(SCALE).fill(Buffer.of(0, ...row.map((dark) => (dark ? 0 : 255)))));
  return Buffer.concat([
    Buffer.from('89504e470d0a1a0a', 'hex'),
    chunk('IHDR', Buffer.concat([side, side, oneBitGrey])),
    chunk('IDAT', deflateSync(Buffer.concat(lines))),
    chunk('IEND', Buffer.of()),
  ]);
}

function chunk(type: string, data: Buffer): Buffer {
  const body = Buffer.concat([Buffer.from(type), data]);
  return Buffer.concat([int32(data.length), body, int32(CRC32.buf(body))]);
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}
