import { secp256k1 } from '@noble/curves/secp256k1.js';

type Point = typeof secp256k1.Point.BASE;

const { BASE, Fp } = secp256k1.Point;
const POINTS_PER_TABLE = 8_192;

/**
 * Returns the two tables with which libsecp256k1 verifies: the odd multiples of G and of 2^128·G, as little-endian x
 * and y. They are a megabyte that does not compress, so a bundle computes them when it starts.
 */
export function generatorTables(): Uint8Array {
  let shifted = BASE;
  for (let bit = 0; bit < 128; bit++) shifted = shifted.double();
  const points = [BASE, shifted].flatMap(oddMultiples);
  const view = new DataView(new ArrayBuffer(64 * points.length));
  const write = (offset: number, value: bigint): void => {
    for (let word = 0, rest = value; word < 4; word++, rest >>= 64n) view.setBigUint64(offset + 8 * word, rest, true);
  };
  points.forEach(({ x, y }, index) => {
    write(64 * index, x);
    write(64 * index + 32, y);
  });
  return new Uint8Array(view.buffer);
}

/** Each round adds 2n·P to the n multiples so far. Its affine additions share one inversion. */
function oddMultiples(first: Point): { x: bigint; y: bigint }[] {
  let points = [first.toAffine()];
  for (let stride = first.double(); points.length < POINTS_PER_TABLE; stride = stride.double()) {
    const added = stride.toAffine();
    const inverses = Fp.invertBatch(points.map(({ x }) => Fp.sub(x, added.x)));
    const sums = points.map(({ x, y }, index) => {
      const slope = Fp.create((y - added.y) * (inverses[index] ?? 0n));
      const sumX = Fp.create(slope * slope - x - added.x);
      return { x: sumX, y: Fp.create(slope * (x - sumX) - y) };
    });
    points = points.concat(sums);
  }
  return points;
}
