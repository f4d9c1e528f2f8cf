/** Makes sure that nobody hands the revocation keys to a tower without knowing what that means. */
import type { Input } from '../api/client.ts';
import { isYes } from './ask.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import type { Surroundings } from './main.ts';
import type { VerbCall } from './verbs.ts';

const MEANING =
  'An own tower gets the revocation key of each channel, now and in future. Whoever controls the tower can take\n' +
  'the money of a channel together with its peer. Only closing the channel takes a key back.\n';

/**
 * Asks the person at the terminal before `tower add --own`. Throws `NotDoneError` if the answer is not yes. If nobody
 * can answer, it returns the explanation, which is to be printed once the tower is added.
 */
export async function confirmOwnTower(call: VerbCall, ask: Surroundings['ask']): Promise<string | undefined> {
  if (call.name !== 'addtower' || call.isConfirmed || (call.input as Input<'addtower'>).own !== true) return undefined;
  if (ask === undefined) return MEANING;
  if (isYes(await ask(`${MEANING}Is the tower on a machine of your own? [y/N] `))) return undefined;
  throw new NotDoneError(
    exitStatus.failed,
    'tower_not_added',
    'the tower was not added',
    "add somebody else's tower without --own",
  );
}
