import { expect, test } from 'vitest';
import { Http402Error } from '../../../../protocols/http402/errors.ts';
import { canonicalJson, decodeJson } from '../../../../protocols/http402/payment-scheme.ts';

test('keys are in the order of the example in RFC 8785, section 3.2.3', () => {
  const keys = ['\u20ac', '\r', '\ufb33', '1', '\ud83d\ude00', '\u0080', '\u00f6'];
  const ordered = ['\r', '1', '\u0080', '\u00f6', '\u20ac', '\ud83d\ude00', '\ufb33'];
  const text = canonicalJson(Object.fromEntries(keys.map((key) => [key, 0])));
  expect(text).toBe(`{${ordered.map((key) => `${JSON.stringify(key)}:0`).join(',')}}`);
});

test('numbers, texts and nesting are as in RFC 8785, section 3.2.2', () => {
  const value = {
    numbers: [333333333.3333333, 1e30, 4.5, 2e-3, 0.000000000000000000000000001, -0],
    string: '\u20ac$\u000f\nA\'B"\\\\"/',
    literals: [null, true, false],
    left: undefined,
  };
  expect(canonicalJson(value)).toBe(
    '{"literals":[null,true,false],"numbers":[333333333.3333333,1e+30,4.5,0.002,1e-27,0],' +
      '"string":"\u20ac$\\u000f\\nA\'B\\"\\\\\\\\\\"/"}',
  );
});

test('values that JSON cannot hold are refused', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  for (const value of [1n, Number.NaN, undefined, () => 1, [undefined], cycle]) {
    expect(() => canonicalJson(value)).toThrow(Http402Error);
  }
});

test('text that is no JSON in base64 is refused', () => {
  for (const text of ['', '*', 'e', 'abcd', 'e30=====', 'gICA']) expect(() => decodeJson(text)).toThrow(Http402Error);
  expect(decodeJson('e30=')).toEqual({});
});
