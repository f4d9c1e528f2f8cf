import { expect, it } from 'vitest';
import { wordsIn } from '../../../../src/bitcoin/keys/written-words.ts';
import { thrownBy } from '../../../harness/fakes.ts';

const REST = `${'abandon '.repeat(22)}art`;

it.each([
  ['a missing first letter', 'quirrel', ' (is it squirrel?)'],
  ['two letters too many', 'xxsquirrel', ' (is it squirrel?)'],
  ['two wrong letters', 'squxxrel', ' (is it squirrel?)'],
  ['two pairs of swapped letters', 'qsuirrle', ' (is it squirrel?)'],
  ['three wrong letters', 'sqxxxrel', ''],
  ['many neighbours', 'xat', ' (is it cat or fat or hat?)'],
])('a seed word with %s is named by its number, with at most three words that it resembles', (_, word, advice) => {
  expect(thrownBy(() => wordsIn(`${word} ${REST}`))?.message).toBe(`word 1 is not in the BIP 39 list${advice}`);
});

it('further unknown words are named by their numbers alone', () => {
  expect(() => wordsIn(`${'abandon '.repeat(21)}${'q'.repeat(17)} qq qq`)).toThrow(
    'word 22 is not in the BIP 39 list, nor are those at 23, 24',
  );
});
