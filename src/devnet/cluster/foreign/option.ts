/** Reads the option `--with`. */
import { InvalidArgumentError } from 'commander';
import { implementations, type Implementation } from '../choices.ts';

/** Other implementations take much memory: eclair half a gigabyte a node. */
const MAX_FOREIGN_NODES = 20;

const otherNames: ReadonlyMap<string, Implementation> = new Map(
  ['core-lightning', 'corelightning', 'c-lightning', 'clightning', 'lightningd'].map((name) => [name, 'cln']),
);

/** Each name gives one node, so a name may be repeated, and so may the option. */
export function implementationList(text: string, earlier: readonly Implementation[] = []): Implementation[] {
  const words = text
    .toLowerCase()
    .replaceAll('core lightning', 'cln')
    .split(/[\s,]+/)
    .filter((word) => word !== '');
  const expected = `Expected some of ${implementations.join(', ')}, with commas between them`;
  const named = words.map((word) => {
    const found = implementations.find((each) => each === word) ?? otherNames.get(word);
    if (found === undefined) throw new InvalidArgumentError(`${expected}; ${word} is none of them.`);
    return found;
  });
  if (named.length === 0) throw new InvalidArgumentError(`${expected}.`);
  const all = [...earlier, ...named];
  if (all.length > MAX_FOREIGN_NODES) throw new InvalidArgumentError(`Expected at most ${MAX_FOREIGN_NODES} nodes.`);
  return all;
}
