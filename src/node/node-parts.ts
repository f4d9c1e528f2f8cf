import type { CoreParts } from '../api/core-parts.ts';
import type { AnyFeature } from './feature.ts';

export interface NodeParts extends CoreParts {
  /** This is filled when all parts of the core are made. */
  readonly features: Readonly<Record<string, ReturnType<AnyFeature['create']>>>;
}
