/** Declares what a test can do to the links between a mesh's nodes. `src/links/inputs.ts` checks the inputs. */
import type { LinkView } from '../links/inputs.ts';
import type { LinkProfile, ShapeSettings } from '../links/shape.ts';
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
  /** Mends all links. */
  heal(): Promise<void>;
  /** Returns the links that are cut or have a shape. */
  links(): Promise<LinkView[]>;
}
