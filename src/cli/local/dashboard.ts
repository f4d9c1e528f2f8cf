/** `runnel dashboard` shows the link that opens the node's dashboard, and opens it in a browser. */
import { spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Option } from 'commander';
import { exitStatus, NotDoneError } from '../exit.ts';
import { writeNamedFile } from '../files.ts';
import { json } from '../text.ts';
import type { LocalVerb } from './local-verbs.ts';

/** The name of a page in the data folder that leads to the link. Only its owner can read it. */
const PAGE_FILE = 'dashboard.html';

/** A browser knows nothing of the fingerprint with which the command line has just checked the node. */
const WARNING =
  'The browser will warn of the certificate, since the node made it itself. Go on if you trust the network between, or ' +
  'compare the certificate with the file tls.cert of the node.';

export const dashboardVerb: LocalVerb = {
  words: 'dashboard',
  summary: "Print the link to the node's dashboard",
  description:
    'The link contains the token of the API: keep it secret, since anyone who has it controls the node. The page ' +
    'removes the token from the address bar, and forgets it when the tab closes.',
  example: 'runnel dashboard --open',
  args: [],
  options: [new Option('--open', 'Also open the dashboard in the browser')],
  async run({ options, json: asJson, dataDir, findNode, surroundings }) {
    const { ApiError, createClient } = await import('../../api/client.ts');
    const api = await findNode();
    await createClient(api)
      .getinfo({})
      .catch((error: unknown) => {
        // A tower without a node has a dashboard too, and its refusal shows that it runs and takes the token.
        if (!(error instanceof ApiError) || error.code !== 'tower_only') throw error;
      });
    const url = `${api.url}/#token=${api.token}`;
    surroundings.out(`${asJson ? json({ url }) : url}\n`);
    if (api.fingerprint !== undefined && !asJson) surroundings.err(`${WARNING}\n`);
    if (options.open === true) await openPage(dataDir, url, surroundings.environment);
  },
};

/**
 * Opens a link that contains a token. Other users of the machine can see the browser's command line, so the browser
 * gets a page in the data folder that leads to the link. Throws `NotDoneError` if no browser can be started.
 */
export async function openPage(
  dataDir: string,
  url: string,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<void> {
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  const path = join(dataDir, PAGE_FILE);
  const leads = `<meta http-equiv="refresh" content="0;url=${url}">`;
  writeNamedFile(path, `<!doctype html>\n<meta charset="utf-8">\n<title>Runnel</title>\n${leads}\n`);
  await openInBrowser(path, environment);
}

/** Opens a file of this machine. Throws `NotDoneError` if no browser can be started. */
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
      const hint = 'open what is named above in a browser on this machine';
      reject(new NotDoneError(exitStatus.failed, 'no_browser', `no browser could be opened: ${message}`, hint));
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
