/** Returns the first item with the highest rank. Ranks are compared number by number. */
export function best<Item>(items: readonly Item[], rankOf: (item: Item) => readonly number[]): Item | undefined {
  const ranked = items.map((item) => ({ item, rank: rankOf(item) }));
  return ranked.toSorted((a, b) => b.rank.map((each, at) => each - (a.rank[at] ?? 0)).find(Boolean) ?? 0)[0]?.item;
}
