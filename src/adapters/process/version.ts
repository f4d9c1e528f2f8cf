import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const packageVersion = (): string => ownPackage()?.version ?? 'unknown';

/** Returns the path of a file that the package ships. */
export const packageFile = (path: string): string =>
  fileURLToPath(new URL(path, ownPackage()?.folder ?? import.meta.url));

/** Finds the package that this file belongs to, whether it is compiled or not. */
function ownPackage(): { readonly folder: URL; readonly version: string } | undefined {
  // On Windows the topmost folder is a drive, such as `/C:/`.
  const isTop = (folder: URL): boolean => new URL('../', folder).href === folder.href;
  for (let folder = new URL('./', import.meta.url); !isTop(folder); folder = new URL('../', folder)) {
    try {
      const text = readFileSync(new URL('package.json', folder), 'utf8');
      const { name, version } = JSON.parse(text) as { name?: string; version?: string };
      if (name === 'runnel-node' && version !== undefined) return { folder, version };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
  return undefined;
}
