// @module-tag long
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { dataDir, makeFolder, run, runnel, start, stop } from '../../harness/cli/in-process.ts';
import { FakeSeller, type SellerOptions } from '../../harness/pay/fake-seller.ts';
import { FakeWallet } from '../../harness/pay/fake-wallet.ts';
import { listen } from '../../harness/pay/listening-seller.ts';
import { walletApi } from '../../harness/pay/wallet-api.ts';

let wallet: FakeWallet;
let seller: FakeSeller;
let shop: Awaited<ReturnType<typeof listen>>;

/** Starts a server that sells, and a node that pays. */
async function open(options: SellerOptions): Promise<void> {
  wallet = new FakeWallet();
  seller = new FakeSeller(options);
  shop = await listen(seller);
  await start(walletApi(wallet));
}

describe('runnel fetch', () => {
  beforeEach(makeFolder);
  afterEach(async () => {
    shop.close();
    await stop();
  });

  it('prints the answer, and apart from it what was paid', async () => {
    await open({ priceMsat: 250n });
    const { host } = new URL(shop.url);
    expect(await runnel('fetch', ` '${shop.url}/quote' `, '--max-sat', '1')).toEqual({
      status: 0,
      stdout: '{"price":42}',
      stderr: `cost 0.25 sat, 1 sat paid now; 0.75 sat left at ${host}\n`,
    });
    // The next call spends what is left. On this machine, http:// may be left out.
    const next = await runnel('fetch', `${host}/quote`, '--max-sat', '1');
    expect(next.stderr).toBe(`cost 0.25 sat, from credit; 0.5 sat left at ${host}\n`);
    const asJson = JSON.parse((await runnel('fetch', `${host}/quote`, '--max-sat', '1', '--json')).stdout);
    expect(asJson).toMatchObject({
      status: 200,
      body: '{"price":42}',
      payment: { msat: '250', paidMsat: '0', leftMsat: '250' },
    });
    expect(wallet.paidMsat).toBe(1_000n);
  });

  it('asks before it pays', async () => {
    await open({ priceMsat: 1_500n });
    const { host } = new URL(shop.url);
    const questions: string[] = [];
    const answering = (answer: string) => ({
      ask: async (question: string) => {
        questions.push(question);
        return answer;
      },
    });
    const declined = await run(['fetch', shop.url], answering(''));
    expect([declined.status, declined.stdout, wallet.paidMsat]).toEqual([1, '', 0n]);
    expect(declined.stderr).toContain(`${host} asks for 1.5 sat. Nothing was paid`);
    expect((await run(['fetch', shop.url], answering('y'))).stdout).toBe('{"price":42}');
    expect([questions[0], wallet.paidMsat]).toEqual([`${host} asks for 1.5 sat. Pay it? [y/N] `, 2_000n]);
  });

  it('pays nothing where nobody can be asked, and says how to pay', async () => {
    await open({ priceMsat: 1_500n });
    const { status, stderr } = await runnel('fetch', shop.url);
    expect([status, wallet.paidMsat]).toEqual([1, 0n]);
    expect(stderr).toContain('to pay without being asked, add --max-sat 2');
    expect((await runnel('fetch', shop.url, '--max-sat', '1')).stderr).toContain('raise --max-sat');
  });

  it('asks for a limit where the answer costs by the byte', async () => {
    await open({ priceMsat: 5n, bytes: 3_000, creditMsat: 10_000n });
    const { host } = new URL(shop.url);
    const questions: string[] = [];
    const ask = async (question: string): Promise<string> => {
      questions.push(question);
      return '20 sat';
    };
    const { stdout, stderr } = await run(['fetch', shop.url], { ask });
    expect([stdout.length, questions]).toEqual([
      3_000,
      [`${host} asks for 0.005 sat a byte. Pay up to how many sat in all? `],
    ]);
    expect(stderr).toMatch(/^cost 15 sat, /);
  });

  it('sends what curl would', async () => {
    await open({ priceMsat: 0n });
    const bodies: string[] = [];
    seller.disturb = async (request) => {
      bodies.push(`${request.method} ${request.headers.get('content-type')} ${await request.text()}`);
      return new Response(request.headers.get('x-mine'));
    };
    writeFileSync(join(dataDir, 'body'), 'a=1');
    expect((await runnel('fetch', shop.url, '-d', '{"a":1}', '-H', 'X-Mine: yes', '-H', 'Accept: */*')).stdout).toBe(
      'yes',
    );
    await runnel('fetch', shop.url, '-X', 'PUT', '-d', `@${join(dataDir, 'body')}`);
    expect(bodies).toEqual(['POST application/json {"a":1}', 'PUT application/x-www-form-urlencoded a=1']);
  });

  it('keeps control characters of strangers from the terminal, and only from there', async () => {
    await open({ priceMsat: 0n });
    seller.disturb = () => new Response('a\u001b[2J\tb\r\nc');
    expect((await run(['fetch', shop.url], { isOutputShown: true })).stdout).toBe('a\ufffd[2J\tb\nc');
    expect((await runnel('fetch', shop.url)).stdout).toBe('a\u001b[2J\tb\r\nc');
  });

  it('says that a server has no TLS', async () => {
    await open({ priceMsat: 250n });
    const withTls = await runnel('fetch', shop.url.replace('http:', 'https:'));
    expect(withTls.stderr).toMatch(/does not speak https\n.*try http:/);
  });

  it('prints the cause of a failed request', async () => {
    await open({ priceMsat: 250n });
    seller.disturb = () => new Response('gone', { status: 404 });
    expect(await runnel('fetch', shop.url)).toMatchObject({ status: 1, stdout: 'gone' });
    shop.close();
    const { host } = new URL(shop.url);
    expect((await runnel('fetch', shop.url)).stderr).toContain(`no answer from ${host}: connect ECONNREFUSED`);
    for (const args of [['ftp://a.example'], ['https://'], [shop.url, '-H', 'none'], [shop.url, '-d', '@/none']]) {
      expect((await runnel('fetch', ...args)).status).toBe(2);
    }
  });
});
