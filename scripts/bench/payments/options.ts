/** Reads the rows and options of a comparison. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { implementations, implementationTitles } from '../../../src/devnet/cluster/choices.ts';
import { refuseArgument } from '../shared/arguments.ts';
import type { Field } from './compare.ts';
import type { Contender } from './nodes/member.ts';
import { findOther } from './nodes/others.ts';
import { runnelIn } from './nodes/runnel.ts';
import { DEFAULT_ROWS, rows, type Row } from './rows.ts';
import { canSlowSyncs } from './slow-sync.ts';
import { STORED_ROWS } from './stored/stored.ts';
import { FULL, QUICK, type Pace } from './turns.ts';

/** This file runs from `dist`. */
export const OWN_CHECKOUT = fileURLToPath(new URL('../../../../', import.meta.url));
const BESIDE = [...implementations, 'ldk', 'none'];

export interface Options {
  readonly chosen: readonly Row[];
  /** The names of the chosen rows about what is stored. */
  readonly stored: readonly string[];
  readonly field: Field;
  readonly pace: Pace;
  readonly plotPath: string | undefined;
}

export async function readOptions(args: string[]): Promise<Options> {
  const { values, positionals } = parse(args);
  const chosen = chooseRows(positionals.length === 0 ? DEFAULT_ROWS : positionals);
  if (values.plot !== undefined) {
    if (!chosen.includes(rows.small) || !chosen.includes(rows.alone))
      refuseArgument('the rows small and alone for --plot', positionals.join(' '));
    if (!existsSync(dirname(resolve(values.plot)))) refuseArgument('a file in a folder that exists', values.plot);
  }
  const beside = values.beside?.split(',');
  for (const name of beside ?? []) if (!BESIDE.includes(name)) refuseArgument(`some of ${BESIDE.join(', ')}`, name);
  const built = async (...args: Parameters<typeof runnelIn>): Promise<Contender> =>
    (await runnelIn(...args)) ?? refuseArgument('a checkout of Runnel that has been built', args[0]);
  const baseline = values.baseline === undefined ? [] : [await built(values.baseline, 'baseline')];
  const signed = values.signer
    ? [
        await built(OWN_CHECKOUT, 'one signer', ({ name }) => name.endsWith('-1')),
        await built(OWN_CHECKOUT, 'all signers', () => true),
      ]
    : [];
  const field = {
    own: await built(OWN_CHECKOUT, 'Runnel'),
    others: [...baseline, ...signed, ...chooseOthers(beside)],
    hasLdk: beside?.includes('ldk') ?? false,
  };
  const stored = STORED_ROWS.filter((name) => positionals.includes(name));
  return { chosen, stored, field, pace: values.quick ? QUICK : FULL, plotPath: values.plot };
}

function parse(args: string[]) {
  const text = { type: 'string' } as const;
  try {
    const flag = { type: 'boolean' } as const;
    const options = { baseline: text, beside: text, plot: text, quick: flag, signer: flag };
    return parseArgs({ args, options, allowPositionals: true });
  } catch {
    return refuseArgument(
      'rows, --baseline <checkout>, --beside <list>, --plot <file>, --signer or --quick',
      args.join(' '),
    );
  }
}

function chooseRows(names: readonly string[]): Row[] {
  const all: Row[] = Object.values(rows);
  const known = new Set([...all.map(({ name }) => name), ...STORED_ROWS]);
  for (const name of names)
    if (!known.has(name)) refuseArgument(`history, soak, or some of the rows ${[...known].join(', ')}`, name);
  // A burst says little without the rate of 100 at once.
  const chosen = all.filter((row) => names.includes(row.name) || (row === rows.small && names.includes('burst')));
  if (!chosen.includes(rows.slow) || canSlowSyncs()) return chosen;
  console.log('The row slow is left out, since it needs Linux and a C compiler named cc.');
  return chosen.filter((row) => row !== rows.slow);
}

/** Without names, all that are installed take part. */
function chooseOthers(names: readonly string[] | undefined): Contender[] {
  return implementations
    .filter((implementation) => names?.includes(implementation) ?? true)
    .flatMap((implementation) => {
      const found = findOther(implementation);
      if (found !== undefined) return [found];
      if (names !== undefined) refuseArgument('an implementation that is installed, as is bitcoind', implementation);
      console.log(`${implementationTitles[implementation]} is left out, since it or bitcoind is not installed.`);
      return [];
    });
}
