import { readFileSync } from 'node:fs';

/** Returns the version of the package that this file belongs to, whether it is compiled or not. */
export function packageVersion(): string {
  // On Windows the topmost folder is a drive, such as `/C:/`.
  const isTop = (folder: URL): boolean => new URL('../', folder).href === folder.href;
  for (let folder = new URL('./', import.meta.url); !isTop(folder); folder = new URL('../', folder)) {
    try {
      const text = readFileSync(new URL('package.json', folder), 'utf8');
      const { name, version } = JSON.parse(text) as { name?: string; version?: string };
      if (name === 'runnel-node' && version !== undefined) return version;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
  return 'unknown';
}
