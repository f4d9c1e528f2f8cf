import { RunnelError } from '../../../protocols/errors.ts';
import type { Tables } from '../../api/setting-values.ts';
import { parseDescriptor } from '../../bitcoin/cold/descriptor.ts';
import type { settings } from './settings.ts';

/** This is apart from the settings, so that clients do not load the reader of descriptors. */
export function coldContradictions(
  { descriptor, keepHotSat }: Tables<typeof settings>['cold'],
  network: string,
): string[] {
  if (descriptor === undefined)
    return keepHotSat === undefined
      ? []
      : ['cold.keep_hot_sat: expected cold.descriptor too, as the destination of the excess funds'];
  try {
    parseDescriptor(descriptor, network);
    return [];
  } catch (error) {
    if (error instanceof RunnelError) return [`cold.descriptor: ${error.message}`];
    throw error;
  }
}
