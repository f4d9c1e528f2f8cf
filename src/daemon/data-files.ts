/** A data folder has a database for its node, and another for its tower. */
export const DATABASE_FILE = 'runnel.db';
export const TOWER_DATABASE_FILE = 'tower.db';
