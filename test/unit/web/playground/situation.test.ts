import { createHash } from 'node:crypto';
import { deflateRawSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { parseRoute } from '../../../../src/devnet/cluster/dashboard-route.ts';
import { escapeView, fragmentIn, pack, unpack } from '../../../../src/web/playground/situation.ts';

const situation = { seed: 'größe', steps: [{ at: 7, method: 'POST', path: '/cluster/mine', body: '{"blocks":1}' }] };
const packed = pack(situation)!;

function linkOf(json: string): string {
  const deflated = deflateRawSync(json);
  const checksum = createHash('sha256').update(deflated).digest().subarray(0, 4);
  return `v1.${Buffer.concat([checksum, deflated]).toString('base64url')}`;
}

describe("a playground's link", () => {
  it('holds the seed and the steps', () => {
    expect(unpack(packed)).toEqual(situation);
    expect(unpack(linkOf(JSON.stringify(situation)))).toEqual(situation);
  });

  it('is refused wherever it is cut off or changed', () => {
    for (let at = 2; at < packed.length; at++) {
      const changed = packed.slice(0, at) + (packed[at] === 'A' ? 'B' : 'A') + packed.slice(at + 1);
      for (const text of [packed.slice(0, at), changed]) expect(() => unpack(text)).toThrow('damaged or cut off');
    }
  });

  it('is refused with another content or version', () => {
    for (const json of ['null', '{', '{"seed":1,"steps":[]}']) expect(() => unpack(linkOf(json))).toThrow('damaged');
    expect(() => unpack(packed.replace('v1', 'v2'))).toThrow('another version');
  });

  it('is bounded, packed and unpacked', () => {
    const large = { seed: '', steps: ['x'.repeat(3_000_000)] };
    expect(pack(large)).toBeUndefined();
    expect(() => unpack(linkOf(JSON.stringify(large)))).toThrow('more steps');
    expect(() => unpack(`v1.${'A'.repeat(200_000)}`)).toThrow('more steps');
  });

  it.each(['Thanks...', "bob's (tea)", 'order#7,'])('keeps a view that searches for %s', (q) => {
    const link = `runnel.html#${packed}${escapeView(encodeURI(`/search?q=${q}`))}`;
    for (const text of [link, `('${link}').`])
      expect(parseRoute(fragmentIn(text).slice(1 + packed.length))?.query).toEqual({ q });
  });

  it('is found in what people paste', () => {
    const fragment = `#${packed}/@bob/channels`;
    const wrapped = `${fragment.slice(0, 30)}\n> ${fragment.slice(30)}`;
    for (const text of [`file:///C:/My Files/runnel.html${fragment}`, `<runnel.html${wrapped}>.`, fragment.slice(1)])
      expect(fragmentIn(text)).toBe(fragment);
    expect(() => fragmentIn('file:///runnel.html')).toThrow('no link of the playground');
  });
});
