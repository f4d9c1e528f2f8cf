import { describe, expect, it } from 'vitest';
import { renderState } from '../../../src/common/state-text.ts';
import { list, section, table } from '../../../src/common/text.ts';

describe('tables', () => {
  it('align numbers to the right and all else to the left', () => {
    expect(
      table(
        ['NAME', 'SAT'],
        [
          ['a', 1n],
          ['longer', 1_000n],
          ['none', undefined],
        ],
        'x',
      ),
    ).toBe('NAME     SAT\na          1\nlonger  1000\nnone       -');
  });

  it('put decimal points below each other', () => {
    const rows = [['10'], ['2.500'], ['-']];
    expect(
      table(
        ['SAT', 'B'],
        rows.map(([cell]) => [cell, 'b']),
        '',
      ).split('\n'),
    ).toEqual(['   SAT  B', '10      b', ' 2.500  b', ' -      b']);
  });

  it('show a hint if they have no rows', () => {
    expect(table(['A'], [], 'nothing here')).toBe('nothing here');
  });

  it('keep what strangers wrote in its cell', () => {
    expect(table(['A'], [['x\ny\u001b[2J']], '')).toBe('A\nx\ufffdy\ufffd[2J');
  });
});

describe('lists', () => {
  it('leave out what is not there', () => {
    expect(list({ a: 1, long: 'x', gone: undefined, empty: '', no: false })).toBe('a     1\nlong  x\nno    no');
    expect(section('T', 'a\nb')).toBe('T\n  a\n  b');
  });
});

describe('state values', () => {
  it('stand on one line', () => {
    expect(renderState('normal')).toBe('normal');
    expect(renderState({ life: 'normal', updates: { local: 'idle', remote: { a: 'b' } } })).toBe(
      'life:normal updates:(local:idle remote:(a:b))',
    );
  });
});
