import { realNodes, type Mesh } from './model.ts';

/** A longer line would leave its channels no room for their numbers. */
const MOST_IN_LINE = 8;

/**
 * Returns the ids of the nodes from left to right, if the mesh has neither a fork nor a ring. A line stays one when a
 * channel in it closes. It begins with the end that the mesh lists first.
 */
export function lineOf(mesh: Mesh): string[] | undefined {
  const nodes = realNodes(mesh);
  if (nodes.length > MOST_IN_LINE || mesh.channels.size === 0) return undefined;
  const neighbours = new Map(nodes.map(({ id }) => [id, new Set<string>()]));
  for (const { a, b } of mesh.channels.values()) {
    if (!neighbours.has(a) || !neighbours.has(b)) continue;
    neighbours.get(a)?.add(b);
    neighbours.get(b)?.add(a);
  }
  const line: string[] = [];
  for (const [end, { size }] of neighbours) {
    if (size > 2) return undefined;
    let next = size === 2 || line.includes(end) ? undefined : end;
    while (next !== undefined) {
      line.push(next);
      next = [...(neighbours.get(next) ?? [])].find((id) => !line.includes(id));
    }
  }
  return line.length === nodes.length ? line : undefined;
}
