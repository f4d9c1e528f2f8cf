import type { MethodSpec, VerbSpec } from '../../../api/method.ts';
import { contract, type MethodName } from '../../../features/all/contract.ts';
import { configKeys } from '../../config/keys.ts';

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
