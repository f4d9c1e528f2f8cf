import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { contract } from '../../src/features/all/contract.ts';
import { httpApiPages } from '../harness/docs/http-api.ts';

const folder = new URL('../../docs/reference/http-api/', import.meta.url);
const pages = httpApiPages();

it('docs/reference/http-api says what the contract says', () => {
  if (process.env['RUNNEL_WRITE_DOCS'] !== undefined) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder);
    for (const [file, text] of Object.entries(pages)) writeFileSync(new URL(file, folder), text);
  }
  const stored = readdirSync(folder).map((file) => [file, readFileSync(new URL(file, folder), 'utf8')]);
  expect(Object.fromEntries(stored)).toEqual(pages);
});

it('the HTTP reference has one section for each method, with its route and all its input fields', () => {
  const sections = Object.values(pages).flatMap((page) => page.split(/^## /m));
  for (const [name, { http, input }] of Object.entries(contract)) {
    const own = sections.filter((section) => section.startsWith(`${name}\n`));
    expect(own, name).toEqual([expect.stringContaining(`${http.method} ${http.path}`)]);
    expect(own[0]).not.toMatch(/undefined|\[object/);
    for (const field of Object.keys(input.shape)) expect(own[0]).toMatch(new RegExp(`^\\| \`${field}\\??\``, 'm'));
  }
});

it('the introduction says that the examples use placeholders', () => {
  expect(pages['README.md']).toContain('are placeholders');
});
