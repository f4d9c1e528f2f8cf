import type { CommandOf } from '../../../cli/command.ts';
import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import { showing } from '../../../cli/follow.ts';
import { isYes } from '../../../cli/yes.ts';
import { LOGIN_ACTIONS, loginRequestOf, readLnurl } from '../../../common/input/lnurl.ts';
import { harmless } from '../../../common/text.ts';

const WARNING = 'This acts for whoever requested the link. Continue only if that site has just shown it to you.';

export const login: CommandOf<'login'> = {
  text: ({ domain, key }) => harmless(`${domain} has accepted the key ${key}.`),
  options: { yes: { help: 'Do not ask whether to sign in at the domain' } },
  // LUD-04, "Wallet to service interaction flow": the user must see the domain and the action first.
  async answer({ client, progress, input, isConfirmed, json, surroundings: { ask, out } }) {
    const { domain, action = 'login' } = loginRequestOf(readLnurl(input.link));
    const purpose = harmless(`${LOGIN_ACTIONS[action]} at ${domain}`);
    if (isConfirmed) {
      if (!json) out(`The link is to ${purpose}.\n`);
    } else if (ask === undefined || json) {
      const message = `nothing was signed: the link asks you to ${purpose}, which needs your confirmation`;
      throw new NotDoneError(exitStatus.usage, 'login_unconfirmed', message, 'to confirm, add --yes');
    } else if (!isYes(await ask(`The link is to ${purpose}.\n${WARNING}\nContinue? [y/N] `))) {
      throw new NotDoneError(exitStatus.failed, 'login_unconfirmed', 'nothing was signed');
    }
    return showing(progress, `asking ${domain} …`, () => client.login(input));
  },
};
