/** Lets a test write `mesh.alice`, with the names that the compiler can read from a topology. */
import { plainName } from '../../common/input/names.ts';
import type { TopologyInput } from '../topology/topology.ts';
import type { TestMesh, TestNode } from './test-mesh.ts';

type Literal<Name> = Name extends string ? (string extends Name ? never : Name) : never;
type NamesIn<Item> = Item extends readonly [infer From, infer To, ...unknown[]]
  ? Literal<From> | Literal<To>
  : Item extends { readonly from: infer From; readonly to: infer To }
    ? Literal<From> | Literal<To>
    : Item extends { readonly name: infer Name }
      ? Literal<Name>
      : Literal<Item>;
type Items<List> = List extends readonly (infer Item)[] ? Item : never;

/** The names of nodes that a topology spells out. */
export type NamesOf<Input extends TopologyInput> = NamesIn<
  Items<Input['nodes' & keyof Input]> | Items<Input['channels' & keyof Input]>
>;

/** A mesh with these nodes as properties. A node that is named like a method of the mesh is found by `node(name)`. */
export type MeshWith<Name extends string> = TestMesh & Readonly<Record<Exclude<Name, keyof TestMesh>, TestNode>>;

/** Nodes come and go, so their properties are looked up each time. */
export function withNamedNodes<Name extends string>(mesh: TestMesh): MeshWith<Name> {
  const find = (key: string | symbol): TestNode | undefined =>
    // A promise would take a mesh with `then` for another promise.
    key === 'then' || typeof key !== 'string' ? undefined : mesh.nodes.find(({ name }) => name === plainName(key));
  return new Proxy(mesh, {
    get: (target, key): unknown => (key in target ? Reflect.get(target, key) : find(key)),
    has: (target, key) => key in target || find(key) !== undefined,
  }) as MeshWith<Name>;
}
