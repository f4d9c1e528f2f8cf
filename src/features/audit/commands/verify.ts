/** `runnel audit verify` and `runnel audit compare` check exported channels without a node. */
import { Argument } from 'commander';
import { exitStatus, NotDoneError, UsageError } from '../../../cli/exit.ts';
import { createProgress } from '../../../cli/follow.ts';
import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import type { Surroundings } from '../../../cli/main.ts';
import { json } from '../../../common/text.ts';
import type { AuditReport } from '../report.ts';
import type { StreamProof } from '../stream-proof.ts';
import type { VerifyOptions } from '../verify.ts';
import { briefReport, renderCompare, renderProof, renderReport } from './text.ts';

const verifyExample = 'runnel audit verify channel.audit';

export const auditVerifyVerb: LocalVerb = {
  words: 'audit verify',
  summary: 'Check an exported channel: every hash, signature, secret and balance',
  description:
    'Needs no node and no chain. Replays the journal: each state, signature, revocation secret and balance must ' +
    'follow from the entries before it. The command prints the verdict, what happened, and the first wrong entry. ' +
    '--verbose adds the keys, the checks, and all facts that the file cannot prove.\n\n' +
    'The exit status is 1 if anything is wrong, and 2 if the file is not an exported channel.',
  example: verifyExample,
  args: [new Argument('<file>', 'File written by `runnel audit export` or `runnel stream proof`')],
  options: [],
  async run({ args: [file], json: asJson, verbose, surroundings }) {
    if (file === undefined) throw new UsageError('expected the name of a file', verifyExample);
    const proof = await streamProofIn(file);
    if (proof !== undefined) {
      surroundings.out(`${asJson ? json({ ...proof, holds: true }) : renderProof(proof)}\n`);
      return;
    }
    const report = (await verifier(surroundings, asJson))(file, {});
    surroundings.out(`${asJson ? json(report) : verbose ? renderReport(report) : briefReport(report)}\n`);
    const { failure } = report;
    if (failure !== undefined)
      throw new NotDoneError(exitStatus.failed, failure.code, `the file is wrong from line ${failure.line} on`);
  },
};

const compareExample = 'runnel audit compare alice.audit bob.audit';

export const auditCompareVerb: LocalVerb = {
  words: 'audit compare',
  summary: 'Compare the exports of both sides of a channel',
  description:
    'Verifies both files, then compares every commitment transaction that both contain: its outputs and its ' +
    'signatures. If they differ, the report shows both versions of the first difference, and who signed what.\n\n' +
    'The exit status is 1 if the files differ or one is wrong, and 2 if they are not the two ends of one channel.',
  example: compareExample,
  args: [new Argument('<file>', 'Export of one side'), new Argument('<other-file>', 'Export of the other side')],
  options: [],
  async run({ args: [one, other], json: asJson, surroundings }) {
    if (one === undefined || other === undefined)
      throw new UsageError('expected the names of two files', compareExample);
    const { compareAudits } = await import('../compare.ts');
    const verify = await verifier(surroundings, asJson);
    const report = compareAudits([(options) => verify(one, options), (options) => verify(other, options)]);
    surroundings.out(`${asJson ? json(report) : renderCompare(report, [one, other])}\n`);
    if (report.failure?.isMixUp) {
      const hint = 'compare your export of a channel with the export that its peer has made';
      throw new NotDoneError(exitStatus.usage, report.failure.code, report.failure.reason, hint);
    }
    if (!report.agrees)
      throw new NotDoneError(exitStatus.failed, report.failure?.code ?? 'audit_divergence', 'the files do not agree');
  },
};

/** Checks the proof of a stream channel. Returns undefined if the file is none, also if it cannot be read. */
async function streamProofIn(file: string): Promise<StreamProof | undefined> {
  const [{ MAX_PROOF_BYTES, verifyStreamProof }, { AuditError }, { readTextFile }, { InputError }] = await Promise.all([
    import('../stream-proof.ts'),
    import('../errors.ts'),
    import('../../../adapters/files/read-file.ts'),
    import('../../../common/input/errors.ts'),
  ]);
  try {
    return verifyStreamProof(readTextFile(file, MAX_PROOF_BYTES));
  } catch (error) {
    // A channel's journal is longer, and its own reader says what is wrong with a file.
    if (error instanceof InputError) return undefined;
    if (error instanceof AuditError) throw new NotDoneError(exitStatus.failed, error.code, error.message);
    throw error;
  }
}

type Verify = (file: string, options: VerifyOptions) => AuditReport;

/** Verifies with progress on a terminal. Throws `NotDoneError` if the file is not an exported channel. */
export async function verifier({ terminal }: Surroundings, asJson: boolean): Promise<Verify> {
  const [{ verifyAudit }, { AuditError }] = await Promise.all([
    import('../../../adapters/files/audit-file.ts'),
    import('../errors.ts'),
  ]);
  const progress = createProgress(asJson ? undefined : terminal);
  return (file, options) => {
    try {
      return verifyAudit(file, {
        ...options,
        onProgress: ({ bytesRead, bytes, entries }) =>
          progress.show(`${file}: ${Math.floor((100 * bytesRead) / Math.max(bytes, 1))}%, ${entries} entries …`),
      });
    } catch (error) {
      if (!(error instanceof AuditError)) throw error;
      throw new NotDoneError(exitStatus.usage, error.code, error.message);
    } finally {
      progress.clear();
    }
  };
}
