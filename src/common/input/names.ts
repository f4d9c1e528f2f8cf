/** Reads the name of a node in a test network. Topologies, scenarios, commands and the control API share this. */
import { z } from 'zod';
import { pastedWord } from './clean.ts';

/** A name becomes a folder, a command and a part of URLs. So it has nothing that a path, a shell or a flag could mean. */
const NAME = /^(?=.{1,32}$)[a-z][a-z0-9]*(?:[-_][a-z0-9]+)*$/;

/** `Alice` is `alice`, since some file systems would give both the same folder. Only letters of ASCII change. */
export const plainName = (text: string): string => pastedWord(text).replace(/[A-Z]/g, (letter) => letter.toLowerCase());

const notAName = {
  error:
    "expected a node's name, such as alice or coffee-shop: up to 32 of the letters a to z, digits, - and _, " +
    'with a letter first, and a letter or digit after each - or _',
};

export const anyName = z.string(notAName).overwrite(plainName).regex(NAME, notAName);
