/** Makes a node with all features, as daemons, test meshes and the simulation run it. */
import type { NodeOptions as CoreOptions } from '../../api/core-parts.ts';
import { joined, type All } from '../../common/joined.ts';
import { atOnce, type Steps } from '../../common/runtime/slices.ts';
import type { Migration } from '../../common/storage/database.ts';
import type { ChecksumRules } from '../../common/storage/row-checksums/covered-table.ts';
import type { AnyFeature } from '../../node/feature.ts';
import { nodeApi as apiOf } from '../../node/node-api.ts';
import { checksumsOf } from '../../node/node-checksums.ts';
import { CORE_MIGRATIONS } from '../../node/node-migrations.ts';
import { buildNode as buildWith, type Node as CoreNode } from '../../node/node.ts';
import { withSkippedRows } from '../../node/skipped-rows.ts';
import * as features from '../features.ts';
import { contract, featureOptionsOf, featureSettings, type NodeApi } from './contract.ts';

type Features = typeof features;
type Running = { readonly [Name in keyof Features]: ReturnType<Features[Name]['create']> };

/** An option of a feature that is missing here has the value that its default settings give. */
export type NodeOptions = CoreOptions &
  Partial<
    All<{ [Name in keyof Features]: Parameters<Features[Name]['create']>[1]['options'] & object }[keyof Features]>
  >;

export type Node = CoreNode & {
  readonly options: NodeOptions;
  readonly features: Running;
};

const defaultTables = Object.fromEntries(Object.entries(featureSettings).map(([name, each]) => [name, each.parse({})]));

/** The daemon runs these steps in slices, because loading thousands of channels takes seconds. */
export const buildNode = (options: NodeOptions): Steps<Node> =>
  buildWith({ ...featureOptionsOf(defaultTables as never), ...options }, features) as Steps<Node>;

export const createNode = (options: NodeOptions): Node => atOnce(buildNode(options));

/** All methods of the API for one node. The compiler asks here for an answer to each method of each feature. */
export const nodeApi = (node: Node): NodeApi =>
  withSkippedRows(apiOf(node), contract, node.options.database) as ReturnType<typeof apiOf> &
    All<Running[keyof Running]['api']>;

/**
 * Lists the migrations that a node runs at its start, by component and in its order. A standby tells by them whether it
 * could run the node. Simulated nodes begin with a copy of their result, since running them for each would cost a third
 * of a mesh's start.
 */
export const NODE_MIGRATIONS: Readonly<Record<string, readonly Migration[]>> = joined('list of migrations', [
  CORE_MIGRATIONS,
  ...Object.values<AnyFeature>(features).map(({ migrations = {} }) => migrations),
]);

export const NODE_CHECKSUMS: ChecksumRules = checksumsOf(features);
