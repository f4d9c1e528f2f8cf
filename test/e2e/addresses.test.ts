/** Two nodes as processes pay Lightning addresses, whose resolver and web server run in the test. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { answerTo, startResolver, startWeb } from '../harness/addresses/servers.ts';
import { recordName, shopZones, txt, unsigned } from '../harness/addresses/signed-zones.ts';
import { startTestCluster } from '../harness/cluster/programs.ts';

const METADATA = '[["text/plain","Tips"]]';

/** Returns what the command prints, also if it fails. */
function runnel({ options }: NodeProcess, ...args: readonly string[]): Promise<string> {
  const program = programPath('runnel');
  return promisify(execFile)(process.execPath, [program, '--datadir', options.dataDir, ...args]).then(
    ({ stdout }) => stdout,
    (error: { code: number; stderr: string }) => `status ${error.code}: ${error.stderr}`,
  );
}

describe('Lightning addresses', () => {
  it('are paid by BIP 353 and by LNURL-pay, and the payer proves it', async () => {
    const { root, shop, chain } = shopZones();
    const records = [
      ...chain,
      ...['shop.test', 'inside.test'].map((name) => unsigned(name, 'A', Buffer.of(127, 0, 0, 1))),
    ];
    const dns = await startResolver((question) => answerTo(question, records));
    const web = await startWeb(['shop.test'], async ({ origin, searchParams }) => {
      const amount = searchParams.get('amount');
      if (amount === null) {
        const limits = { minSendable: 1_000, maxSendable: 1_000_000, commentAllowed: 20 };
        return { tag: 'payRequest', callback: `${origin}/invoice`, metadata: METADATA, ...limits };
      }
      return { pr: (await payee.client.invoice({ amountMsat: BigInt(amount), description: METADATA })).invoice };
    });
    const folder = mkdtempSync(join(tmpdir(), 'runnel-addresses-'));
    writeFileSync(join(folder, 'authority.pem'), web.cert);
    vi.stubEnv('NODE_EXTRA_CA_CERTS', join(folder, 'authority.pem'));
    onTestFinished(() => {
      vi.unstubAllEnvs();
      for (const server of [dns, web]) server.close();
      rmSync(folder, { recursive: true });
    });
    const cluster = await startTestCluster(
      2,
      [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }],
      [
        '--addresses-resolver',
        `127.0.0.1:${dns.port}`,
        '--addresses-trust-anchors',
        root.anchor,
        '--addresses-private-hosts',
        'shop.test',
      ],
    );
    onTestFinished(() => cluster.stop());
    const [payer, payee] = cluster.nodes as [NodeProcess, NodeProcess];

    const { offer } = await payee.client.offer({ description: 'Tips for Bob' });
    expect(await runnel(payer, 'decode', `BITCOIN:?LNO=${offer.toUpperCase()}`)).toMatch(
      /^description +Tips for Bob$/m,
    );
    const link = txt(`bitcoin:?lno=${offer}`);
    records.push(...shop.signed(recordName('bob'), 'TXT', [link]), unsigned(recordName('eve'), 'TXT', link));
    const printed = await runnel(payer, 'pay', '₿Bob@shop.test', '--amount', '21', '--note', 'Thanks');
    expect(printed).toMatch(/^status +succeeded$/m);
    expect(await runnel(payer, 'pay', '₿eve@shop.test', '--amount', '21')).toMatch(/^status 1: .*is not signed/);
    expect(await runnel(payer, 'pay', '₿bob@shop.test')).toContain('--amount');

    const [, digits = ''] = /^payment hash +(\w{8})/m.exec(printed) ?? [];
    const proof = await runnel(payer, 'payerproof', digits, '--show', 'amount,address', '--note', 'For Carol');
    const checked = await runnel(payee, 'decode', proof);
    expect(checked).toMatch(/^kind +payer proof, valid$[^]*^amount +21 sat$[^]*^address +bob@shop.test$/m);
    expect(checked).not.toContain('Thanks');
    expect(await runnel(payer, 'pay', proof)).toMatch(/^status 2: .*got a payer proof/);

    const lnurl = `lnurlp://shop.test:${web.port}/bob`;
    expect(await runnel(payer, 'pay', lnurl, '--amount', '34', '--note', 'Hi')).toMatch(/^status +succeeded$/m);
    expect(await runnel(payer, 'pay', lnurl)).toContain('accepts 1 sat to 1\u202f000 sat');
    expect(await runnel(payer, 'pay', lnurl.replace('shop', 'inside'), '--amount', '1')).toContain('private_hosts');
    expect(web.requests.map(({ search }) => search)).toEqual(['', '?amount=34000&comment=Hi', '']);
    const { invoices } = await payee.client.invoices({ status: 'paid' });
    expect(invoices.map(({ receivedMsat }) => receivedMsat).sort()).toEqual([21_000n, 34_000n]);
  });
});
