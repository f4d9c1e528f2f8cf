import { expect, it } from 'vitest';
import { birthdayOf } from '../../../src/backup/birthday.ts';
import { networks } from '../../../src/config/schema.ts';

it('a restore skips old blocks on every network that cannot be begun anew', () => {
  expect(networks.filter((network) => birthdayOf(network) === 0)).toEqual(['regtest', 'signet']);
});
