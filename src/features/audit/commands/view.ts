/** `runnel audit view` and `runnel audit report` show audit files as a page that needs neither node nor network. */
import { mkdtempSync, statSync, type Stats } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Argument, Option } from 'commander';
import { userPath } from '../../../adapters/files/paths.ts';
import { openInBrowser } from '../../../adapters/process/browser.ts';
import { buildOnFirstUse } from '../../../adapters/process/first-use.ts';
import { packageFile } from '../../../adapters/process/version.ts';
import { exitStatus, NotDoneError, UsageError } from '../../../cli/exit.ts';
import { writeNamedFile } from '../../../cli/files.ts';
import type { LocalRun, LocalVerb } from '../../../cli/local/local-verbs.ts';
import { harmless, json } from '../../../common/text.ts';
import type { PageContent } from '../../../web/viewer/page.ts';
import type { VerifiedFile } from '../compare.ts';
import { chainOptions } from './chain-option.ts';
import { chainChecker, expectOnChain } from './check-chain.ts';
import { verifier } from './verify.ts';

const EXAMPLE = 'docs/operating/breach.audit.gz';

const otherFiles = () =>
  new Argument(
    '[other-file...]',
    'Export of the other side, to compare both; or of other channels, to follow payments',
  );

export const auditViewVerb: LocalVerb = {
  words: 'audit view',
  summary: 'Open an exported channel in the browser, and step through its history',
  description:
    'The page checks the files itself, and shows the verdict, why the channel closed, and each step with its chart, ' +
    'balances and commitments. It follows a payment through all files. Without a file it waits for some to be ' +
    'dropped into it. Save that empty page with --out for somebody who has no Runnel: it is one file, and ' +
    'loads nothing.',
  example: 'runnel audit view channel.audit',
  args: [new Argument('[file]', 'File written by `runnel audit export`'), otherFiles()],
  options: [
    new Option('--example', 'Show an example: a breach and its penalty').conflicts(['chain', 'bitcoind']),
    new Option('--out <path>', 'Write the page to this file, and open no browser'),
    ...chainOptions,
  ],
  async run(call) {
    const { args, options, json: asJson, surroundings } = call;
    if (options.example === true && args[0] !== undefined)
      throw new UsageError('expected either a file or --example, got both', 'runnel audit view --example');
    const checkChain = await chainChecker(call);
    const files = await filesAt(options.example === true ? [packageFile(EXAMPLE)] : args);
    // The page verifies the files itself. Only the chain's answers need them verified here.
    const chain = checkChain && (await checkChain((await verified(files, call)).map(({ report }) => report)));
    const page = await pageOf({ files, summary: '', chain });
    const named = options.out as string | undefined;
    const path = named ?? join(mkdtempSync(join(tmpdir(), 'runnel-audit-')), 'audit.html');
    writePage(path, page, files);
    surroundings.out(`${asJson ? json({ path }) : path}\n`);
    if (named === undefined) await openInBrowser(path, surroundings.environment);
  },
};

export const auditReportVerb: LocalVerb = {
  words: 'audit report',
  summary: 'Write an exported channel as one page, to mail or to print',
  description:
    'The page is the viewer of `runnel audit view`, with the files inside. Where scripts do not run, it shows the report ' +
    'of `runnel audit verify` as text. The page reveals everything in the files.\n\n' +
    'The page is also written if a file is wrong, and the exit status is then 1.',
  example: 'runnel audit report channel.audit --html',
  args: [new Argument('<file>', 'File written by `runnel audit export`'), otherFiles()],
  options: [
    new Option('--html', 'Write HTML, which is the default'),
    new Option('--out <path>', 'Write to this file (default: the name of the first file, and .html)'),
    ...chainOptions,
  ],
  async run(call) {
    const { args, options, json: asJson, surroundings } = call;
    const checkChain = await chainChecker(call);
    const [{ judgeVerified }, { headlineOfAll, isFaultless, rulingsOf, verdictLine }, { renderJudgement }] =
      await Promise.all([import('../judge-files.ts'), import('../report-words.ts'), import('./text.ts')]);
    const files = await filesAt(args);
    const checked = await verified(files, call);
    const chain = await checkChain?.(checked.map(({ report }) => report));
    const judgement = judgeVerified(checked, chain);
    const isCorrect = isFaultless(judgement);
    const path = (options.out as string | undefined) ?? `${args[0]}.html`;
    const names = files.map(({ name }) => name);
    writePage(path, await pageOf({ files, summary: renderJudgement(judgement, names), chain }), files);
    const verdicts = rulingsOf(judgement).map(({ verdict }) => harmless(verdictLine(verdict)));
    const words = [...verdicts, headlineOfAll(judgement), `The report is in ${path}`].join('\n');
    surroundings.out(`${asJson ? json({ path, isCorrect }) : words}\n`);
    if (isCorrect) return;
    expectOnChain(judgement.reports);
    const { failure } =
      [...judgement.comparisons.map(({ report }) => report), ...judgement.reports].find((each) => each.failure) ?? {};
    throw new NotDoneError(exitStatus.failed, failure?.code ?? 'audit_divergence', 'the report names a fault');
  },
};

type NamedFile = PageContent['files'][number] & { readonly path: string };

/** Throws `NotDoneError` if a file cannot be read, or if the files are too much for a page. */
async function filesAt(args: readonly (string | undefined)[]): Promise<NamedFile[]> {
  const [{ readAll }, { readAudit }, { AuditError }] = await Promise.all([
    import('../../../web/viewer/limits.ts'),
    import('../../../adapters/files/audit-file.ts'),
    import('../errors.ts'),
  ]);
  const paths = args.filter((path) => path !== undefined);
  try {
    return (await readAll(paths, readAudit)).map(({ source: path, bytes }) => ({ path, name: basename(path), bytes }));
  } catch (error) {
    if (!(error instanceof AuditError)) throw error;
    throw new NotDoneError(exitStatus.usage, error.code, error.message);
  }
}

async function verified(
  files: readonly NamedFile[],
  { surroundings, json: asJson }: LocalRun,
): Promise<VerifiedFile[]> {
  const [verify, { verifiedFile }] = await Promise.all([verifier(surroundings, asJson), import('../compare.ts')]);
  return files.map(({ path }) => verifiedFile((options) => verify(path, options)));
}

function writePage(path: string, page: string, files: readonly NamedFile[]): void {
  const target = statSync(userPath(path), { throwIfNoEntry: false });
  const isTarget = ({ dev, ino }: Stats): boolean => dev === target?.dev && ino === target.ino;
  if (files.some((file) => isTarget(statSync(file.path))))
    throw new UsageError(
      `--out ${path} would overwrite that audit file`,
      'runnel audit report channel.audit --out channel.html',
    );
  writeNamedFile(path, page);
}

async function pageOf(content: PageContent): Promise<string> {
  const { viewerPage } = await import('../../../web/viewer/page.ts');
  await buildOnFirstUse('viewer');
  return viewerPage(content);
}
