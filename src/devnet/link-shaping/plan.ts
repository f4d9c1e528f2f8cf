/** Remembers which links are shaped or cut, by the names of their nodes. Both kinds of mesh obey such a plan. */
import { z } from 'zod';
import { linkSchema, shapeSchema, type LinkView } from './inputs.ts';
import { delaysNothing, shapeOf, type LinkShape, type ShapeSettings } from './shape.ts';

/** A plan as snapshots hold it. `all` is the shape of the links that have none of their own. */
export const linkStateSchema = z.object({ all: shapeSchema.optional(), links: z.array(linkSchema) });
export type LinkState = z.output<typeof linkStateSchema>;

/** One direction of a link, as it is now. */
export interface Lane {
  /** Undefined if the link delays nothing. */
  readonly shape: LinkShape | undefined;
  /** True while a one-way cut holds back all that is sent in this direction. */
  readonly isMuted: boolean;
}

export class LinkPlan {
  #all: LinkShape | undefined;
  readonly #links = new Map<string, LinkView>();
  readonly #names: () => readonly string[];

  /** `names` returns the nodes that the mesh has now. */
  constructor(names: () => readonly string[]) {
    this.#names = names;
  }

  get state(): LinkState {
    return structuredClone({ ...(this.#all && { all: this.#all }), links: [...this.#links.values()] });
  }

  restore(state: LinkState): void {
    const { all, links } = structuredClone(state);
    this.#all = all;
    this.#links.clear();
    for (const link of links) this.#links.set(pairKey(link.a, link.b), link);
  }

  shape(a: string, b: string, settings: ShapeSettings): void {
    this.#link(a, b).shape = shapeOf(settings);
  }

  shapeAll(settings: ShapeSettings): void {
    this.#all = ifDelaying(shapeOf(settings));
    for (const link of this.#links.values()) delete link.shape;
  }

  cut(a: string, b: string, isOneWay = false): void {
    const link = this.#link(a, b);
    if (isOneWay) link.muted = [...new Set([...(link.muted ?? []), a])];
    else link.isCut = true;
  }

  mend(a: string, b: string): void {
    const link = this.#link(a, b);
    link.isCut = false;
    delete link.muted;
  }

  /** Cuts the links between groups. The nodes that are in no group are one more. */
  partition(groups: readonly (readonly string[])[]): void {
    const groupOf = new Map(groups.flatMap((group, index) => group.map((name) => [name, index] as const)));
    for (const [a, b] of pairsOf(this.#names())) if (groupOf.get(a) !== groupOf.get(b)) this.cut(a, b);
  }

  heal(): void {
    for (const { a, b } of this.#links.values()) this.mend(a, b);
  }

  /** Forgets the links of nodes that have left, so that a new node of such a name inherits none. */
  prune(): void {
    const names = new Set(this.#names());
    for (const [key, { a, b }] of this.#links) if (!names.has(a) || !names.has(b)) this.#links.delete(key);
  }

  isCut(a: string, b: string): boolean {
    return this.#links.get(pairKey(a, b))?.isCut === true;
  }

  lane(from: string, to: string): Lane {
    const link = this.#links.get(pairKey(from, to));
    return { shape: ifDelaying(link?.shape ?? this.#all), isMuted: link?.muted?.includes(from) === true };
  }

  view(a: string, b: string): LinkView {
    const muted = this.#links.get(pairKey(a, b))?.muted;
    const { shape } = this.lane(a, b);
    return {
      a,
      b,
      isCut: this.isCut(a, b),
      ...(muted && { muted: [...muted] }),
      ...(shape && { shape: { ...shape } }),
    };
  }

  /** Returns the links that are cut or have a shape. */
  list(): LinkView[] {
    return pairsOf(this.#names())
      .map(([a, b]) => this.view(a, b))
      .filter((link) => isBroken(link) || link.shape !== undefined);
  }

  /** Returns the links of these pairs, each once, and the others that differ from what holds for all. */
  shown(partners: readonly (readonly [string, string])[]): {
    readonly links: LinkView[];
    readonly allLinks?: LinkShape;
  } {
    const { all, links } = this.state;
    const pairs = new Map(partners.map((pair) => [pairKey(...pair), pair]));
    for (const { a, b } of links.filter((link) => isBroken(link) || link.shape !== undefined))
      if (!pairs.has(pairKey(a, b))) pairs.set(pairKey(a, b), [a, b]);
    return { links: [...pairs.values()].map(([a, b]) => this.view(a, b)), ...(all && { allLinks: all }) };
  }

  /** Returns those links of an earlier list that were cut then, and are whole now. */
  mendedSince(earlier: readonly LinkView[]): LinkView[] {
    return earlier.filter((link) => isBroken(link) && !isBroken(this.view(link.a, link.b)));
  }

  #link(a: string, b: string): LinkView {
    const link = this.#links.get(pairKey(a, b)) ?? { a, b, isCut: false };
    this.#links.set(pairKey(a, b), link);
    return link;
  }
}

/** Whether a link is cut in one direction or in both. */
export const isBroken = ({ isCut, muted }: LinkView): boolean => isCut || muted !== undefined;

export const pairKey = (a: string, b: string): string => (a < b ? `${a} ${b}` : `${b} ${a}`);

export const pairsOf = <Item>(items: readonly Item[]): (readonly [Item, Item])[] =>
  items.flatMap((a, index) => items.slice(index + 1).map((b) => [a, b] as const));

const ifDelaying = (shape: LinkShape | undefined): LinkShape | undefined =>
  shape === undefined || delaysNothing(shape) ? undefined : shape;
