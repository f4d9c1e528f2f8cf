/** Joins screenshots of one size into a GIF that repeats. */
import { createRequire } from 'node:module';
import { PNG } from 'pngjs';

type Palette = number[][];

// The package has no types.
const gifenc = createRequire(import.meta.url)('gifenc') as {
  quantize(rgba: Uint8Array, numColours: number): Palette;
  applyPalette(rgba: Uint8Array, palette: Palette): Uint8Array;
  GIFEncoder(): {
    writeFrame(
      pixels: Uint8Array,
      width: number,
      height: number,
      options: { palette?: Palette; delay: number; transparent: boolean; transparentIndex: number; dispose: number },
    ): void;
    finish(): void;
    bytes(): Uint8Array;
  };
};

/** A pixel of this index keeps its colour from the previous frame, which makes the file much smaller. */
const UNCHANGED = 255;
/** GIF's disposal method that leaves a frame in place under the next. */
const KEEP_FRAME = 1;

export function gifOf(screenshots: readonly Buffer[], frameMs: number): Uint8Array {
  const frames = screenshots.map((png) => PNG.sync.read(png));
  if (new Set(frames.map(({ width, height }) => `${width} ${height}`)).size > 1)
    throw new RangeError('expected screenshots of one size');
  // All frames share their colours, so that what stands still does not flicker.
  const rgba = new Uint8Array(Buffer.concat(frames.map(({ data }) => data)));
  const palette = gifenc.quantize(rgba, UNCHANGED);
  const pixels = gifenc.applyPalette(rgba, palette);
  const gif = gifenc.GIFEncoder();
  const fullPalette = Array.from({ length: UNCHANGED + 1 }, (_, index) => palette[index] ?? [0, 0, 0]);
  for (const [at, { width, height }] of frames.entries()) {
    const size = width * height;
    const changed = pixels
      .subarray(at * size, (at + 1) * size)
      .map((colour, index) => (at > 0 && colour === pixels[(at - 1) * size + index] ? UNCHANGED : colour));
    gif.writeFrame(changed, width, height, {
      ...(at === 0 && { palette: fullPalette }),
      delay: frameMs,
      transparent: at > 0,
      transparentIndex: UNCHANGED,
      dispose: KEEP_FRAME,
    });
  }
  gif.finish();
  return gif.bytes();
}
