/** Reads QR codes with jsQR, which shares no code with the library that draws them. */
import jsQR from 'jsqr';
import { PNG } from 'pngjs';

/** Returns the text of the code in a picture, such as a screenshot. */
export function scanPng(png: Buffer): string | undefined {
  const { data, width, height } = PNG.sync.read(png);
  return jsQR.default(new Uint8ClampedArray(data), width, height, { inversionAttempts: 'dontInvert' })?.data;
}

/** Returns the text of the code that a command printed, as a terminal with this theme shows it. */
export function scanTerminal(printed: string, theme: 'light' | 'dark' = 'dark'): string | undefined {
  const SCALE = 4;
  const usual = theme === 'dark' ? { ink: 200, paper: 20 } : { ink: 20, paper: 240 };
  const greys: Record<string, number> = { 16: 0, 231: 255 };
  let { ink, paper } = usual;
  const rows = printed.split('\n').flatMap((line) => {
    const [upper, lower]: [number[], number[]] = [[], []];
    // oxlint-disable-next-line no-control-regex
    for (const [cell, code, colour = ''] of line.matchAll(/\u001b\[(\d+)(?:;5;(\d+))?m|./g)) {
      if (code === '38') ink = greys[colour]!;
      else if (code === '48') paper = greys[colour]!;
      else if (code === '0') ({ ink, paper } = usual);
      else if (upper.length < 200) {
        upper.push('█▀'.includes(cell) ? ink : paper);
        lower.push('█▄'.includes(cell) ? ink : paper);
      }
    }
    return [upper, lower];
  });
  const [width, height] = [Math.max(...rows.map((row) => row.length)) * SCALE, rows.length * SCALE];
  const pixels = new Uint8ClampedArray(width * height * 4);
  for (let at = 0; at < width * height; at++) {
    const grey = rows[Math.floor(at / width / SCALE)]![Math.floor((at % width) / SCALE)] ?? usual.paper;
    pixels.fill(grey, at * 4, at * 4 + 4);
  }
  return jsQR.default(pixels, width, height, { inversionAttempts: 'dontInvert' })?.data;
}
