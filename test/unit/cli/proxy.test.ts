import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { dataDir, makeFolder, runnel, stop } from '../../harness/cli/in-process.ts';

describe('runnel proxy', () => {
  beforeEach(makeFolder);
  afterEach(stop);

  it.each([
    ['--price 1', "--to: expected the server's address"],
    ['--to http://127.0.0.1:3000/api --price 1', 'without a path'],
    ['--to localhost:8402 --price 1', 'the port of the proxy itself'],
    ['--to 3000', 'expected --price or --prices'],
    ['--to 3000 --price 1coin', '--price: expected an amount in sat'],
    ['--to 3000 --price 1usd/second', 'only the fixed price of a request may be in another currency'],
    ['--to 3000 --price 1 --listen everywhere', '--listen: expected a port'],
  ])('refuses %s', async (flags, message) => {
    const { status, stderr } = await runnel('proxy', ...flags.split(' '));
    expect([status, stderr]).toEqual([2, expect.stringContaining(message)]);
  });

  it('leaves no route free by an oversight', async () => {
    const file = join(dataDir, 'prices.yaml');
    writeFileSync(file, '/quote: 1');
    expect((await runnel('proxy', '--to', '3000', '--prices', file)).stderr).toContain('what other routes cost');
  });
});
