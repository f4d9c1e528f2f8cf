import { spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ApiError } from '../../api/api-error.ts';
import { writeFileDurably } from '../files/files.ts';

/** The name of a page in the data folder that leads to the link. Only its owner can read it. */
const PAGE_FILE = 'dashboard.html';

/**
 * Opens a link that contains a token. Other users of the machine can see the browser's command line, so the browser
 * gets a page in the data folder that leads to the link. Throws `ApiError` if no browser can be started.
 */
export async function openPage(
  dataDir: string,
  url: string,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<void> {
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  const path = join(dataDir, PAGE_FILE);
  const leads = `<meta http-equiv="refresh" content="0;url=${url}">`;
  writeFileDurably(path, `<!doctype html>\n<meta charset="utf-8">\n<title>Runnel</title>\n${leads}\n`);
  await openInBrowser(path, environment);
}

/** Opens a file of this machine. Throws `ApiError` if no browser can be started. */
export async function openInBrowser(
  path: string,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<void> {
  const [command, ...args] = openers[process.platform] ?? ['xdg-open'];
  const page = pathToFileURL(path).href;
  await new Promise<void>((resolve, reject) => {
    const child = spawn(environment.BROWSER ?? command, environment.BROWSER === undefined ? [...args, page] : [page], {
      detached: true,
      stdio: 'ignore',
    });
    child.once('error', ({ message }) => {
      const hint = 'open the link or file above in a browser on this machine';
      reject(new ApiError('refused', 'no_browser', `no browser could be opened: ${message}`, { hint }));
    });
    child.once('spawn', () => {
      child.unref();
      resolve();
    });
  });
}

const openers: Readonly<Partial<Record<NodeJS.Platform, readonly [string, ...string[]]>>> = {
  darwin: ['open'],
  win32: ['cmd', '/c', 'start', ''],
};
