/** Joins screenshots of one size into a GIF that repeats. */
import { createRequire } from 'node:module';
import { PNG } from 'pngjs';

type Palette = number[][];

// The package has no types.
const gifenc = createRequire(import.meta.url)('gifenc') as {
  quantize(rgba: Uint8Array, numColours: number): Palette;
  applyPalette(rgba: Uint8Array, palette: Palette): Uint8Array;
  GIFEncoder(): {
    writeFrame(pixels: Uint8Array, width: number, height: number, options: { palette: Palette; delay: number }): void;
    finish(): void;
    bytes(): Uint8Array;
  };
};

export function gifOf(screenshots: readonly Buffer[], frameMs: number): Uint8Array {
  const frames = screenshots.map((png) => PNG.sync.read(png));
  if (new Set(frames.map(({ width, height }) => `${width} ${height}`)).size > 1)
    throw new RangeError('expected screenshots of one size');
  // All frames share their colours, so that what stands still does not flicker.
  const rgba = new Uint8Array(Buffer.concat(frames.map(({ data }) => data)));
  const palette = gifenc.quantize(rgba, 256);
  const pixels = gifenc.applyPalette(rgba, palette);
  const gif = gifenc.GIFEncoder();
  for (const [at, { width, height }] of frames.entries())
    gif.writeFrame(pixels.subarray(at * width * height, (at + 1) * width * height), width, height, {
      palette,
      delay: frameMs,
    });
  gif.finish();
  return gif.bytes();
}
