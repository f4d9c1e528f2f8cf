/** `runnel audit view` and `runnel audit report` show audit files as a page that needs neither node nor network. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Argument, Option } from 'commander';
import type { PageContent } from '../../viewer/page.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import { writeNamedFile } from '../files.ts';
import { json } from '../text.ts';
import { verifier } from './audit.ts';
import { openInBrowser } from './dashboard.ts';
import type { LocalVerb } from './local-verbs.ts';

const otherFile = () => new Argument('[other-file]', 'Export of the other side, to compare both');

export const auditViewVerb: LocalVerb = {
  words: 'audit view',
  summary: 'Open an exported channel in the browser, and step through its life',
  description:
    'The page checks the files itself, and shows the verdict, why the channel ended, and each step with its chart, ' +
    'balances and commitments. Without a file it waits for one to be dropped into it. Save that empty page with ' +
    '--out for somebody who has no Runnel: it is one file, and loads nothing.',
  example: 'runnel audit view channel.audit',
  args: [new Argument('[file]', 'File written by `runnel audit export`'), otherFile()],
  options: [new Option('--out <path>', 'Write the page to this file, and open no browser')],
  async run({ args, options, json: asJson, surroundings }) {
    const page = await pageOf(args, '');
    const named = options.out as string | undefined;
    const path = named ?? join(mkdtempSync(join(tmpdir(), 'runnel-audit-')), 'audit.html');
    writeNamedFile(path, page);
    surroundings.out(`${asJson ? json({ path }) : path}\n`);
    if (named === undefined) await openInBrowser(path, surroundings.environment);
  },
};

export const auditReportVerb: LocalVerb = {
  words: 'audit report',
  summary: 'Write an exported channel as one page, to mail or to print',
  description:
    'The page is that of `runnel audit view`, with the files inside. Where scripts do not run, it shows the report ' +
    'of `runnel audit verify` as text. It reveals all that the files do.\n\n' +
    'The page is also written if a file is wrong, and the exit status is then 1.',
  example: 'runnel audit report channel.audit --html',
  args: [new Argument('<file>', 'File written by `runnel audit export`'), otherFile()],
  options: [
    new Option('--html', 'Write HTML, which is the default'),
    new Option('--out <path>', 'Write to this file (default: the name of the first file, and .html)'),
  ],
  async run({ args: [one = '', other], options, json: asJson, surroundings }) {
    const [{ compareAudits }, { headlineOf }, { renderCompare, renderReport }] = await Promise.all([
      import('../../audit/compare.ts'),
      import('../../audit/report-words.ts'),
      import('../render/audit.ts'),
    ]);
    const verify = await verifier(surroundings, asJson);
    const report =
      other === undefined
        ? verify(one, {})
        : compareAudits([(each) => verify(one, each), (each) => verify(other, each)]);
    const summary =
      'holds' in report ? renderReport(report) : renderCompare(report, [basename(one), basename(other ?? '')]);
    const isCorrect = 'holds' in report ? report.holds : report.agrees;
    const path = (options.out as string | undefined) ?? `${one}.html`;
    writeNamedFile(path, await pageOf([one, other], summary));
    surroundings.out(`${asJson ? json({ path, isCorrect }) : `${headlineOf(report)}\nThe report is in ${path}`}\n`);
    if (!isCorrect)
      throw new NotDoneError(exitStatus.failed, report.failure?.code ?? 'audit_divergence', 'the report names a fault');
  },
};

/** Throws `NotDoneError` if a file cannot be read, or is too large for a page. */
async function pageOf(paths: readonly (string | undefined)[], summary: string): Promise<string> {
  const [{ viewerPage }, { readAudit }, { AuditError }] = await Promise.all([
    import('../../viewer/page.ts'),
    import('../../audit/audit-file.ts'),
    import('../../audit/errors.ts'),
  ]);
  try {
    const files: PageContent['files'] = paths.flatMap((path) =>
      path === undefined ? [] : [{ name: basename(path), bytes: readAudit(path) }],
    );
    return viewerPage({ files, summary });
  } catch (error) {
    if (!(error instanceof AuditError)) throw error;
    throw new NotDoneError(exitStatus.usage, error.code, error.message);
  }
}
