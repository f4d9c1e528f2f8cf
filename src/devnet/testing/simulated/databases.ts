import { BLANK_IMAGE, imageOf, restoreImage, type DatabaseImage } from '../../../adapters/sqlite/database-image.ts';
import { openRewindable } from '../../../adapters/sqlite/sqlite-database.ts';
import type { Database, Migration, RewindableDatabase } from '../../../common/storage/database.ts';
import { ChecksummedDatabase } from '../../../common/storage/row-checksums/checksummed-database.ts';
import { NODE_CHECKSUMS, NODE_MIGRATIONS } from '../../../features/all/node.ts';

/** This many databases wait for the next mesh, which is enough for the largest topology. */
const MAX_SPARE = 100;

interface Loan {
  readonly database: RewindableDatabase;
  /** The database has its mark where it held this image. */
  marked?: DatabaseImage | undefined;
}

const spare: Loan[] = [];
/** The image of a new node's database. */
let migrated: DatabaseImage | undefined;

/**
 * Lends databases in memory to one mesh, and passes them on to the next. Closing them would free nothing: the driver keeps
 * a connection until the garbage collector has met its last statement, and the collector does not see how large it is.
 */
export class DatabaseLoans {
  readonly #lent: Loan[] = [];

  /** Returns a database that holds the image, or that of a new node. */
  take(image = migrated): Database {
    const { database, marked } = spareFor(image) ?? { database: openRewindable() };
    const loan: Loan = { database };
    this.#lent.push(loan);
    const isAtMark = database.rewind();
    if (image !== undefined && (image !== marked || !isAtMark)) load(database, image);
    loan.marked = image ?? migrate(database);
    database.mark();
    return database;
  }

  /** Tells whether a database began as that of a new node, and so has these migrations without a look at it. */
  hasMigrated(database: Database, component: string, migrations: readonly Migration[]): boolean {
    const isNew = this.#lent.some((loan) => loan.database === database && loan.marked === migrated);
    return isNew && NODE_MIGRATIONS[component] === migrations;
  }

  /** Takes all databases back. Nobody may use them afterwards. */
  giveBack(): void {
    for (const loan of this.#lent.splice(0)) {
      if (spare.length < MAX_SPARE) spare.push(loan);
      else loan.database.close();
    }
  }
}

/** The image may have a flipped bit, which CHECK constraints do not stop on a disk. */
function load(database: Database, image: DatabaseImage): void {
  database.run('PRAGMA ignore_check_constraints = ON');
  restoreImage(database, image);
  database.run('PRAGMA ignore_check_constraints = OFF');
}

/** Prefers a database that began with this image: to rewind it costs a fraction of loading the image. */
function spareFor(image: DatabaseImage | undefined): Loan | undefined {
  const place = spare.findIndex((loan) => loan.marked === image);
  return spare.splice(Math.max(place, 0), 1)[0];
}

/** Makes the database that of a new node, and returns its image. */
function migrate(database: Database): DatabaseImage {
  restoreImage(database, BLANK_IMAGE);
  for (const [component, migrations] of Object.entries(NODE_MIGRATIONS)) database.migrate(component, migrations);
  new ChecksummedDatabase(database, NODE_CHECKSUMS).cover();
  return (migrated = imageOf(database));
}
