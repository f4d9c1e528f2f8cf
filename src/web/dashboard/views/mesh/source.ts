import { isCluster } from '../../api/server.ts';
import { ofCluster } from './cluster-source.ts';
import type { MeshSource } from './mesh-source.ts';
import { ofNode } from './node-source.ts';

/** Creates the source of the mesh: all of a cluster, or the part that a single node knows. */
export const createMeshSource = (): MeshSource => (isCluster.value ? ofCluster() : ofNode());
