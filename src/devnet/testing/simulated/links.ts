/** Shapes and cuts the links of a simulated mesh, by the names of its nodes. */
import type { NodeId } from '../../../../protocols/units.ts';
import type { LinkView } from '../../link-shaping/inputs.ts';
import { isBroken, LinkPlan, pairKey, pairsOf, type Lane, type LinkState } from '../../link-shaping/plan.ts';
import { shapeOf, shapeText, type ShapeSettings } from '../../link-shaping/shape.ts';
import type { MemoryHub } from '../network/memory-network.ts';

interface LinkedMesh {
  readonly hub: MemoryHub;
  readonly nodes: readonly { readonly name: string; readonly nodeId: NodeId }[];
  named(name: string): { readonly nodeId: NodeId };
  trace(line: () => string): void;
}

export class MeshLinks {
  readonly #mesh: LinkedMesh;
  readonly #plan = new LinkPlan(() => this.#mesh.nodes.map(({ name }) => name));
  /** The pairs that the hub has been told to cut. */
  readonly #cuts = new Set<string>();

  constructor(mesh: LinkedMesh) {
    this.#mesh = mesh;
  }

  get state(): LinkState {
    return this.#plan.state;
  }

  restore(state: LinkState): void {
    this.#plan.restore(state);
    this.#apply();
  }

  list(): LinkView[] {
    return this.#plan.list();
  }

  mendedSince(earlier: readonly LinkView[]): LinkView[] {
    return this.#plan.mendedSince(earlier);
  }

  /** The hub asks this for each message. */
  lane(from: NodeId, to: NodeId): Lane {
    const nameOf = (id: NodeId): string => this.#mesh.nodes.find(({ nodeId }) => nodeId === id)?.name ?? id;
    return this.#plan.lane(nameOf(from), nameOf(to));
  }

  shape(a: string, b: string, settings: ShapeSettings): void {
    const line = `the link between ${a} and ${b} has ${shapeText(shapeOf(settings))}`;
    this.#change([a, b], line, () => this.#plan.shape(a, b, settings));
  }

  shapeAll(settings: ShapeSettings): void {
    this.#change([], `all links have ${shapeText(shapeOf(settings))}`, () => this.#plan.shapeAll(settings));
  }

  cut(a: string, b: string, isOneWay = false): void {
    const line = isOneWay ? `nothing from ${a} reaches ${b}` : `the link between ${a} and ${b} is cut`;
    this.#change([a, b], line, () => {
      this.#plan.cut(a, b, isOneWay);
      if (!isOneWay) this.#break(this.#mesh.named(a).nodeId, this.#mesh.named(b).nodeId);
    });
  }

  mend(a: string, b: string): void {
    this.#change([a, b], `the link between ${a} and ${b} is healed`, () => this.#plan.mend(a, b));
  }

  partition(groups: readonly (readonly string[])[]): void {
    const line = `a partition sets apart ${groups.map((group) => group.join(', ')).join(' | ')}`;
    this.#change(groups.flat(), line, () => this.#plan.partition(groups));
  }

  heal(): void {
    for (const { a, b } of this.list().filter(isBroken)) this.mend(a, b);
  }

  /** Throws before it changes anything if a name is unknown. */
  #change(names: readonly string[], line: string, change: () => void): void {
    for (const name of names) this.#mesh.named(name);
    this.#mesh.trace(() => line);
    change();
    this.#apply();
  }

  #apply(): void {
    const { hub, nodes } = this.#mesh;
    for (const [a, b] of pairsOf(nodes)) {
      const key = pairKey(a.nodeId, b.nodeId);
      if (!this.#plan.isCut(a.name, b.name)) {
        if (this.#cuts.delete(key)) hub.heal(a.nodeId, b.nodeId);
      } else if (!this.#cuts.has(key)) {
        this.#break(a.nodeId, b.nodeId);
      }
    }
    hub.resume();
  }

  #break(a: NodeId, b: NodeId): void {
    this.#cuts.add(pairKey(a, b));
    this.#mesh.hub.cut(a, b);
  }
}
