import { expect, it } from 'vitest';
import { createChainLog } from '../../../../src/devnet/regtest/program.ts';

it("the chain's log is readable on a terminal, and JSON for programs", () => {
  const [shown, read] = [true, false].map((isTTY) => {
    const lines: string[] = [];
    createChainLog({ isTTY, write: (line) => lines.push(line) }).info({ port: 18_443 }, 'ready');
    return lines;
  });
  expect(shown).toEqual([expect.stringMatching(/^\d{4}-\d\d-\d\d [\d:.+-]+ info {2}ready port=18443\n$/)]);
  expect(read?.map((line) => JSON.parse(line))).toMatchObject([{ name: 'embedded-chain', port: 18_443, msg: 'ready' }]);
});
