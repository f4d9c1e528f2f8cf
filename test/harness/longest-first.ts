import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The files that take longest, in that order. A fresh clone has no earlier times, and vitest would go by their sizes. */
const LONGEST = [
  'e2e/package',
  'e2e/failover',
  'e2e/mesh-weeks',
  'e2e/recorded-histories',
  'e2e/mesh-kinds',
  'e2e/tutorial',
  'e2e/audit-viewer',
  'e2e/playground',
  'interop/endings-ldk',
  'interop/endings-runnel',
  'e2e/cluster',
  'e2e/cluster-cheat',
  'e2e/cluster-standby',
  'e2e/cluster-topology',
  'e2e/tips',
  'e2e/wallet-apps',
  'e2e/first-sale',
  'e2e/nat',
  'e2e/nat-light',
  'simulation/failover',
  'unit/adapters/postgres/postgres-log',
];

function rankOf({ moduleId }: TestSpecification): number {
  const index = LONGEST.findIndex((name) => moduleId.endsWith(`/test/${name}.test.ts`));
  return index < 0 ? LONGEST.length : index;
}

/** Starts the longest files first, so that no worker runs alone at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((one, other) => rankOf(one) - rankOf(other));
  }
}
