import { RunnelError } from '../../../../protocols/errors.ts';
import { answerTo } from '../../../api/error-answer.ts';
import { kindOfStatus } from '../../../api/errors.ts';
import type { MethodSpec, VerbSpec } from '../../../api/method.ts';
import { contract, type MethodName } from '../../../features/all/contract.ts';
import { configKeys } from '../../config/keys.ts';
import type { Failure } from '../messages.ts';

/** Returns an error as the API would answer it, but without flags. `onUnexpected` gets an error that is a bug. */
export function failureOf(error: unknown, onUnexpected: (error: unknown) => void, method?: MethodName): Failure {
  const { status, body } = answerTo(error, onUnexpected);
  const message = withOptionNames(body.message, method);
  return { kind: kindOfStatus(status), ...body, message, hint: body.hint && withOptionNames(body.hint, method) };
}

/** Says why the node did not start or has ended. */
export function endingOf(error: unknown): Failure {
  if (!(error instanceof RunnelError)) {
    const { syscall, message, stack } = Object(error) as Partial<NodeJS.ErrnoException>;
    if (syscall !== undefined) return { kind: 'unavailable', code: 'storage_io', message: `${message}`, details: {} };
    const text = `the node crashed because of a bug: ${stack ?? String(error)}`;
    return { kind: 'internal', code: 'internal_error', message: text, details: {} };
  }
  return { ...failureOf(error, () => {}), ...forApps(error) };
}

function forApps({ code, message, details }: RunnelError): Partial<Failure> {
  const path = String(details.path);
  switch (code) {
    case 'config_invalid':
      return { kind: 'invalid' };
    case 'storage_locked':
      if (details.pid !== process.pid) return {};
      return {
        message: `this process has opened the data folder ${path} already (share that node, or close it first)`,
      };
    case 'seed_encrypted':
      if (!message.includes('RUNNEL_PASSPHRASE')) return {};
      return { message: `${path} is encrypted: give its passphrase in the option passphrase or passphraseFile` };
    case 'listen_failed':
      if (!message.includes('is in use')) return {};
      return {
        message: message.replace('by another program', 'by another program, or by another node in this one'),
        hint:
          "each node needs ports of its own, such as listen: ['/ip4/0.0.0.0/tcp/9746'] and " +
          "lightning: { listen: ['0.0.0.0:9745'] }",
      };
    case 'port_in_use':
      return { hint: 'choose another port in the options, or 0 for any free one' };
    default:
      return {};
  }
}

const START_OPTIONS: Readonly<Record<string, string>> = {
  '--datadir': 'dataDir',
  '--restore-seed': 'restoreSeedFile',
  '--restore-backup': 'restoreBackupFile',
  '--rescan-from': 'rescanFrom',
  '--rescan-gap': 'rescanGap',
};

/** Matches a whole command of `runnel`, or else a flag with its placeholder or an example of its value. */
const FLAG =
  /`runnel [^`]*`|(?:runneld )?(?<![\w-])(--[a-z][a-z-]*)(?: (?:<[^>]*>@?)+| (onion|bitcoind|[0-9~][^\s,;)`]*))?/g;

/** Replaces the flags in the text of an error by what an app has: the fields of a method's input, and options. */
export function withOptionNames(text: string, method?: MethodName): string {
  return text.replace(FLAG, (whole, flag: string | undefined, value: string | undefined) => {
    if (flag === undefined) return whole;
    const field = method && fieldOf(contract[method], flag);
    if (field !== undefined) return value === undefined ? field : `${field} ${value}`;
    const key = configKeys.find((each) => each.flag === flag);
    const option = START_OPTIONS[flag] ?? key?.path.join('.');
    if (option === undefined) return whole;
    if (value === undefined) return `the option ${option}`;
    return `the option ${option}: ${key?.type === 'list' ? `['${value}']` : `'${value}'`}`;
  });
}

/** A field's flag is its name without the unit, unless the contract gives it another. */
function fieldOf({ input, cli }: MethodSpec & Partial<Pick<VerbSpec, 'cli'>>, flag: string): string | undefined {
  const usual = (name: string): string =>
    `--${name.replace(/(Msat|Sat)$/, '').replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  return Object.keys(input.shape).find((name) => [cli?.flags?.[name]?.split(' ')[0], usual(name)].includes(flag));
}
