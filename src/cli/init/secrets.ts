/** The steps of `runnel init` at a terminal that concern the seed: its passphrase, and writing its words down. */
import { randomInt } from 'node:crypto';
import { isMisread } from '../../adapters/files/seed-file.ts';
import { birthNote } from '../../bitcoin/keys/written-words.ts';
import { isWord } from './answers.ts';
import { askLine, type Person } from './interview.ts';

/** Text on a terminal's alternate screen is gone afterwards, and cannot be scrolled back to. */
const ENTER_SCREEN = '\u001b[?1049h\u001b[H\u001b[2J';
const LEAVE_SCREEN = '\u001b[H\u001b[2J\u001b[?1049l';
const ROWS = 6;
const WORDS_ASKED = 3;

/** Returns undefined if the person wants none. */
export async function askPassphrase({ askSecret, err }: Person): Promise<string | undefined> {
  err(
    '\nA passphrase encrypts the seed on this disk, and the node needs it at each start.\nWhat you type is not shown. Press Enter for none.\n',
  );
  for (;;) {
    const passphrase = await askSecret('Passphrase: ');
    if (passphrase === '') return undefined;
    if (isMisread(passphrase)) err('Try again: this terminal does not send UTF-8, so use plain letters and digits.\n');
    else if (passphrase === (await askSecret('The same again: '))) return passphrase;
    else err('Try again: the two differ.\n');
  }
}

/** Shows the words, and resolves once the person has typed some of them back. */
export async function confirmWords(person: Person, mnemonic: string, birthHeight: number | undefined): Promise<void> {
  const words = mnemonic.split(' ');
  await showWords(person, words, birthHeight);
  person.err('\nNow check your copy. To see the words again, press Enter alone.\n');
  for (let third = 0; third < WORDS_ASKED; third++) {
    const index = (third * words.length) / WORDS_ASKED + randomInt(words.length / WORDS_ASKED);
    for (;;) {
      const typed = await askLine(person, `Word ${index + 1}: `);
      if (isWord(typed, words[index] ?? '')) break;
      if (typed.trim() === '') await showWords(person, words, birthHeight);
      else person.err(`That is not word ${index + 1}. Try again, or press Enter to see the words.\n`);
    }
  }
}

async function showWords(person: Person, words: readonly string[], birthHeight: number | undefined): Promise<void> {
  const cells = words.map((word, index) => `${String(index + 1).padStart(4)}. ${word.padEnd(9)}`);
  const rows = Array.from({ length: ROWS }, (_, row) =>
    cells
      .filter((_cell, index) => index % ROWS === row)
      .join('')
      .trimEnd(),
  );
  const note =
    birthHeight === undefined
      ? ''
      : `Write this below them, so that a restore reads fewer blocks:\n\n   ${birthNote(birthHeight)}\n\n`;
  person.err(
    `${ENTER_SCREEN}These 24 words are the seed of your node. Write them on paper, with their numbers.\n` +
      'They bring your money back if this machine is lost. Whoever has them can take it.\n\n' +
      `${rows.join('\n')}\n\n${note}`,
  );
  try {
    await askLine(person, 'Press Enter when you have written them down. ');
  } finally {
    person.err(LEAVE_SCREEN);
  }
}
