/** Makes sure that nobody hands the revocation keys to a tower without knowing what that means. */
import type { Input } from '../sdk/client/client.ts';
import { isYes } from './ask.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import type { Surroundings } from './main.ts';
import { OWN_TOWER_MEANS } from './render/towers.ts';
import type { VerbCall } from './verbs.ts';

/** Asks the person at the terminal, if there is one, before `tower add --own`. Throws `NotDoneError` without a yes. */
export async function confirmOwnTower(call: VerbCall, ask: Surroundings['ask']): Promise<void> {
  const isOwn = call.name === 'addtower' && (call.input as Input<'addtower'>).own === true;
  if (!isOwn || call.isConfirmed || ask === undefined) return;
  if (isYes(await ask(`${OWN_TOWER_MEANS}\nIs the tower on a machine of your own? [y/N] `))) return;
  const hint = "add somebody else's tower without --own";
  throw new NotDoneError(exitStatus.failed, 'tower_not_added', 'the tower was not added', hint);
}
