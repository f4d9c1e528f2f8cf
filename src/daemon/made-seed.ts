import { hexOf } from '../../protocols/hex.ts';
import type { Database } from '../common/storage/database.ts';

type Origin = 'new' | 'found' | 'restored';

/**
 * Returns where the seed comes from, as far as the node's money is concerned. A first start makes the seed and may end
 * before it reaches the chain. The next start then finds a seed that is still new: it has no UTXOs or channels yet.
 */
export function originOfSeed(database: Database, nodeId: Uint8Array, origin: Origin): Origin {
  database.migrate('seed', [
    { name: 'seeds made here', sql: 'CREATE TABLE made_seeds (node_id TEXT PRIMARY KEY) STRICT;' },
  ]);
  const id = hexOf(nodeId);
  if (origin === 'new') database.run('INSERT INTO made_seeds (node_id) VALUES (?)', id);
  const isMade = database.get('SELECT node_id FROM made_seeds WHERE node_id = ?', id) !== undefined;
  return origin === 'found' && isMade ? 'new' : origin;
}
