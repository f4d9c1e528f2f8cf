/** The commands for a node's towers that do more than print an answer. */
import type { Output } from '../../sdk/client/client.ts';
import type { CommandOf } from '../command.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import { OWN_TOWER_MEANS, renderAdded } from '../render/towers.ts';
import { isYes } from '../yes.ts';

export const addtower: CommandOf<'addtower'> = {
  text: renderAdded,
  options: { yes: { help: 'Do not ask whether the tower is really yours' } },
  // Nobody may hand the revocation keys to a tower without knowing what that means.
  async answer({ client, input, isConfirmed, json, surroundings: { ask } }) {
    const mustAsk = input.own === true && !isConfirmed && !json && ask !== undefined;
    if (mustAsk && !isYes(await ask(`${OWN_TOWER_MEANS}\nIs the tower on a machine of your own? [y/N] `))) {
      const hint = 'add a third-party tower without --own';
      throw new NotDoneError(exitStatus.failed, 'tower_not_added', 'the tower was not added', hint);
    }
    return client.addtower(input);
  },
};

/** Throws if a tower has failed its check, so that a script can rely on the exit status. */
export function checkTowers({ checks }: Output<'checktowers'>): void {
  if (checks.every(({ passed }) => passed)) return;
  const message = 'a tower has not shown that it would punish a cheater';
  throw new NotDoneError(
    exitStatus.failed,
    'tower_check_failed',
    message,
    'keep this node online until the tower is fixed, or replace it: `runnel tower remove`, then `runnel tower add`',
  );
}
