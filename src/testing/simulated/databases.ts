import { BLANK_IMAGE, imageOf, restoreImage, type DatabaseImage } from '../../storage/database-image.ts';
import { openDatabase, type Database, type Migration } from '../../storage/database.ts';

/** This many databases wait for the next mesh, which is enough for the largest topology. */
const MAX_SPARE = 100;

const spare: Database[] = [];
/** The migrations that nodes have asked for, by component, and the image of a database that has seen only these. */
const asked = new Map<string, readonly Migration[]>();
let migrated: DatabaseImage | undefined;

/**
 * Lends databases in memory to one mesh, and passes them on to the next. Closing them would free nothing: libsql keeps
 * a connection until the garbage collector has met its last statement, and the collector does not see how large it is.
 */
export class DatabaseLoans {
  readonly #lent: Database[] = [];

  /** Returns a database that holds the image, or that of a new node. */
  take(image?: DatabaseImage): Database {
    const database = spare.pop() ?? openDatabase({ path: ':memory:' });
    this.#lent.push(database);
    const known = image ?? migrated;
    restoreImage(database, known ?? BLANK_IMAGE);
    if (known === undefined) {
      for (const [component, migrations] of asked) database.migrate(component, migrations);
      migrated = imageOf(database);
    }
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

/** Has the databases of later nodes begin with these migrations done. They would cost a third of a mesh's start. */
export function learnMigrations(component: string, migrations: readonly Migration[]): void {
  if (!asked.has(component)) migrated = undefined;
  asked.set(component, migrations);
}
