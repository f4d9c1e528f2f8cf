/** Notes in the file that `RUNNEL_TRANSITIONS` names which transitions the channels and HTLCs of this process take. */
import { appendFileSync } from 'node:fs';
import { Configuration, type Transition } from '../../../machines/stepping/configuration.ts';
import { transitionId } from '../../../machines/stepping/transition-ids.ts';

const file = process.env.RUNNEL_TRANSITIONS;

if (file !== undefined) {
  const noted = new Set<Transition>();
  const { microstep } = Configuration.prototype;
  Configuration.prototype.microstep = function (transitions) {
    for (const transition of transitions) {
      if (!noted.has(transition)) appendFileSync(file, `${transitionId(transition)}\n`);
      noted.add(transition);
    }
    return microstep.call(this, transitions);
  };
}
