/** Defines what both ends of a stream of calls agree on. A frame is a JSON list of calls, or of answers. */
import { parseJson } from '../../../protocols/json.ts';
import { MAX_FRAME_BYTES } from '../../api/request-limits.ts';

/** An item is a call or an answer, of which only the id is checked. */
export interface Item {
  readonly id: number;
  readonly [field: string]: unknown;
}

/** Returns undefined unless the text is a list of items. */
export function readFrame(text: string): readonly Item[] | undefined {
  const json = parseJson(text);
  return Array.isArray(json) && json.every(isItem) ? json : undefined;
}

const isItem = (json: unknown): json is Item => Number.isSafeInteger((json as Partial<Item> | null)?.id);

/** Tells whether an item leaves room for the brackets of its frame. */
export const fitsInFrame = (item: string): boolean => Buffer.byteLength(item) + 2 <= MAX_FRAME_BYTES;

/** Joins the items of one tick into few frames, since each frame costs a system call at both ends. */
export class FrameWriter {
  readonly #send: (frame: string) => void;
  #items: string[] = [];
  /** Each item counts with the bracket or comma before it. */
  #bytes = 0;

  constructor(send: (frame: string) => void) {
    this.#send = send;
  }

  /** Takes the JSON of an item. One that fits in no frame, such as the answer with a large graph, leaves alone. */
  write(item: string): void {
    const bytes = Buffer.byteLength(item) + 1;
    if (this.#bytes + bytes >= MAX_FRAME_BYTES) this.flush();
    // The frame leaves after all promises that are ready, and before the event loop begins other work.
    if (this.#items.length === 0) queueMicrotask(() => process.nextTick(() => this.flush()));
    this.#items.push(item);
    this.#bytes += bytes;
  }

  flush(): void {
    if (this.#items.length === 0) return;
    const frame = `[${this.#items.join(',')}]`;
    this.#items = [];
    this.#bytes = 0;
    this.#send(frame);
  }
}
