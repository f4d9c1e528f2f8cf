/** The commands for withdraw links and login links. */
import { commands } from '../../cli/command.ts';

export const lnurl = commands({
  topic: 'links',
  entries: {},
});
