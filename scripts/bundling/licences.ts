import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packagesOf } from './bundled-packages.ts';

/** The authors of code that a package passes on without naming them. */
const CREDITS: Readonly<Record<string, string>> = {
  lightning: `The definitions of lnd's API in this package are under the same licence:
Copyright (C) 2015-2022 Lightning Labs and The Lightning Network Developers`,
};

/** Collects the licences of the bundled packages, most of which ask to be passed on with their code. */
export function licences(inputs: readonly string[]): string {
  const texts = packagesOf(inputs).map(({ folder, name, version, license }) => {
    const read = (file: string): string => readFileSync(join(folder, file), 'utf8').trim();
    const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
    return [`== ${name} ${version} ${license ?? ''}`, ...files.map(read), CREDITS[name] ?? []].flat().join('\n\n');
  });
  return `${texts.toSorted().join('\n\n')}\n`;
}
