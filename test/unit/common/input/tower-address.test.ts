import { describe, expect, it } from 'vitest';
import { towerAddressText } from '../../../../protocols/watchtower/tower-address.ts';
import { readTowerAddress } from '../../../../src/common/input/tower-address.ts';

const KEY = '0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798';

describe('the address of a tower', () => {
  it.each([
    [`${KEY}@203.0.113.5:9912`, '203.0.113.5:9912'],
    [`\ufeff “${KEY.toUpperCase()}@attic.example:9912”\r\n`, 'attic.example:9912'],
    [`${KEY.slice(0, 40)}\n  ${KEY.slice(40)} @ 203.0.113.5:9912`, '203.0.113.5:9912'],
    [`${KEY}@203.0.113.5`, '203.0.113.5:9911'],
    [`${KEY}@[2001:db8::1]`, '[2001:db8::1]:9911'],
    [`${KEY}@${'A'.repeat(56)}.onion`, `${'a'.repeat(56)}.onion:9911`],
  ])('is read from %j', (text, place) => {
    expect(towerAddressText(readTowerAddress(text))).toBe(`${KEY}@${place}`);
  });

  it.each([
    ['203.0.113.5:9911', 'expected <key>@<host>:<port>'],
    [`${KEY.slice(1)}@attic`, 'got 65 characters'],
    [`04${KEY.slice(2)}@attic`, 'not a valid public key'],
    [`${KEY}@attic:99999`, 'expected a host and a port'],
  ])('is refused with the cause: %s', (text, cause) => {
    expect(() => readTowerAddress(text)).toThrow(cause);
  });
});
