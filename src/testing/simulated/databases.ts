import { BLANK_IMAGE, restoreImage, type DatabaseImage } from '../../storage/database-image.ts';
import { openDatabase, type Database } from '../../storage/database.ts';

/** This many databases wait for the next mesh, which is enough for the largest topology. */
const MAX_SPARE = 100;

const spare: Database[] = [];

/**
 * Lends databases in memory to one mesh, and passes them on to the next. Closing them would free nothing: libsql keeps
 * a connection until the garbage collector has met its last statement, and the collector does not see how large it is.
 */
export class DatabaseLoans {
  readonly #lent: Database[] = [];

  /** Returns a database that holds the image, or nothing. */
  take(image: DatabaseImage = BLANK_IMAGE): Database {
    const database = spare.pop() ?? openDatabase({ path: ':memory:' });
    this.#lent.push(database);
    restoreImage(database, image);
    return database;
  }

  /** Takes all databases back. Nobody may use them afterwards. */
  giveBack(): void {
    for (const database of this.#lent.splice(0).reverse()) {
      if (spare.length < MAX_SPARE) spare.push(database);
      else database.close();
    }
  }
}
