/** The commands that export a channel, and check and show such files. */
import { commands } from '../../cli/command.ts';
import { reportVerb } from './commands/report.ts';
import { renderExport } from './commands/text.ts';
import { auditCompareVerb, auditVerifyVerb } from './commands/verify.ts';
import { auditViewVerb } from './commands/view.ts';

export const audit = commands({
  topic: 'audits',
  groups: { audit: 'Export a channel as a file that proves its history, and check such files' },
  entries: {
    audit: {
      text: renderExport,
      async run({ client, input, progress, out, print, surroundings }) {
        const { exportLines, exportToFile } = await import('./commands/export.ts');
        if (out === undefined) await exportLines(client, input, progress, (text) => surroundings.out(text));
        else print('audit', await exportToFile(client, input, progress, out));
      },
    },
    auditVerify: auditVerifyVerb,
    auditCompare: auditCompareVerb,
    auditView: auditViewVerb,
    auditReport: reportVerb,
  },
});
