/**
 * Collects items along a journal in bounded space. When there are too many, the journal is cut into stretches of
 * twice the length, and only the last item of each name stays in a stretch.
 */
export class Thinned<Item extends { readonly sequence: number }> {
  readonly #most: number;
  readonly #nameOf: (item: Item) => string;
  #kept = new Map<string, Item>();
  #stretch = 1;

  /** There must be far fewer names than `most`. */
  constructor(most: number, nameOf: (item: Item) => string = () => '') {
    this.#most = most;
    this.#nameOf = nameOf;
  }

  get items(): Item[] {
    return [...this.#kept.values()].sort((a, b) => a.sequence - b.sequence);
  }

  add(item: Item): void {
    this.#kept.set(this.#keyOf(item), item);
    while (this.#kept.size > this.#most) {
      this.#stretch *= 2;
      this.#kept = new Map(this.items.map((each) => [this.#keyOf(each), each]));
    }
  }

  #keyOf(item: Item): string {
    return `${Math.floor(item.sequence / this.#stretch)} ${this.#nameOf(item)}`;
  }
}
