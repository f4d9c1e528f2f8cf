/** Gives each node the colour that it has in every picture. */

/** These are CSS colours. Each can be read as text on a panel in both themes (WCAG AA), and none is an alarm's red. */
export const NODE_COLOURS = [
  'light-dark(#1d5fc4, #7db3ff)',
  'light-dark(#b34d00, #ffa45c)',
  'light-dark(#7d3cc8, #c9a3ff)',
  'light-dark(#1c7536, #6fd58a)',
  'light-dark(#bb2482, #ff8fd0)',
  'light-dark(#00727f, #4fd6e0)',
  'light-dark(#756a00, #dcd35a)',
  'light-dark(#6b4a3a, #d3b5a3)',
] as const;

export type NodeColour = (typeof NODE_COLOURS)[number];

/**
 * Returns a colour for each name, in the same order. A node has the colour of its first letter, so that alice is blue
 * in every mesh. If an earlier node has that colour, it takes the next free one, so the first eight all differ.
 */
export function nodeColours(names: readonly string[]): NodeColour[] {
  const taken = new Set<number>();
  return names.map((name) => {
    if (taken.size === NODE_COLOURS.length) taken.clear();
    let place = ((name.codePointAt(0) ?? 0) + NODE_COLOURS.length - 1) % NODE_COLOURS.length;
    while (taken.has(place)) place = (place + 1) % NODE_COLOURS.length;
    taken.add(place);
    return NODE_COLOURS[place] ?? NODE_COLOURS[0];
  });
}

/** Returns the colour of one node. `names` has all nodes of its cluster, in the cluster's order. */
export function nodeColour(name: string, names: readonly string[]): NodeColour {
  return nodeColours([...names, name])[[...names, name].indexOf(name)] ?? NODE_COLOURS[0];
}
