/** A page in a real browser plays what a server sells by the second, from a purse and without a node. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { build, type Rollup } from 'vite';
import { expect, it } from 'vitest';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { FakePayee, makePurse } from '../harness/pay/fake-payee.ts';
import { listen } from '../harness/pay/listening-seller.ts';

const ENTRY = join(import.meta.dirname, '../../src/sdk/pay/payer.ts');

const PAGE = `<!doctype html><title>radio</title><audio id="audio" controls></audio><button>Listen</button>
<script type="module">
  import { payer } from '/pay.js';
  const { purse, url } = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
  document.querySelector('button').onclick = async () => {
    window.radio = await payer({ purse }).play(url, { audio, maxMsatPerSecond: 3000n });
  };
</script>`;

async function bundle(): Promise<string> {
  const [built] = (await build({
    configFile: false,
    logLevel: 'silent',
    build: { write: false, target: 'es2022', lib: { entry: ENTRY, formats: ['es'] } },
  })) as Rollup.RollupOutput[];
  const [chunk] = built?.output ?? [];
  if (chunk?.type !== 'chunk') throw new Error('expected a script');
  return chunk.code;
}

describeInBrowser('a page that plays a radio', () => {
  it('pays while it plays, and nothing during a pause', async () => {
    const code = await bundle();
    const page = createServer((request, response) => {
      const isScript = request.url === '/pay.js';
      response.setHeader('Content-Type', isScript ? 'text/javascript' : 'text/html');
      response.end(isScript ? code : PAGE);
    });
    page.listen(0, '127.0.0.1');
    await once(page, 'listening');
    const payee = new FakePayee({ priceMsat: 2_000n, unit: 'second' });
    const radio = await listen(payee);
    const browser = await startBrowser();
    try {
      const url = `${radio.url}/radio`;
      const hash = new URLSearchParams({ purse: makePurse({ payee: url }), url });
      const { page: tab } = await Visitor.open(
        browser,
        `http://127.0.0.1:${(page.address() as AddressInfo).port}/#${hash}`,
      );
      await tab.getByRole('button').click();
      await tab.waitForFunction('audio.currentTime > 2 && window.radio?.spentMsat > 4000n');
      // Never more than 3 units ahead, and the beginning of the next part.
      const { signedMsat, spentMsat } = payee.sums;
      expect(signedMsat - spentMsat).toBeLessThanOrEqual(3n * 2_000n + 200n);
      expect(await tab.evaluate('radio.secondsLeft')).toBeLessThan(9_823);

      await tab.evaluate('audio.pause()');
      await expect.poll(() => payee.requests.at(-1)?.method).toBe('HEAD');
      await tab.waitForTimeout(500);
      const atPause = payee.sums;
      await tab.waitForTimeout(1_500);
      expect(payee.sums).toEqual(atPause);
      expect(await tab.evaluate('String(radio.spentMsat)')).toBe(String(atPause.spentMsat));

      await tab.evaluate('audio.play()');
      await tab.waitForFunction(`radio.spentMsat > ${atPause.spentMsat + 3_000n}n && radio.error === undefined`);
      await tab.evaluate('radio.stop()');
      await expect
        .poll(async () => (await tab.evaluate('String(radio.spentMsat)')) === String(payee.sums.spentMsat))
        .toBe(true);
    } finally {
      await browser.close();
      radio.close();
      page.close();
    }
  });
});
