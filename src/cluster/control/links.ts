/** Cuts and mends the links between a cluster's nodes. */
import type { ControlledDaemon, ControlledNode } from './controlled-node.ts';

interface Link {
  readonly a: ControlledNode;
  readonly b: ControlledNode;
  /** A mended link is `whole` once both ends have been told. One of them may be down until then. */
  state: 'whole' | 'cut' | 'mended';
  /** Resolves when the last change of the link, and all before it, are done. */
  done: Promise<unknown>;
}

/**
 * Keeps a link cut until it is mended, whatever its ends do. Both ends refuse the other's connections, and an end that
 * is restarted is told again.
 */
export class Links {
  readonly #links = new Map<string, Link>();

  constructor(pairs: readonly (readonly [ControlledNode, ControlledNode])[]) {
    for (const [a, b] of pairs) this.#link(a, b);
  }

  /** Lists the links of these pairs, and of the others only those that are not whole and join two of `nodes`. */
  follow(nodes: readonly ControlledNode[], pairs: readonly (readonly [ControlledNode, ControlledNode])[]): void {
    for (const [key, { a, b, state }] of this.#links) {
      if (state === 'whole' || !nodes.includes(a) || !nodes.includes(b)) this.#links.delete(key);
    }
    for (const [a, b] of pairs) this.#link(a, b);
  }

  list(): { a: string; b: string; isCut: boolean }[] {
    return [...this.#links.values()].map(({ a, b, state }) => ({ a: a.name, b: b.name, isCut: state === 'cut' }));
  }

  /**
   * Ends the connection between two nodes, and refuses new ones until the link is mended. An end that is down is told
   * when it is up again.
   */
  async cut(a: ControlledNode, b: ControlledNode): Promise<void> {
    const link = this.#link(a, b);
    link.state = 'cut';
    await this.#afterAllBefore(link, () => apply(link, [a, b]));
  }

  /** Mends a link. Resolves once the two nodes are connected, or at once if one of them is down. */
  async mend(a: ControlledNode, b: ControlledNode): Promise<void> {
    const link = this.#link(a, b);
    if (link.state === 'cut') link.state = 'mended';
    await this.#afterAllBefore(link, () => apply(link, [a, b]));
  }

  /** Tells a node that has just come up about its cut links, since it has forgotten them or was never told. */
  async reapply(node: ControlledDaemon): Promise<void> {
    const ends = [...this.#links.values()].flatMap((link) => [link.a, link.b].map((end) => ({ link, end })));
    const own = ends.filter(({ end }) => end === node);
    await Promise.all(own.map(({ link, end }) => this.#afterAllBefore(link, () => apply(link, [end]))));
  }

  #link(a: ControlledNode, b: ControlledNode): Link {
    const key = [a.name, b.name].sort().join(' ');
    const link = this.#links.get(key) ?? { a, b, state: 'whole', done: Promise.resolve() };
    this.#links.set(key, link);
    return link;
  }

  #afterAllBefore(link: Link, task: () => Promise<void>): Promise<void> {
    const done = link.done.then(task);
    link.done = done.catch(() => {});
    return done;
  }
}

/** Tells these ends of a link about its current state. An end that is down is told when it is up again. */
async function apply(link: Link, ends: readonly ControlledNode[]): Promise<void> {
  const other = (node: ControlledNode): ControlledNode => (node === link.a ? link.b : link.a);
  const calls: Record<Link['state'], (node: ControlledNode) => Promise<unknown>> = {
    whole: async () => {},
    cut: (node) => node.client.disconnect({ nodeId: other(node).id, force: true, stay: true }),
    mended: (node) => node.client.connect({ nodeId: other(node).id, address: other(node).address }),
  };
  const { state } = link;
  const results = await Promise.allSettled(ends.filter((node) => node.state === 'up').map(calls[state]));
  const failures = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  const areBothUp = link.a.state === 'up' && link.b.state === 'up';
  if (state === 'mended') {
    // Each end must be told to connect. If their connections cross, one is refused, so a single success is enough.
    if (failures.length < results.length) link.state = 'whole';
    else if (areBothUp && failures.length > 0) throw failures[0];
  } else if (areBothUp && failures.length > 0) throw failures[0];
}
