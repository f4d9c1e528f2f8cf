/**
 * Shortens the long texts of statements to how they differ from the text that the same statement wrote to the same row
 * before. Each turn writes a channel's row of 5 kB, and changes a tenth of it.
 */
import type { Statement } from '../../common/storage/statements.ts';

const LONG_TEXT = 2_000;
/** Texts are compared in the pieces between these characters, with which amounts and bytes end in `encodeJson`. */
const SEPARATOR = '"}';
/** A shortened text begins with this character, which no text in the database may have. */
const MARK = '\0';

/** Each piece is a new text, or the index of an equal piece in the text before. */
type Pieces = (string | number)[];

/** The writer and the reader of a log each have one, and pass it the same statements in the same order. */
export class TextChanges {
  readonly #last = new Map<string, readonly string[]>();

  shorten(statement: Statement): Statement {
    const place = statement.parameters.findIndex((value) => typeof value === 'string' && value.length >= LONG_TEXT);
    if (place === -1 || !isKeyed(statement)) return statement;
    const pieces = String(statement.parameters[place]).split(SEPARATOR);
    const row = rowOf(statement);
    const before = this.#last.get(row) ?? [];
    this.#last.set(row, pieces);
    let shift = 0;
    const changes: Pieces = pieces.map((piece, index) => {
      if (before[index + shift] === piece) return index + shift;
      // Lists grow and shrink by a few items.
      const near = [-2, -1, 1, 2].find((step) => before[index + shift + step] === piece);
      return near === undefined ? piece : index + (shift += near);
    });
    return { ...statement, parameters: statement.parameters.with(place, MARK + JSON.stringify(changes)) };
  }

  restore(statement: Statement): Statement {
    const place = statement.parameters.findIndex((value) => typeof value === 'string' && value.startsWith(MARK));
    if (place === -1) return statement;
    const changes = JSON.parse(String(statement.parameters[place]).slice(MARK.length)) as Pieces;
    const row = rowOf(statement);
    const before = this.#last.get(row) ?? [];
    const pieces = changes.map((piece) => (typeof piece === 'string' ? piece : (before[piece] ?? '')));
    this.#last.set(row, pieces);
    return { ...statement, parameters: statement.parameters.with(place, pieces.join(SEPARATOR)) };
  }
}

/** A statement that begins with a whole number is taken to name its row so. A wrong guess only saves less. */
const isKeyed = ({ parameters }: Statement): boolean => Number.isInteger(parameters[0]);

const rowOf = ({ sql, parameters }: Statement): string => `${String(parameters[0])} ${sql}`;
