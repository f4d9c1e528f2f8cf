/** Builds and encodes long responses in slices, for Runnel's API and for lnd's. */
import { concat, fromString } from 'uint8arrays';
import { letOthersWork } from '../common/runtime/other-work.ts';
import {
  countedAs,
  inSlices,
  STEPS_PER_SLICE,
  STEPS_PER_STORED_CHANNEL,
  type Steps,
} from '../common/runtime/slices.ts';

const ITEMS_PER_PIECE = 2;
/** A list that fits into one slice is encoded at once. */
const MAX_AT_ONCE = ITEMS_PER_PIECE * STEPS_PER_SLICE;

type Fields = Readonly<Record<string, unknown>>;

/** Runs the steps of a response. The node may change between two steps. */
export const sliced = <Result>(steps: Steps<Result>): Promise<Result> =>
  inSlices(steps, (run) => void letOthersWork().then(run));

/** Maps the items, and leaves out those for which `map` returns undefined. */
export function* mapped<Item, Result>(
  items: Iterable<Item>,
  map: (item: Item) => Result | undefined,
  perStep = 1,
): Steps<Result[]> {
  const results: Result[] = [];
  let count = 0;
  for (const item of items) {
    const result = map(item);
    if (result !== undefined) results.push(result);
    if (++count % perStep === 0) yield;
  }
  return results;
}

/** Like `mapped`, where an item may cost as much as reading a channel from disk. */
export function* mappedSlowly<Item, Result>(
  items: Iterable<Item>,
  map: (item: Item) => Result | undefined,
  isSlow: (item: Item) => boolean = () => true,
): Steps<Result[]> {
  const results: Result[] = [];
  for (const item of items) {
    const result = map(item);
    if (result !== undefined) results.push(result);
    yield* countedAs(isSlow(item) ? STEPS_PER_STORED_CHANNEL : 1);
  }
  return results;
}

/** Returns the fields of a response whose lists are too long to encode at once. */
export const longListsOf = (response: unknown): [name: string, items: readonly unknown[]][] =>
  Object.entries(response ?? {}).filter(([, value]) => Array.isArray(value) && value.length > MAX_AT_ONCE);

/** Converts a list a few items at a time, and returns the result for each piece. */
export function* inPieces<Piece>(items: readonly unknown[], convert: (piece: unknown[]) => Piece): Steps<Piece[]> {
  const pieces: Piece[] = [];
  for (let start = 0; start < items.length; start += ITEMS_PER_PIECE) {
    pieces.push(convert(items.slice(start, start + ITEMS_PER_PIECE)));
    yield;
  }
  return pieces;
}

/**
 * Returns what `JSON.stringify` does, as UTF-8. `convert` may turn each piece of a long list into JSON first, so that the
 * JSON of the whole list is never in memory.
 */
export function* jsonBytes(
  response: object,
  convert: (piece: unknown[], name: string) => unknown = (piece) => piece,
): Steps<Uint8Array> {
  const lists = new Map(longListsOf(response));
  const text = new Utf8Text();
  text.add('{');
  const fields = Object.entries(response as Fields).filter(([, value]) => value !== undefined);
  for (const [place, [name, value]] of fields.entries()) {
    text.add(`${place === 0 ? '' : ','}${JSON.stringify(name)}:`);
    const items = lists.get(name);
    if (items === undefined) {
      text.add(JSON.stringify(value));
      continue;
    }
    let before = '[';
    yield* inPieces(items, (piece) => {
      text.add(before + JSON.stringify(convert(piece, name)).slice(1, -1));
      before = ',';
    });
    text.add(']');
  }
  text.add('}');
  return text.bytes();
}

const CHUNK_LENGTH = 65_536;

/** Encodes a text while it grows, so that the end only has to copy a few large chunks. */
class Utf8Text {
  readonly #chunks: Uint8Array[] = [];
  #rest = '';

  add(text: string): void {
    this.#rest += text;
    if (this.#rest.length < CHUNK_LENGTH) return;
    this.#chunks.push(fromString(this.#rest));
    this.#rest = '';
  }

  bytes(): Uint8Array {
    return concat([...this.#chunks, fromString(this.#rest)]);
  }
}
