/** Shapes, cuts and restores the links between a cluster's nodes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { DETOURS_POLL_MS } from '../../../adapters/tcp/detours.ts';
import type { LinkView } from '../../link-shaping/inputs.ts';
import { isBroken, LinkPlan, pairKey, pairsOf, type LinkState } from '../../link-shaping/plan.ts';
import type { LinkShape } from '../../link-shaping/shape.ts';
import { waitUntil, WaitTimeoutError } from '../wait.ts';
import { isForeign, lackOf, portsOf, writeDetours, type LinkEnd } from './link-end.ts';
import { LinkProxy } from './link-proxy.ts';

/** A command waits this long for channels to come back. After that they do so in their own time. */
const RECONNECT_TIMEOUT_MS = 30_000;

type Pair = readonly [LinkEnd, LinkEnd];

/**
 * Two nodes talk directly until their link is first shaped or cut, so a plain cluster pays nothing for this. From then
 * on both dial each other only through the proxy, also after a restart, and a change needs no new connection.
 */
export class Links {
  readonly #nodes: readonly LinkEnd[];
  readonly #plan = new LinkPlan(() => this.#names);
  readonly #proxy: LinkProxy;
  /** The pairs that go through the proxy. */
  readonly #detoured = new Set<string>();
  /** The pairs that have a channel, by their key. */
  #partners = new Map<string, readonly [string, string]>();
  /** Resolves when the last change, and all before it, are in force. */
  #changed: Promise<unknown> = Promise.resolve();

  /** The list of nodes may change in place. Whoever changes it calls `follow`. */
  constructor(nodes: readonly LinkEnd[]) {
    this.#nodes = nodes;
    this.#proxy = new LinkProxy(this.#plan, (port) => nodes.find((node) => portsOf(node).includes(port))?.name);
  }

  get state(): LinkState {
    return this.#plan.state;
  }

  /** Whether a link is cut in one direction or in both. */
  isBroken(a: string, b: string): boolean {
    return isBroken(this.#plan.view(a, b));
  }

  /** Returns the links that are cut or have a shape. */
  list(): LinkView[] {
    return this.#plan.list();
  }

  /** Returns the links of pairs with a channel, and the others that differ from what holds for all. */
  shown(): { readonly links: LinkView[]; readonly allLinks?: LinkShape } {
    return this.#plan.shown([...this.#partners.values()]);
  }

  /** Notes which pairs have a channel. New nodes get the shape of all links, and those that left are forgotten. */
  follow(pairs: readonly (readonly [string, string])[]): Promise<void> {
    this.#partners = new Map(pairs.map((pair) => [pairKey(...pair), pair]));
    return this.change((plan) => plan.prune());
  }

  /** Call this also after the nodes' folders were replaced, since they hold the detours. */
  restore(state: LinkState): Promise<void> {
    return this.change((plan) => plan.restore(state));
  }

  /**
   * Changes the plan, and resolves once it is in force and restored channels are back. Throws the nodes' error if both
   * ends of such a channel are up and cannot connect.
   */
  async change(edit: (plan: LinkPlan) => void): Promise<void> {
    const changed = this.#changed.then(() => this.#apply(edit));
    this.#changed = changed.catch(() => {});
    await Promise.all((await changed).map((pair) => this.#reconnect(pair)));
  }

  /** Connects two nodes over their link. */
  async connect(...ends: readonly [Pick<LinkEnd, 'name'>, Pick<LinkEnd, 'name'>]): Promise<void> {
    const [from, to] = ends.map(({ name }) => this.#nodes.find((node) => node.name === name));
    if (from === undefined || to === undefined) throw new RangeError(`no nodes ${ends[0].name} and ${ends[1].name}`);
    // One of the two may be new, and have no detours yet.
    await this.change(() => {});
    await this.#dial(from, to);
  }

  close(): void {
    this.#proxy.close();
  }

  get #names(): string[] {
    return this.#nodes.map(({ name }) => name);
  }

  /** Returns the pairs with a channel that were restored. */
  async #apply(edit: (plan: LinkPlan) => void): Promise<Pair[]> {
    const next = new LinkPlan(() => this.#names);
    next.restore(this.state);
    edit(next);
    const touched = new Set(next.list().map(({ a, b }) => pairKey(a, b)));
    const pairs = pairsOf(this.#nodes);
    const moved = pairs.filter((pair) => touched.has(keyOf(pair)) && !this.#detoured.has(keyOf(pair)));
    for (const pair of moved) this.#detoured.add(keyOf(pair));
    await this.#writeDetours();
    // The new connections are made before the change, which may leave no time for a handshake.
    await this.#move(moved, ([a, b]) => !next.isCut(a.name, b.name));
    const restored = new Set(next.mendedSince(this.list()).map(({ a, b }) => pairKey(a, b)));
    this.#plan.restore(next.state);
    this.#proxy.planChanged();
    return pairs.filter((pair) => this.#partners.has(keyOf(pair)) && restored.has(keyOf(pair)));
  }

  async #writeDetours(): Promise<void> {
    for (const node of this.#nodes.filter((each) => !isForeign(each))) {
      const peers = this.#nodes.filter((peer) => this.#detoured.has(keyOf([node, peer])));
      if (peers.length === 0) continue;
      writeDetours(node, { proxyPort: await this.#proxy.portFor(node.name), ports: peers.flatMap(portsOf) });
    }
  }

  /** Waits until these pairs have ended their direct connections. Peers that are to stay connected do so again. */
  async #move(pairs: readonly Pair[], stays: (pair: Pair) => boolean): Promise<void> {
    const running = pairs.filter(areUp);
    if (running.length === 0) return;
    const ends = [...new Set(running.flat())];
    // A node that answers after its interval has read its file.
    await sleep(DETOURS_POLL_MS);
    await Promise.allSettled(ends.map((node) => node.client.getinfo()));
    const partners = running.filter((pair) => this.#partners.has(keyOf(pair)) && stays(pair));
    await Promise.allSettled(partners.map((pair) => this.#reconnect(pair)));
  }

  /** Spares two nodes the wait for their next attempt. */
  async #reconnect(pair: Pair): Promise<void> {
    const [a, b] = pair;
    const isMoot = (): boolean => !areUp(pair) || this.isBroken(a.name, b.name);
    if (isMoot()) return;
    try {
      await this.#dial(a, b).catch(() => this.#dial(b, a));
      await waitUntil('the channels are back', RECONNECT_TIMEOUT_MS, async () =>
        isMoot() ? undefined : ((await lackOf(a, b)) ?? (await lackOf(b, a))),
      );
    } catch (error) {
      if (!isMoot() && !(error instanceof WaitTimeoutError)) throw error;
    }
  }

  async #dial(from: LinkEnd, to: LinkEnd): Promise<void> {
    const { lightningPort = 0 } = to.options;
    // A foreign node keeps the address that it is first given, so it gets the proxy's from the start.
    const port = isForeign(from) ? await this.#proxy.portFor(from.name, lightningPort) : lightningPort;
    const address = isForeign(from) || isForeign(to) ? `127.0.0.1:${port}` : to.address;
    await from.client.connect({ nodeId: to.id, address });
  }
}

const keyOf = ([a, b]: Pair): string => pairKey(a.name, b.name);
const areUp = (pair: Pair): boolean => pair.every(({ state }) => state === 'up');
