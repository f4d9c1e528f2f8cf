/** An auditor who has only files and a browser. The pages are opened from disk, and may load nothing. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { verifyTexts } from '../../src/devnet/testing/simulated/audit-lines.ts';
import { chartOf } from '../../src/web/statechart/charts.ts';
import { viewerPage } from '../../src/web/viewer/page.ts';
import { closedChannel, findingsOf } from '../harness/audit/closed-channels.ts';
import { endedChannel } from '../harness/audit/ended-channel.ts';
import { SplicedChannel } from '../harness/audit/spliced-channel.ts';
import { describeInBrowser, startBrowser, Visitor, type Look } from '../harness/browser.ts';
import { expectOnFirstScreen } from '../harness/channel/first-screen.ts';
import { run, runnel } from '../harness/cli/in-process.ts';
import { filesOf, lineOfThree, rest } from '../harness/mesh/sequences.ts';

const HOSTILE = '<img src=x onerror=alert(1)><!--<script>';
/** The peer ends the channel with this error. */
const ERROR = `this node gives up </script>${HOSTILE}`;
const CORRECT = 'The file passes all checks of its hashes, signatures and balances.';
const AGREE = 'Both files pass all checks, and agree on every commitment that both contain.';

describeInBrowser('the viewer of audit files', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-viewer-'));
  let browser: Browser;
  let visitor: Visitor;
  let lines: string[];
  let alice: string;
  let bob: string;

  function saved(name: string, content: string | Uint8Array | readonly string[]): string {
    const path = join(folder, name);
    writeFileSync(
      path,
      typeof content === 'string' || content instanceof Uint8Array ? content : `${content.join('\n')}\n`,
    );
    return path;
  }

  async function open(name: string, look: Look = { width: 1_440, height: 900 }): Promise<void> {
    visitor = await Visitor.open(browser, pathToFileURL(join(folder, name)).href, look);
  }

  const choose = (label: string | RegExp, ...paths: string[]) => visitor.page.getByLabel(label).setInputFiles(paths);

  const unfold = (title: string) => visitor.find('heading', new RegExp(`^${title}$`)).click();

  beforeAll(async () => {
    const { files } = await endedChannel(ERROR);
    lines = files[0];
    [alice, bob] = [saved('alice.audit', files[0]), saved(`${HOSTILE}.audit`, files[1])];
    expect(await runnel('audit', 'view', '--out', join(folder, 'viewer.html'))).toMatchObject({ status: 0 });
    expect(await runnel('audit', 'report', alice, bob, '--html')).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(
        new RegExp(`^PROVEN BY SIGNATURES: .* force closed the channel.\n${AGREE}\nThe report is in ${alice}.html\n$`),
      ),
    });
    browser = await startBrowser();
  });
  afterEach(async () => {
    const { offences } = visitor;
    await visitor.leave();
    expect(offences).toEqual([]);
  });
  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true });
  });

  it('tells the verdict, the end and each step of a file, and compares the peer’s', async () => {
    await open('viewer.html');
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await choose('Choose files', alice);
    await visitor.sees(CORRECT);
    await unfold('Why it closed');
    await visitor.sees(`The peer failed the channel with an error, saying: “${ERROR}”`);
    const summary = visitor.find('region', 'What happened');
    expect(await summary.textContent()).toMatch(
      /paid the peer 250\s001\.501 sat in 2 HTLCs.*in the end, this node got/,
    );
    await expectOnFirstScreen(visitor, ['Lifecycle']);
    for (const picture of [/^Where the money went\. This node: /, /^Balances over time.*force close/])
      await visitor.find('img', picture).waitFor();
    await unfold('Payments');
    await visitor.sees(/^250\s001\.501 sat in 2 HTLCs$/);

    await visitor.fills('Payment hash, or its first digits', 'zz');
    const rows = visitor.find('group', 'Table of payments').locator('tbody tr');
    await expect.poll(() => rows.count()).toBe(0);
    await visitor.fills('Payment hash, or its first digits', '');
    await rows.first().getByRole('button').first().click();
    await visitor.find('heading', /^Entry \d+$/).click();
    await visitor.seesHeading('We sent commitment_signed');
    await visitor.press('ArrowRight');
    await visitor.seesHeading(/The peer sent revoke_and_ack/);
    expect(await visitor.accessibilityProblems()).toEqual([]);

    await choose("Add the peer's file", bob);
    await visitor.sees(AGREE);
    await visitor.clicks('button', `${HOSTILE}.audit`);
    await unfold('Payments');
    await visitor.sees(/^40\s000 sat in 1 HTLC$/);
  });

  it('shows counts, HTLCs and both ends for the files of a released version', async () => {
    const names = ['./alice-106.audit', './bob-106.audit'];
    execFileSync('tar', ['xzf', join(import.meta.dirname, '../released/ecc8e56.tar.gz'), '-C', folder, ...names]);
    await open('viewer.html');
    await choose('Choose files', ...names.map((name) => join(folder, name)));
    await visitor.sees(AGREE);
    await unfold('Transitions');
    await visitor.clicks('button', 'Count transitions');
    await visitor.sees(/^Entries 0 to 36 took/);
    await visitor.clicks('button', /^Taken/);
    await visitor
      .find('row', /SENT_ADD_HTLC commitSent/)
      .getByRole('button')
      .first()
      .click();
    await visitor.sees('as it was after entry 22');
    await visitor.clicks('button', /^HTLCs$/);
    await visitor.page.locator('.statechart [data-id="htlc.SENT_ADD_COMMIT"][aria-label$="#0"]').waitFor();
    await visitor.clicks('button', 'Both ends');
    await visitor.find('button', 'commitment_signed from alice-106.audit, on its way').waitFor();
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await visitor.clicks('button', 'revoke_and_ack from bob-106.audit, not sent yet');
    await visitor.seesHeading('alice-106.audit after its entry 23');
  });

  it('shows the line of fundings with the contributions, and leads to each splice', async () => {
    const channel = await SplicedChannel.splicedThrice();
    const paths = channel.mesh.nodes.map((node) => saved(`${node.name}-spliced.audit`, channel.linesOf(node)));
    channel.mesh.end();
    await open('viewer.html');
    await choose('Choose files', ...paths);
    await visitor.sees(AGREE);
    await unfold('Funding outputs');
    const rows = visitor.find('group', 'Table of funding outputs').locator('tbody tr');
    const amounts = async (row: number) =>
      (await rows.nth(row).locator('.number').allTextContents()).map((text) => text.replaceAll(/\s/g, ''));
    expect([await rows.count(), await amounts(0)]).toEqual([4, ['1000000sat', '0sat', '', '1000000sat']]);
    expect(await amounts(2)).toEqual([
      '0sat',
      expect.stringMatching(/^-100\d{3}sat$/),
      '0sat',
      expect.stringMatching(/^1399/),
    ]);
    await rows.nth(1).getByRole('button').first().click();
    await visitor.sees(/on the new funding/);
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await visitor.page.setViewportSize({ width: 390, height: 844 });
    expect(await visitor.page.evaluate('document.documentElement.scrollWidth - innerWidth')).toBe(0);
  });

  it('refuses altered copies, and accepts or names harmless ones', async () => {
    const text = `${lines.join('\n')}\n`;
    const at = lines.findIndex((line) => line.includes('"type":"addHtlc"'));
    const flipped = (field: string): string =>
      text.replace(new RegExp(`(?<="${field}":\\[?\\{"\\$x":"[0-9a-f]{20})[0-9a-f]`), (digit) =>
        digit === '0' ? '1' : '0',
      );
    const altered = [
      text.replace('"$n":"250000001"', () => '"$n":"250000002"'),
      text.replace('"fundingSatoshis":{"$n":"1000000"', () => '"fundingSatoshis":{"$n":"2000000"'),
      text.replace(/"time":1/, '"time":2'),
      text.replace('"lifecycle":"normal"', '"lifecycle":"closed"'),
      ...['paymentHash', 'wire', 'signed', 'stateHash', 'hash', 'headHash', 'node', 'transaction'].map(flipped),
      lines.toSpliced(at, 1),
      lines.toSpliced(at, 0, lines[at]!),
      lines.toSpliced(at, 2, lines[at + 1]!, lines[at]!),
      [...lines, lines.at(-1)!],
    ];
    const harmless = [
      [`\ufeff${text.replaceAll('\n', '\r\n')}`, CORRECT],
      [text.slice(0, -500), 'The file is incomplete.'],
      [text.trimEnd().replaceAll(/(?<="\$x":")[0-9a-f]+/g, (hex) => hex.toUpperCase()), CORRECT],
      [`PK\u0003\u0004${text}`, 'this is a zip: unpack it'],
      [gzipSync(text), CORRECT],
      [text.replaceAll(',', '\t'), 'a spreadsheet has saved this file'],
      [gzipSync(text).subarray(0, -99), 'this gzip is damaged'],
    ] as const;
    await open('viewer.html');
    const cases = [...altered.map((copy) => [copy, 'The file is wrong.'] as const), ...harmless];
    for (const [index, [content, verdict]] of cases.entries()) {
      await choose(/^(Choose|Other) files/, saved(`copy ${index}`, content));
      await visitor.sees(new RegExp(`(^|exported )copy ${index}\\b`));
      await visitor.sees(verdict);
      if (index === 0) await visitor.seesHeading(/^The story breaks off at entry \d+$/);
      if (index === 0)
        await visitor.sees(/of 20\d\d-.* says “addHtlc .*250\s000\.002 sat,.*changed after it was written/);
    }
    await choose('Other files', alice, alice);
    await visitor.seesHeading(/This is a mix-up/);
  });

  it('is a report with the files inside, for a phone, for paper and without scripts', async () => {
    await open('alice.audit.html', { width: 390, height: 844, theme: 'dark' });
    await visitor.sees(AGREE);
    await visitor.seesHeading('Why it closed');
    const overflow = () => visitor.page.evaluate('document.documentElement.scrollWidth - innerWidth');
    expect([await visitor.accessibilityProblems(), await overflow()]).toEqual([[], 0]);

    await visitor.page.setViewportSize({ width: 718, height: 1_047 });
    await visitor.page.emulateMedia({ media: 'print' });
    await visitor.sees(/^trimmed HTLCs, which have no output/);
    await visitor.sees(/^The signature of the peer in its witness/);
    expect([await visitor.find('slider', /journal/).isVisible(), await overflow()]).toEqual([false, 0]);

    const preview = await (await browser.newContext({ javaScriptEnabled: false })).newPage();
    await preview.goto(visitor.page.url());
    expect(await preview.locator('pre').textContent()).toContain(`${HOSTILE}.audit`);
    await preview.context().close();
  });

  it('follows a payment through the files of several channels', async () => {
    const mesh = await lineOfThree('viewer');
    const hash = hexOf(await mesh.outcome(mesh.pay(mesh.named('alice'), mesh.named('carol'), 25_000_000n)));
    await rest(mesh);
    const paths = mesh.nodes.flatMap((node) =>
      filesOf(node).map((bytes, at) => saved(`${node.name}-${at}.audit`, bytes)),
    );
    const { stdout } = await runnel('audit', 'report', ...paths, '--out', join(folder, 'way.html'));
    expect(stdout).toMatch(/^All 4 files pass all checks/m);
    await open('way.html');
    await visitor.seesHeading(/^All 4 files pass all checks/m);
    await visitor.fills('Search', ` '${hash.toUpperCase()}'`);
    await visitor.press('Enter');
    await visitor.clicks('link', /^HTLC/);
    await visitor.sees('Node B offers HTLC 0 of 25');
    const arrows = visitor.find('list', 'Messages and events').getByRole('listitem');
    expect([await arrows.count(), await visitor.accessibilityProblems()]).toEqual([20, []]);

    await arrows
      .nth(6)
      .getByRole('link', { name: /^Node C, entry/ })
      .click();
    await visitor.seesHeading('The channel according to carol-0.audit');
    await unfold('Payments');
    await visitor.clicks('link', /^Sequence of/);
    await visitor.seesHeading('Its messages');
    for (const [width, media] of [
      [390, 'screen'],
      [718, 'print'],
    ] as const) {
      await visitor.page.setViewportSize({ width, height: 844 });
      await visitor.page.emulateMedia({ media });
      expect(await visitor.page.evaluate('document.documentElement.scrollWidth - innerWidth')).toBe(0);
      expect(await visitor.smallestText('main')).toBeGreaterThanOrEqual(11);
    }
    expect(await visitor.find('button', 'Print').isVisible()).toBe(false);
  });

  it('comes with SCXML in which an XML parser finds the whole chart', async () => {
    const { stdout } = await runnel('statechart', 'channel', '--format', 'scxml');
    const { states, transitions } = await chartOf('channel');
    await open('viewer.html');
    const read = await visitor.page.evaluate(`
      [...new DOMParser().parseFromString(${JSON.stringify(stdout)}, 'text/xml').querySelectorAll('state, parallel, final')]
        .map((state) => [state.id, state.parentNode.id, state.querySelectorAll(':scope > transition').length])`);
    expect(read).toEqual(
      states.map(({ id, parent = '' }) => [id, parent, transitions.filter(({ source }) => source === id).length]),
    );
  });

  it.each([
    ['cooperative', 'Proven by signatures: Both sides signed a cooperative close.', 'proven', 'good'],
    ['force', 'Proven by signatures: bob (…) force closed the channel.', 'proven', 'proven'],
    ['breach', 'Proven by signatures: bob (…) cheated: it broadcast a revoked commitment.', 'bad', 'bad'],
  ] as const)(
    'has the verdict, the txids and the story of a %s close on its first screen',
    async (close, text, ...tones) => {
      const { channel, alice: lines } = await closedChannel(close);
      const chain = await findingsOf(channel, [verifyTexts(lines)]);
      const unattested = channel.linesOf(channel.alice);
      channel.mesh.end();
      async function show(name: string, texts: readonly string[], findings?: typeof chain): Promise<string> {
        const files = [{ name: 'alice.audit', bytes: new TextEncoder().encode(texts.join('\n')) }];
        saved(name, viewerPage({ files, summary: '', chain: findings }));
        expect(visitor.offences).toEqual([]);
        await visitor.leave();
        await open(name, { width: 1_280, height: 800 });
        const tone = /verdict-(\w+)/.exec((await visitor.page.locator('.ruling').getAttribute('class'))!)![1];
        await expectOnFirstScreen(visitor, ['Lifecycle']);
        const shots = process.env.RUNNEL_SCREENSHOTS;
        if (shots !== undefined) await visitor.page.screenshot({ path: join(shots, `audit-${close}-${name}.png`) });
        const verdict = await visitor.page.locator('.ruling h2').textContent();
        return `${tone} ${verdict!.replace(/\w{16}/, '…')}`;
      }
      await open('viewer.html', { width: 1_280, height: 800 });
      expect(await show('alone.html', lines)).toBe(`${tones[0]} ${text}`);
      for (const { role, txid } of verifyTexts(lines).transactions!)
        if (role !== 'claim') expect(await visitor.find('region', 'Verdict').textContent()).toContain(txid);
      expect(await visitor.page.locator('details.folded[open]').count()).toBe(0);
      const signature = visitor.page.getByText('The signature of bob in its witness');
      expect(await signature.isVisible()).toBe(false);
      await visitor.clicks('button', /^(Both sides signed|bob force closed|bob cheated)/);
      await signature.waitFor();
      expect(await visitor.accessibilityProblems()).toEqual([]);

      expect(await show('chain.html', lines, chain)).toMatch(new RegExp(`^${tones[1]} Confirmed on chain: `));
      if (close === 'breach')
        expect(await show('unattested.html', unattested, chain)).toMatch(
          /^warn Not proven: According to this node's file/,
        );
    },
  );

  it("shows the file that the verdict rests on, although the cheater's comes first", async () => {
    const { channel, ...files } = await closedChannel('breach');
    channel.mesh.end();
    await open('viewer.html');
    await choose('Choose files', saved('cheater.audit', files.bob), saved('victim.audit', files.alice));
    await visitor.seesHeading(/^Proven by signatures: bob .* cheated/);
    await visitor.find('button', /^bob cheated/).waitFor();
    await expectOnFirstScreen(visitor, ['Lifecycle']);
  });

  it('opens a breach with `runnel audit view --example`', async () => {
    expect(await runnel('audit', 'view', '--example', '--out', join(folder, 'example.html'))).toMatchObject({
      status: 0,
    });
    await open('example.html');
    await visitor.seesHeading(/^Proven by signatures: bob .* cheated/);
  });

  it('is opened by `runnel audit view`', async () => {
    const { status, stdout } = await run(['audit', 'view', alice], { environment: { BROWSER: 'true' } });
    visitor = await Visitor.open(browser, pathToFileURL(stdout.trim()).href);
    await visitor.sees(CORRECT);
    rmSync(join(stdout.trim(), '..'), { recursive: true });
    expect(status).toBe(0);
  });
});
