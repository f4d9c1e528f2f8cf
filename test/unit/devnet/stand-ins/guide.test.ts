// @module-tag long
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { meshFor } from '../../../harness/mesh/test-meshes.ts';

const page = readFileSync(new URL('../../../../docs/devnet/real-network.md', import.meta.url), 'utf8');
const AsyncFunction = (async () => {}).constructor as new (...parts: string[]) => (...args: unknown[]) => Promise<void>;

it("runs the guide's examples as they are written, in mainnet's graph", async () => {
  const [first = '', ...later] = [...page.matchAll(/```ts\n(.*?)```/gs)].map(([, code = '']) => code);
  const lines: string[] = [];
  const log = (...words: unknown[]) => lines.push(words.join(' '));
  const code = [first.replace(/^import .*|await mesh\.stop\(\);/gm, ''), ...later].join('\n');
  await new AsyncFunction('startMesh', 'console', `${code} await mesh.settle(); console.log(await mesh.faults());`)(
    meshFor,
    { log },
  );
  const promised = [...code.matchAll(/console\.log\(.*\); \/\/ (.*)/g)].flatMap(([, text = '']) =>
    text.split(', then '),
  );
  expect(lines).toEqual([...promised, '']);
});
