/** Makes picture files of QR codes. */
import { deflateSync } from 'node:zlib';
import CRC32 from 'crc-32';
import { qrPath } from '../common/qr.ts';

/** The pixels along a module. With one bit for each, a module is one byte of a PNG's line. */
const SCALE = 8;

export function qrSvg(text: string): string {
  const { size, path } = qrPath(text);
  return (
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${size} ${size}" width="${size * SCALE}" ` +
    `height="${size * SCALE}" shape-rendering="crispEdges">` +
    `<rect width="${size}" height="${size}" fill="#fff"/><path d="${path}"/></svg>\n`
  );
}

export function qrPng(rows: readonly (readonly boolean[])[]): Buffer {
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
