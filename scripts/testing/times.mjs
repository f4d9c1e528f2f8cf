/** A reporter for vitest that appends the seconds of each file to a list. Vitest's JSON would leave out imports and hooks. */
import { appendFileSync } from 'node:fs';

export default class Times {
  onTestModuleEnd(module) {
    const { collectDuration, duration } = module.diagnostic();
    appendFileSync(process.env.TIMES_OF_TESTS, `${(collectDuration + duration) / 1_000} ${module.relativeModuleId}\n`);
  }
}
