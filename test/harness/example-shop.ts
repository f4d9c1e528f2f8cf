/** The example shop in a project outside the checkout, with more tests beside its own. */
import { exec } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findChromium } from './browser.ts';

export interface Ran {
  readonly isOk: boolean;
  readonly said: string;
}

/** Runs a command as it is typed into a shell. The runner that it starts is not to know of ours. */
export function typed(project: string, command: string): Promise<Ran> {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(VITEST|RUNNEL_|FORCE_COLOR|TEST$)/.test(name));
  const env = { ...Object.fromEntries(inherited), NO_COLOR: '1', CHROMIUM: findChromium() };
  return new Promise((resolve) => {
    exec(command, { cwd: project, env, maxBuffer: 64_000_000 }, (error, stdout, stderr) => {
      resolve({ isOk: error === null, said: stdout + stderr });
    });
  });
}

/** Puts a bug into the shop while `meanwhile` runs. */
export async function withBug(project: string, right: string, wrong: string, meanwhile: () => Promise<Ran>) {
  const path = join(project, 'src/shop.ts');
  const source = readFileSync(path, 'utf8');
  if (!source.includes(right)) throw new Error(`expected the shop to have \`${right}\``);
  writeFileSync(path, source.replace(right, wrong));
  return meanwhile().finally(() => writeFileSync(path, source));
}

export function writeIn(project: string, name: string, text: string): void {
  mkdirSync(dirname(join(project, name)), { recursive: true });
  writeFileSync(join(project, name), text);
}

const OPTIONS = `{ channels: [['alice', 'bob']], unreliable: { seed: 'a day', nodes: ['alice'], percent: 60 } }`;
/** A shell and a regular expression both give a meaning to characters of this title. */
const TITLE = `"bob's coffee (2 + 2) costs $5"`;
const FAILS = `
  for (let i = 0; i < 5; i++) await mesh.alice.keysend({ nodeId: mesh.bob.nodeId, amountMsat: 1_000n }).catch(() => {});
  throw new Error('the coffee is cold');`;
const PASSES = `await mesh.alice.invoice().catch(() => {}); console.log('THE OTHER TEST RUNS');`;

/** Each runner has a test that passes, and then one that fails. */
export const failingTests = [
  {
    runner: 'vitest',
    file: 'failing/cold.test.ts',
    command: 'npx vitest run failing/',
    source: `import { describe } from 'vitest';
      import { meshTest } from 'runnel/vitest';
      const test = meshTest(${OPTIONS});
      test('passes', { timeout: 60_000 }, async ({ mesh }) => { ${PASSES} });
      describe('a suite', () => { test(${TITLE}, async ({ mesh }) => { ${FAILS} }); });`,
  },
  {
    runner: 'node:test',
    file: 'failing/cold.node.ts',
    command: 'node --import tsx --test --test-reporter=spec failing/cold.node.ts',
    source: `import { describe, test } from 'node:test';
      import { meshFixture } from 'runnel/node-test';
      const meshOf = meshFixture(${OPTIONS});
      test('passes', async (t) => { const mesh = await meshOf(t); ${PASSES} });
      describe('a suite', () => { test(${TITLE}, async (t) => { const mesh = await meshOf(t); ${FAILS} }); });`,
  },
  {
    runner: 'Playwright',
    file: 'test/cold.browser.ts',
    command: 'npx playwright test cold',
    source: `import { test as base } from '@playwright/test';
      import { meshFixtures, type MeshFixtures } from 'runnel/playwright';
      const test = base.extend<MeshFixtures<'alice' | 'bob'>>(meshFixtures(${OPTIONS}));
      test('passes', async ({ mesh }) => { ${PASSES} });
      test.describe('a suite', () => { test(${TITLE}, async ({ mesh }) => { ${FAILS} }); });`,
  },
];

/** Each of these tests expects an untouched mesh, buys from the shop, and leaves a mess of another kind. */
const TEN_TESTS = `import { expect } from 'vitest';
  import { shopTest } from '../test/fixtures.ts';
  export function tenTests(file: number) {
    const test = shopTest();
    for (let index = 0; index < 10; index++) {
      test(\`test \${index} of file \${file}\`, async ({ mesh, shop }) => {
        const node = mesh.reliable('shop');
        expect(await node.invoices()).toMatchObject({ total: 0 });
        expect(await node.channels()).toMatchObject({ channels: [{ localMsat: 500_000_000n, connection: 'online' }] });
        const { invoice, label } = await shop.buy();
        expect(await mesh.customer.pay({ invoice })).toMatchObject({ status: 'succeeded' });
        await expect.poll(() => shop.deliveries, { interval: 10 }).toEqual([label]);
        if (index % 5 === 1) await mesh.kill('hub');
        if (index % 5 === 2) await mesh.shutDown('shop');
        if (index % 5 === 3) await mesh.customer.close({ channel: mesh.hub.nodeId, force: true });
        if (index % 5 === 4) {
          const { invoice = '' } = await node.holdinvoice({ amountMsat: 9_000n });
          mesh.customer.pay({ invoice }).catch(() => {});
        }
      });
    }
  }`;

/** Writes 100 tests in ten files into the folder `hundred`. */
export function writeHundredTests(project: string): void {
  writeIn(project, 'hundred/ten.ts', TEN_TESTS);
  for (let file = 0; file < 10; file++)
    writeIn(project, `hundred/${file}.test.ts`, `import { tenTests } from './ten.ts';\ntenTests(${file});\n`);
}
