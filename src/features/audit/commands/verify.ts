/** `runnel audit verify` and `runnel audit compare` check exported channels without a node. */
import { Argument } from 'commander';
import { readTextFile } from '../../../adapters/files/read-file.ts';
import { exitStatus, NotDoneError, UsageError } from '../../../cli/exit.ts';
import { createProgress } from '../../../cli/follow.ts';
import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import type { Surroundings } from '../../../cli/main.ts';
import { json } from '../../../common/text.ts';
import type { Audited, AuditReport } from '../report.ts';
import type { StreamProof } from '../stream-proof.ts';
import type { VerifyOptions } from '../verify.ts';
import { chainOptions } from './chain-option.ts';
import { chainChecker, expectOnChain } from './check-chain.ts';
import { briefReport, renderCompare, renderProof, renderReport } from './text.ts';

const verifyExample = 'runnel audit verify channel.audit';

export const auditVerifyVerb: LocalVerb = {
  words: 'audit verify',
  summary: 'Check an exported channel: every hash, signature, secret and balance',
  description:
    'Needs no node and no chain. Replays the journal: each state, signature, revocation secret and balance must ' +
    'follow from the entries before it. The command prints how the channel ended, and its story. Each sentence is ' +
    'proven by signatures, confirmed on chain, or only stated by the exporter. Only --chain or --bitcoind can confirm ' +
    'one. --verbose adds the evidence, the keys, the checks, and all facts that the file cannot prove.\n\n' +
    'The exit status is 1 if a check fails or a transaction is not in the best chain, and 2 if the file is not an ' +
    'exported channel. A breach does not change the status.',
  example: verifyExample,
  args: [new Argument('<file>', 'File written by `runnel audit export` or `runnel stream proof`')],
  options: chainOptions,
  async run(call) {
    const {
      args: [file],
      json: asJson,
      verbose,
      surroundings,
    } = call;
    if (file === undefined) throw new UsageError('expected the name of a file', verifyExample);
    const checkChain = await chainChecker(call);
    const proof = await streamProofIn(file);
    if (proof !== undefined) {
      if (checkChain !== undefined)
        throw new UsageError('the proof of a stream channel cannot be checked against the chain', verifyExample);
      surroundings.out(`${asJson ? json({ ...proof, holds: true }) : renderProof(proof)}\n`);
      return;
    }
    const [verify, { reportOf }] = await Promise.all([verifier(surroundings, asJson), import('../report.ts')]);
    let audited: Audited | undefined;
    const alone = verify(file, { onAudited: (all) => void (audited = all) });
    const chain = await checkChain?.([alone]);
    const report = audited && chain ? reportOf(audited, { chain }) : alone;
    surroundings.out(`${asJson ? json(report) : verbose ? renderReport(report) : briefReport(report)}\n`);
    const { failure } = report;
    if (failure !== undefined)
      throw new NotDoneError(exitStatus.failed, failure.code, `the file is wrong from line ${failure.line} on`);
    expectOnChain([report]);
  },
};

const compareExample = 'runnel audit compare alice.audit bob.audit';

export const auditCompareVerb: LocalVerb = {
  words: 'audit compare',
  summary: 'Compare the exports of both sides of a channel',
  description:
    'Verifies both files, and prints how the channel ended, the story that the files establish together, and what only ' +
    'one of them says. It compares every commitment transaction that both contain: its outputs and its signatures. If ' +
    'they differ, the report shows both versions of the first difference, and who signed what. --verbose adds the ' +
    'evidence for each sentence.\n\n' +
    'The exit status is 1 if the files contradict each other or the chain, or one is wrong. It is 2 if they are not the ' +
    'two ends of one channel.',
  example: compareExample,
  args: [new Argument('<file>', 'Export of one side'), new Argument('<other-file>', 'Export of the other side')],
  options: chainOptions,
  async run(call) {
    const {
      args: [one, other],
      json: asJson,
      verbose,
      surroundings,
    } = call;
    if (one === undefined || other === undefined)
      throw new UsageError('expected the names of two files', compareExample);
    const checkChain = await chainChecker(call);
    const { compareVerified, verifiedFile } = await import('../compare.ts');
    const verify = await verifier(surroundings, asJson);
    const pair = [
      verifiedFile((options) => verify(one, options)),
      verifiedFile((options) => verify(other, options)),
    ] as const;
    const report = compareVerified(pair, await checkChain?.(pair.map((file) => file.report)));
    surroundings.out(`${asJson ? json(report) : renderCompare(report, [one, other], verbose)}\n`);
    if (report.failure?.isMixUp) {
      const hint = 'compare your export of a channel with the export that its peer has made';
      throw new NotDoneError(exitStatus.usage, report.failure.code, report.failure.reason, hint);
    }
    if (!report.agrees)
      throw new NotDoneError(exitStatus.failed, report.failure?.code ?? 'audit_divergence', 'the files do not agree');
    expectOnChain(report.files);
  },
};

/** Checks the proof of a stream channel. Returns undefined if the file is none, also if it cannot be read. */
async function streamProofIn(file: string): Promise<StreamProof | undefined> {
  const [{ MAX_PROOF_BYTES, verifyStreamProof }, { AuditError }, { InputError }] = await Promise.all([
    import('../stream-proof.ts'),
    import('../errors.ts'),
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
