import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Collects the licences of the bundled packages, most of which ask to be passed on with their code. */
export function licences(inputs: readonly string[]): string {
  const folders = inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
  const texts = [...new Set(folders)].map((folder) => {
    const read = (file: string): string => readFileSync(join(folder, file), 'utf8').trim();
    const { name, version, license } = JSON.parse(read('package.json')) as Partial<Record<string, string>>;
    const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
    return [`== ${name} ${version} ${license ?? ''}`, ...files.map(read)].join('\n\n');
  });
  return `${texts.toSorted().join('\n\n')}\n`;
}
