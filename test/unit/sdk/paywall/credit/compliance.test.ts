// @module-tag long
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe } from 'vitest';
import { paywallStoreCompliance } from '../../../../compliance/paywall-store.ts';

const root = mkdtempSync(join(tmpdir(), 'runnel-store-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe('a folder', () => paywallStoreCompliance(async () => ({ folder: mkdtempSync(join(root, 'f')) })));
