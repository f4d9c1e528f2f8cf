import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { TestNode } from '../../../src/devnet/testing/testing.ts';
import { paywall, type Paywall, type PaywallOptions } from '../../../src/sdk/paywall/paywall.ts';

/** Opens a paywall before a real node. It closes with the test. */
export function paywallFor(
  { url, token }: Pick<TestNode, 'url' | 'token'>,
  options: Partial<PaywallOptions> = {},
): Paywall {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-paywall-'));
  const pay = paywall({ node: url, token, folder, ...options });
  onTestFinished(async () => {
    await pay.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return pay;
}
