/**
 * Properties draw the same cases in every run, so that a test fails where something was changed, and not by chance.
 * RUNNEL_PROPERTY_SEED, a whole number, has them draw others: `./scripts/test --thorough` chooses a new one each time,
 * and prints it.
 */
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['RUNNEL_PROPERTY_SEED'] ?? 1) });
