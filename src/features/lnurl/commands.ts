/** The commands for withdraw links and login links. */
import { commands } from '../../cli/command.ts';
import { claim } from './commands/claim.ts';
import { login } from './commands/login.ts';
import { renderNewWithdrawLink, renderWithdrawLink, renderWithdrawLinks } from './commands/withdraw-links.ts';

export const lnurl = commands({
  topic: 'links',
  groups: { withdrawlink: 'Make, list and revoke links with which any wallet claims a payment from this node' },
  entries: {
    createwithdrawlink: {
      text: renderNewWithdrawLink,
      showsQr: true,
      after: ({ outboundWarning }, { note }) => {
        if (outboundWarning !== undefined) note(`Warning: ${outboundWarning}.\n`);
      },
    },
    withdrawlinks: { text: renderWithdrawLinks },
    revokewithdrawlink: { text: renderWithdrawLink },
    claim,
    login,
  },
});
