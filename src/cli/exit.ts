/** The CLI's exit statuses and error messages. */
import { RunnelError } from '../../protocols/errors.ts';
import { ApiAccessError } from '../adapters/files/access.ts';
import { shellWord } from '../adapters/process/shell.ts';
import { ApiError, ConnectionError, hintOf as hintOfNode, kindOf, type ErrorKind } from '../api/errors.ts';
import { abridged } from '../common/input/error-size.ts';
import { harmless, json } from '../common/text.ts';
import { clusterRestartOf, towerFlagOf } from '../daemon/data-files.ts';

export const exitStatus = {
  done: 0,
  failed: 1,
  usage: 2,
  unreachable: 3,
  unauthorized: 4,
  inFlight: 5,
  internal: 6,
} as const;
export type ExitStatus = (typeof exitStatus)[keyof typeof exitStatus];

/** Thrown for wrong arguments or options. The message says what is wrong, and `usage` shows a correct call. */
export class UsageError extends Error {
  readonly usage: string;

  constructor(message: string, usage: string) {
    super(message);
    this.usage = usage;
  }
}

/** `runnel help --all` ends with this text. */
export const exitStatusHelp = `
Exit status:
  0  done
  1  not done: the payment failed, the channel does not exist, the balance is too small, …
  2  wrong arguments
  3  no node answers
  4  no access: the token is missing, wrong, not readable or not allowed to do this; or the certificate is not trusted
  5  not known yet: the payment or probe is in flight, no receipt came, or the response to a spending call was lost
  6  internal error of the node, or the response did not come from a Runnel node`;

const statusOfKind: Readonly<Record<ErrorKind, ExitStatus>> = {
  invalid: exitStatus.usage,
  unauthorized: exitStatus.unauthorized,
  forbidden: exitStatus.unauthorized,
  notFound: exitStatus.failed,
  conflict: exitStatus.failed,
  tooLarge: exitStatus.usage,
  upgradeRequired: exitStatus.usage,
  refused: exitStatus.failed,
  internal: exitStatus.internal,
  unavailable: exitStatus.failed,
};

/** With these errors of a node the money may have left. */
const UNDECIDED: ReadonlySet<string> = new Set(['payment_in_flight', 'payment_in_doubt', 'stream_unanswered']);

/** Thrown if every call went well and the verb still failed: a payment failed, or a channel closed. */
export class NotDoneError extends Error {
  readonly status: ExitStatus;
  readonly code: string;
  readonly hint: string | undefined;

  constructor(status: ExitStatus, code: string, message: string, hint?: string) {
    super(message);
    this.status = status;
    this.code = code;
    this.hint = hint;
  }
}

interface Failure {
  readonly status: ExitStatus;
  readonly code: string;
  readonly message: string;
  readonly details?: unknown;
  readonly hint?: string | undefined;
}

function failureOf(error: unknown, dataDir: string): Failure {
  if (error instanceof NotDoneError) return error;
  if (error instanceof UsageError) {
    return { status: exitStatus.usage, code: 'usage', message: error.message, hint: `for example: ${error.usage}` };
  }
  if (error instanceof ApiAccessError) return { ...pick(error), status: exitStatus.unauthorized };
  if (error instanceof ConnectionError) {
    const status =
      { bad_answer: exitStatus.internal, untrusted: exitStatus.unauthorized }[error.code] ?? exitStatus.unreachable;
    return { ...pick(error), status, hint: error.hint ?? unreachableHint(dataDir) };
  }
  if (error instanceof ApiError) {
    const status = UNDECIDED.has(error.code) ? exitStatus.inFlight : statusOfKind[error.kind];
    return { ...pick(error), status, hint: error.hint ?? hintOf(error) };
  }
  // A verb that needs no node meets the errors of the node's own parts.
  if (error instanceof RunnelError) {
    return { ...pick(error), status: statusOfKind[kindOf(error)], hint: hintOfNode(error) };
  }
  throw error;
}

const pick = ({ code, message, details }: RunnelError) => ({ code, message, details });

/** Makes the error for a data folder that has no address of an API. */
export async function noApiError(dataDir: string): Promise<NotDoneError> {
  const { lockHolder } = await import('../adapters/files/lock.ts');
  const holder = lockHolder(dataDir);
  if (holder === undefined) {
    const message = `no node runs in the data folder ${dataDir}`;
    return new NotDoneError(exitStatus.unreachable, 'unreachable', message, unreachableHint(dataDir));
  }
  const who = holder.pid === undefined ? 'the node' : `the node (process ${holder.pid})`;
  const message = `${who} in the data folder ${dataDir} does not answer: it is still starting, or already stopping`;
  const stop = holder.pid === undefined ? '' : `; \`kill ${holder.pid}\` stops it`;
  const app = 'A node inside an app answers only if the app gives `openNode` the option apiPort';
  return new NotDoneError(exitStatus.unreachable, 'unreachable', message, `try again in a few seconds${stop}. ${app}`);
}

function unreachableHint(dataDir: string): string {
  const inCluster = clusterRestartOf(dataDir);
  if (inCluster !== undefined) return inCluster;
  const flag = towerFlagOf(dataDir);
  const start = `\`runneld --datadir ${shellWord(dataDir)}${flag === undefined ? '' : ` ${flag}`}\``;
  return `start ${flag === '--tower-only' ? 'the tower' : 'a node'} with ${start}, or name another data folder with --datadir or RUNNEL_DIR`;
}

function hintOf(error: ApiError): string | undefined {
  if (error.kind === 'unauthorized') {
    return 'the token in the data folder does not belong to the node that responds: check --datadir and the ports of your nodes';
  }
  return undefined;
}

/** Makes the commands of a hint find the same node, where the user has named its data folder. */
export const forDataDir = (hint: string, named: string | undefined): string =>
  named === undefined ? hint : hint.replaceAll(/`runnel (?!signer )/g, () => `\`runnel --datadir ${shellWord(named)} `);

/** Prints on stderr what went wrong and what to do next, and returns the exit status. Rethrows unknown errors. */
export function reportFailure(
  error: unknown,
  settings: {
    readonly json: boolean;
    readonly dataDir: string;
    /** The data folder as the user named it on the command line. */
    readonly namedDataDir: string | undefined;
    readonly surroundings: { err(text: string): void };
  },
): ExitStatus {
  const { status, code, message: whole, details, hint: general } = failureOf(error, settings.dataDir);
  const message = whole
    .split('\n')
    .map((line) => abridged(line))
    .join('\n');
  const hint = general && forDataDir(general, settings.namedDataDir);
  const lines = [...message.split('\n'), ...(hint === undefined ? [] : [hint])].map(harmless);
  settings.surroundings.err(
    `${settings.json ? json({ code, message, details, hint }) : `runnel: ${lines.join('\n        ')}`}\n`,
  );
  return status;
}
