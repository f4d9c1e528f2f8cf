/** Reads QR codes with jsQR, which shares no code with the library that draws them. */
import jsQR from 'jsqr';
import { PNG } from 'pngjs';

/** Returns the text of the code in a picture, such as a screenshot. */
export function scanPng(png: Buffer): string | undefined {
  const { data, width, height } = PNG.sync.read(png);
  return jsQR.default(new Uint8ClampedArray(data), width, height, { inversionAttempts: 'dontInvert' })?.data;
}
