import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packagesOf } from './bundled-packages.ts';

/** Collects the licences of the bundled packages, most of which ask to be passed on with their code. */
export function licences(inputs: readonly string[]): string {
  const texts = packagesOf(inputs).map(({ folder, name, version, license }) => {
    const read = (file: string): string => readFileSync(join(folder, file), 'utf8').trim();
    const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
    return [`== ${name} ${version} ${license ?? ''}`, ...files.map(read)].join('\n\n');
  });
  return `${texts.toSorted().join('\n\n')}\n`;
}
