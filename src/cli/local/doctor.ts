/** `runnel doctor` shows the checks of a daemon, or what keeps it from answering, or the checks of its data. */
import { Option } from 'commander';
import type { Check } from '../../api/contract/doctor.ts';
import { ConnectionError } from '../../api/errors.ts';
import { harmless, json } from '../../common/text.ts';
import { checksOf, failed } from '../../daemon/doctor/finding.ts';
import { exitStatus, forDataDir, noApiError, NotDoneError, UsageError } from '../exit.ts';
import type { DataCheck } from './doctor-data.ts';
import type { LocalVerb } from './local-verbs.ts';

type Call = Parameters<LocalVerb['run']>[0];
type AnyCheck = Check | DataCheck;

interface Examination {
  readonly checks: readonly AnyCheck[];
  /** True if the checks needed the node, and the node did not answer. */
  readonly isUnanswered?: boolean;
}

/** A monitor must get an answer also if the daemon hangs. */
const PATIENCE_MS = 20_000;

export const doctorVerb: LocalVerb = {
  words: 'doctor',
  summary: 'Check the node, and say what to do about each problem',
  description:
    'It checks chain, clock, reachability, fee reserve, backup, towers, disk and liquidity. If the node does not run, ' +
    'it looks for what keeps it from starting. It asks no public service, and changes nothing unless you pass ' +
    '--accept-damage or --recover-archive.\n\n' +
    'The exit status is 0 if no check has failed, 1 if one has, and 3 if no node answers. --data, --accept-damage and ' +
    '--recover-archive read the data folder, and need no answer from the node.',
  example: 'runnel doctor',
  args: [],
  options: [
    new Option('--strict', 'Exit with status 1 after a warning too'),
    new Option('--data', 'Check the whole database and the archive instead; the node may be running'),
    new Option('--accept-damage', 'Like --data, and stop reporting the damaged rows that it finds; they are kept'),
    new Option('--recover-archive', 'Rebuild damaged archive files and keep the originals; stop the node first'),
  ],
  async run(call) {
    const readsData = checksData(call.options) || call.options.recoverArchive === true;
    const { checks, isUnanswered } = await (readsData ? examineData(call) : examine(call));
    const status = (['failed', 'warning'] as const).find((bad) => checks.some((check) => check.status === bad)) ?? 'ok';
    const text = call.json
      ? json({ status, checks })
      : checks.map((check) => lineOf(check, call.namedDataDir)).join('\n');
    call.surroundings.out(`${text}\n`);
    if (isUnanswered) throw new NotDoneError(exitStatus.unreachable, 'unreachable', 'no node answers');
    const bad = checks.filter(
      (check) => check.status === 'failed' || (check.status === 'warning' && call.options.strict === true),
    );
    const titles = [...new Set(bad.map(titleOf))].join(', ');
    if (bad.length > 0) throw new NotDoneError(exitStatus.failed, 'checks_failed', `checks not passed: ${titles}`);
  },
};

const checksData = ({ data, acceptDamage }: Call['options']): boolean => data === true || acceptDamage === true;

async function examineData({ dataDir, isElsewhere, options, surroundings }: Call): Promise<Examination> {
  if (isElsewhere) {
    const message =
      "this check reads the data folder, so run it on the node's own machine, without --host or RUNNEL_HOST";
    throw new UsageError(message, 'runnel --datadir ~/.runnel doctor --data');
  }
  const { checkData, recoverArchive } = await import('./doctor-data.ts');
  const recovered = options.recoverArchive === true ? await recoverArchive(dataDir, surroundings) : [];
  const checked = checksData(options) ? await checkData(dataDir, surroundings, options.acceptDamage === true) : [];
  return { checks: [...recovered, ...checked] };
}

async function examine(call: Call): Promise<Examination> {
  const { createClient } = await import('../../sdk/client/client.ts');
  const patience = AbortSignal.timeout(PATIENCE_MS);
  try {
    return await createClient(await call.findNode()).doctor({}, patience);
  } catch (error) {
    const isAway = (error instanceof ConnectionError || error instanceof NotDoneError) && error.code === 'unreachable';
    if (!isAway && !patience.aborted) throw error;
    const cause = patience.aborted
      ? `the node has not answered within ${PATIENCE_MS / 1_000} s`
      : (error as Error).message;
    return { checks: await examineSilent(call, cause, patience.aborted), isUnanswered: true };
  }
}

async function examineSilent(
  { dataDir, isElsewhere, surroundings }: Call,
  cause: string,
  hangs: boolean,
): Promise<Check[]> {
  const silent = (message: string, advice: string): Check[] =>
    checksOf({ node: failed(message, advice) }, 'the node does not answer');
  if (isElsewhere) return silent(cause, "run `runnel doctor` on the node's own machine");
  if (hangs) return silent(cause, 'look into its log, and restart it');
  const { lockHolder } = await import('../../adapters/files/lock.ts');
  if (lockHolder(dataDir) !== undefined) {
    const { message, hint = '' } = await noApiError(dataDir);
    return silent(message, hint);
  }
  const { examineStopped } = await import('../../daemon/doctor/examine-stopped.ts');
  return examineStopped(dataDir, surroundings.environment);
}

const titleOf = ({ name }: AnyCheck): string => (name === 'feeReserve' ? 'fee reserve' : name);

function lineOf(check: AnyCheck, namedDataDir: string | undefined): string {
  const { status, message, advice } = check;
  const todo = advice === undefined ? '' : ` → ${forDataDir(advice, namedDataDir)}`;
  return harmless(
    `${(status === 'failed' ? 'FAILED' : status).padEnd(9)}${titleOf(check).padEnd(14)}${message}${todo}`,
  );
}
