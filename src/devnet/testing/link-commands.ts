/** Declares what a test can do to the links between a mesh's nodes. `src/devnet/link-shaping/inputs.ts` checks the inputs. */
import type { z } from 'zod';
import { problemsOf } from '../../api/errors.ts';
import { cutInput, mendInput, partitionInput, shapeOrProfile, type LinkView } from '../link-shaping/inputs.ts';
import type { LinkPlan } from '../link-shaping/plan.ts';
import type { LinkProfile, ShapeSettings } from '../link-shaping/shape.ts';
import { MeshError } from './mesh-error.ts';
import type { NodeName } from './test-mesh.ts';

/** Any two nodes have a link, with or without a channel. What is set here outlasts restarts, and snapshots hold it. */
export interface LinkCommands {
  /** Gives a link a new shape. Figures that are left out are the profile's, or delay nothing. A cut stays. */
  link(a: NodeName, b: NodeName, shape: LinkProfile | ShapeSettings): Promise<void>;
  /** Gives all links this shape, also those of nodes that are added later. */
  linkAll(shape: LinkProfile | ShapeSettings): Promise<void>;
  /**
   * Ends the connection between two nodes, and refuses new ones. With `oneWay`, the connection stays and nobody is told,
   * but nothing that `a` sends reaches `b`.
   */
  cut(a: NodeName, b: NodeName, options?: { readonly oneWay?: boolean | undefined }): Promise<void>;
  /** Ends the cuts of a link. Its shape stays. */
  mend(a: NodeName, b: NodeName): Promise<void>;
  /** Cuts all links between nodes of different groups. The nodes that no group names are one more group. */
  partition(...groups: readonly (readonly NodeName[])[]): Promise<void>;
  /** Restores all links. */
  heal(): Promise<void>;
  /** Returns the links that are cut or have a shape. */
  links(): Promise<LinkView[]>;
}

/** The links of one kind of mesh, which take checked input. */
export type LinkBackend = Pick<LinkPlan, 'shape' | 'shapeAll' | 'cut' | 'mend' | 'partition' | 'heal'>;

export interface LinkSite {
  /** Returns a node's name. Throws if the mesh has no such node. */
  nameOf(node: NodeName): string;
  /** Resolves once the change is in force. */
  change(edit: (links: LinkBackend) => void): Promise<void>;
  list(): LinkView[];
}

export function linkCommands({ nameOf, change, list }: LinkSite): LinkCommands {
  const ends = (a: NodeName, b: NodeName) => checked(mendInput, { a: nameOf(a), b: nameOf(b) });
  return {
    async link(first, second, shape) {
      const [{ a, b }, settings] = [ends(first, second), checked(shapeOrProfile, shape)];
      await change((links) => links.shape(a, b, settings));
    },
    async linkAll(shape) {
      const settings = checked(shapeOrProfile, shape);
      await change((links) => links.shapeAll(settings));
    },
    async cut(first, second, options) {
      const { a, b, oneWay } = checked(cutInput, { ...options, ...ends(first, second) });
      await change((links) => links.cut(a, b, oneWay));
    },
    async mend(first, second) {
      const { a, b } = ends(first, second);
      await change((links) => links.mend(a, b));
    },
    async partition(...given) {
      const named = given.map((group) => (Array.isArray(group) ? group.map(nameOf) : group));
      const { groups } = checked(partitionInput, { groups: named });
      await change((links) => links.partition(groups));
    },
    heal: async () => change((links) => links.heal()),
    links: async () => list(),
  };
}

function checked<Schema extends z.ZodType>(schema: Schema, input: unknown): z.output<Schema> {
  const result = schema.safeParse(input);
  if (result.success) return result.data;
  const problems = problemsOf(result.error).map(({ field, message }) =>
    field === '' ? message : `${field}: ${message}`,
  );
  throw new MeshError('invalid_link', problems.join('; '));
}
