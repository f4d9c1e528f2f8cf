import type { CoreParts, HtlcBridge } from '../api/core-parts.ts';
import type { ChecksummedDatabase } from '../common/storage/row-checksums/checksummed-database.ts';
import type { AnyFeature } from './feature.ts';

export interface NodeParts extends CoreParts {
  /** The same object as `options.database`. */
  readonly database: ChecksummedDatabase;
  /** The running features, keyed by name. They are added after all core components have been created. */
  readonly features: Readonly<Record<string, ReturnType<AnyFeature['create']>>>;
  bridge?: HtlcBridge | undefined;
}
