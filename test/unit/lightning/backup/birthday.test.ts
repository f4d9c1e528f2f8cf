import { expect, it } from 'vitest';
import { networks } from '../../../../src/daemon/config/written-forms.ts';
import { birthdayOf } from '../../../../src/lightning/backup/birthday.ts';

it('a restore skips old blocks on every network that cannot be begun anew', () => {
  expect(networks.filter((network) => birthdayOf(network) === 0)).toEqual(['regtest', 'signet']);
});
