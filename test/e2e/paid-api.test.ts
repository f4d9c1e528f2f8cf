/** Buying and selling by HTTP as people first see it: the demo's shop in a browser, and the example of a paid API. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createClient, findApi, type Client } from '../../src/api/client.ts';
import { freePorts } from '../../src/cluster/ports.ts';
import { findChromium, startBrowser, Visitor } from '../harness/browser.ts';
import { RunningProgram } from '../harness/cli/running-program.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

describe('a paid API', () => {
  let folder: string;
  let demo: RunningProgram;
  let page: string;
  let [alice, carol]: Client[] = [];

  /** Finds the node whose command the demo names with a verb, such as `<folder>/bin/alice fetch`. */
  const dataDirOf = async (verb: string): Promise<string> => {
    const command = await demo.says(new RegExp(`(\\S+) ${verb}`));
    return join(dirname(dirname(command)), basename(command));
  };

  beforeAll(async () => {
    compilePrograms();
    folder = mkdtempSync(join(tmpdir(), 'runnel-paid-api-'));
    demo = new RunningProgram('programs/runnel.js', ['demo', 'shop', '--no-open'], folder);
    page = await demo.says(/Buy in the browser: +(\S+)/);
    const nodeOf = async (verb: string): Promise<Client> => {
      const api = findApi(await dataDirOf(verb));
      if (api === undefined) throw new Error(`no node runs for ${verb}`);
      return createClient(api);
    };
    [alice, carol] = [await nodeOf('fetch'), await nodeOf('sales')];
  }, 300_000);
  afterAll(async () => {
    demo?.child.kill('SIGINT');
    await demo?.ended;
    rmSync(folder, { recursive: true, force: true });
  });

  it.skipIf(findChromium() === undefined)(
    'sells in a page, where the money can be seen',
    { timeout: 120_000 },
    async () => {
      const browser = await startBrowser();
      try {
        const visitor = await Visitor.open(browser, page, { width: 1_100, height: 400 });
        expect(visitor.place).toBe('');
        await visitor.clicks('button', 'Buy');
        await visitor.sees('It cost 0.250 sat.');
        await visitor.sees('9.750 sat');
        await visitor.page.getByRole('button', { name: 'Buy' }).nth(1).click();
        await visitor.sees('It cost 1.200 sat.');
        await visitor.clicks('button', 'Listen');
        await visitor.find('img', /°C/).waitFor();
        await visitor.clicks('button', 'Stop');
        expect(await visitor.accessibilityProblems()).toEqual([]);
        // `./scripts/screenshots` asks for a picture.
        const pictures = process.env.RUNNEL_SCREENSHOTS;
        if (pictures !== undefined) await visitor.page.screenshot({ path: resolve(repo, pictures, 'shop.png') });
        await visitor.clicks('button', 'Take it back');
        await visitor.sees(/sat came back/);

        const [dashboard] = await Promise.all([
          visitor.page.waitForEvent('popup'),
          visitor.page.getByRole('link', { name: 'carol' }).click(),
        ]);
        await dashboard.getByText('GET /now').first().waitFor();
      } finally {
        await browser.close();
      }
      const { purchases } = await alice!.purchases({});
      expect(purchases).toHaveLength(1);
      expect(purchases[0]).toMatchObject({ status: 'succeeded', amountMsat: 10_000n });
    },
  );

  it('is a few lines of code for seller and buyer', { timeout: 120_000 }, async () => {
    const [port] = await freePorts(1);
    const nodeOf = async (node: Client, token: Parameters<Client['createtoken']>[0]): Promise<NodeJS.ProcessEnv> => ({
      RUNNEL_NODE: `http://127.0.0.1:${(await node.getinfo()).apiPort}`,
      RUNNEL_TOKEN: (await node.createtoken(token)).token,
    });
    const server = new RunningProgram('examples/paid-api/server.js', [], folder, {
      ...(await nodeOf(carol!, { can: ['invoice', 'refund'] })),
      PORT: String(port),
    });
    try {
      await server.says(/Server listening/);
      const buyer = await nodeOf(alice!, { can: ['pay'], budgetSat: 100n });
      const buy = async (path: string): Promise<string> => {
        const client = new RunningProgram(
          'examples/paid-api/client.js',
          [`http://127.0.0.1:${port}${path}`],
          folder,
          buyer,
        );
        expect(await client.ended).toEqual([0, null]);
        return client.said;
      };
      expect(await buy('/now')).toMatch(/"celsius":.*\nIt cost 250 msat\.\n$/s);
      expect(await buy('/past?hours=3')).toMatch(/It cost 300 msat\.\n$/);
    } finally {
      server.child.kill('SIGTERM');
      await server.ended;
    }
  });

  it('closes while somebody listens to what has no end', { timeout: 60_000 }, async () => {
    const [dataDir, shop] = [await dataDirOf('fetch'), new URL(page).origin];
    const request = ['fetch', `${shop}/live`, '--max-sat', '50'];
    const listener = new RunningProgram('programs/runnel.js', ['--datadir', dataDir, ...request], folder);
    try {
      await listener.says(/celsius/);
      demo.child.kill('SIGINT');
      expect(await demo.ended).toEqual([0, null]);
    } finally {
      listener.child.kill();
      await listener.ended;
    }
  });
});
