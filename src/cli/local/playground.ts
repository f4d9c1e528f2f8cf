/** `runnel playground` writes a page that runs whole nodes in the browser. */
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Option } from 'commander';
import { userPath } from '../../adapters/files/paths.ts';
import { buildOnFirstUse } from '../../adapters/process/first-use.ts';
import { harmless, json } from '../../common/text.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import type { LocalVerb } from './local-verbs.ts';

const example = 'runnel playground --out runnel.html';

const CAUSES: Partial<Record<string, string>> = {
  ENOENT: 'its folder does not exist',
  EISDIR: 'it is a folder',
  EACCES: 'this user may not write there',
};

export const playgroundVerb: LocalVerb = {
  words: 'playground',
  summary: 'Write one HTML file that runs nodes and their chain in a browser',
  description:
    'In the page you open channels, pay with play money, cut links and let a node cheat. It runs the real code of ' +
    'Runnel, opens from disk and loads nothing, so you can pass it on to somebody who has no Runnel. No node needs ' +
    'to run.',
  example,
  args: [],
  options: [new Option('--out <file>', 'Write to this file, and replace it if it exists').default('runnel.html')],
  async run({ options, json: asJson, surroundings }) {
    const named = options.out as string;
    // A browser shows a file with another ending as text. The rule also keeps a slip from replacing other data.
    if (!/\.html?$/i.test(named))
      throw new UsageError(`--out: expected a file that ends in .html, got "${harmless(named)}"`, example);
    const path = resolve(userPath(named));
    const { built } = await import('../../web/single-file.ts');
    await buildOnFirstUse('playground');
    writePage(path, built('playground/runnel.html'));
    const url = pathToFileURL(path).href;
    const words = `The playground is in ${harmless(named)}. Open it in a browser:\n${url}`;
    surroundings.out(`${asJson ? json({ path, url }) : words}\n`);
  },
};

/** The page holds no secret, and a web server may have to read it. So it is not for its owner alone, as other files are. */
function writePage(path: string, page: string): void {
  try {
    writeFileSync(path, page);
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    const text = `${path} cannot be written: ${CAUSES[code] ?? message}; name another file with --out`;
    throw new NotDoneError(exitStatus.failed, 'file_unwritable', text);
  }
}
