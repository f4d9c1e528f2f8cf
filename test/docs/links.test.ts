/**
 * Every link in the documentation leads somewhere: to a file of the repository and, behind a `#`, to a heading in it.
 * So does every page that a comment, a help text or a message names.
 */
import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';

const root = resolve(import.meta.dirname, '../..');
const folders = ['docs', 'examples', 'machines', 'protocols', 'scripts', 'src', 'test'];

const files = [
  ...readdirSync(root),
  ...folders.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => join(folder, path)),
  ),
].filter((path) => !path.includes('node_modules') && lstatSync(join(root, path)).isFile());
const pages = files.filter((path) => path.endsWith('.md'));
const PACKAGED_PAGE = /^(docs\/|examples\/|[^/]+$)/;
const SOURCE = /^(machines|protocols|scripts|src|test)\//;

const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');

/** The text without its code blocks, in which a `#` begins a comment and brackets are code. */
const proseOf = (path: string): string => textOf(path).replace(/^```[\s\S]*?^```$/gm, '');

/** The anchors of a page's headings, as GitHub makes them. */
function anchorsOf(path: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const [, heading = ''] of proseOf(path).matchAll(/^#+ +(.+)$/gm)) {
    const name = heading
      .toLowerCase()
      .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-');
    let anchor = name;
    for (let copy = 1; anchors.has(anchor); copy++) anchor = `${name}-${copy}`;
    anchors.add(anchor);
  }
  return anchors;
}

/** Why a link of a page leads nowhere; undefined for one that is right, and for one to another site. */
function faultOf(page: string, link: string): string | undefined {
  if (/^[a-z]+:/.test(link)) return undefined;
  const [file = '', anchor] = link.split('#');
  const path = file === '' ? page : join(dirname(page), file);
  if (!existsSync(join(root, path))) return `${link}: there is no file ${path}`;
  if (PACKAGED_PAGE.test(page) && SOURCE.test(path)) return `${link}: the npm package has this page, but no ${path}`;
  if (anchor === undefined || anchorsOf(path).has(anchor)) return undefined;
  return `${link}: ${path} has no heading with the anchor ${anchor}`;
}

describe.each(pages)('%s', (page) => {
  it('links to files and headings that exist', () => {
    const links = [...proseOf(page).matchAll(/\]\(([^()\s]+)\)/g)].map(([, link = '']) => link);
    expect(links.map((link) => faultOf(page, link)).filter((fault) => fault !== undefined)).toEqual([]);
  });

  it('names files of the repository that exist', () => {
    const paths = [...textOf(page).matchAll(/`((?:docs|machines|protocols|scripts|src|test)\/[\w./-]+)`/g)];
    // An example is a project of its own.
    const base = page.startsWith('examples/') ? join(root, dirname(page)) : root;
    expect(paths.map(([, path = '']) => path).filter((path) => !existsSync(join(base, path)))).toEqual([]);
  });
});

it('sources, scripts and pages name only pages and headings that exist', () => {
  const faults = files
    .filter((path) => /\.(md|[cm]?[jt]sx?|conf)$|^scripts\//.test(path))
    .flatMap((path) =>
      [...textOf(path).matchAll(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g)].flatMap(([name]) => {
        const fault = faultOf('README.md', name);
        return fault === undefined ? [] : [`${path}: ${fault}`];
      }),
    );
  expect(faults).toEqual([]);
});
