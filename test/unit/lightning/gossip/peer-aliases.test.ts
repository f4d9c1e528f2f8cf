import { expect, it, onTestFinished } from 'vitest';
import { decodeAlias, encodeAlias } from '../../../../protocols/gossip/node-announcement.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { StorageError } from '../../../../src/common/storage/database.ts';
import { PeerAliases } from '../../../../src/lightning/gossip/peer-aliases.ts';
import { idOf } from '../../../harness/node/bench.ts';

function setUp() {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  const errors: StorageError[] = [];
  const start = () =>
    new PeerAliases({
      database,
      hasLiveChannel: (nodeId) => nodeId === idOf('alice'),
      formerPeers: [idOf('bob')],
      onStorageError: (error) => errors.push(error),
    });
  return { database, errors, start };
}

it('keeps only the last alias, and only of peers that have or had a channel', () => {
  const { start } = setUp();
  const names = ['alice', 'bob', 'carol', 'dave'];
  const aliases = start();
  aliases.channelEnded(idOf('carol'));
  for (const name of names)
    for (const alias of ['earlier', name]) aliases.nodeForgotten(idOf(name), encodeAlias(alias));
  for (const kept of [aliases, start()]) {
    const found = names.map((name) => kept.get(idOf(name))).map((alias) => alias && decodeAlias(alias));
    expect(found).toEqual(['alice', 'bob', 'carol', undefined]);
  }
});

it('does not interrupt gossip if the disk is full', () => {
  const { database, errors, start } = setUp();
  const aliases = start();
  database.run = () => {
    throw new StorageError('storage_full', 'the disk is full');
  };
  aliases.nodeForgotten(idOf('bob'), encodeAlias('bob'));
  expect([errors.length, aliases.get(idOf('bob'))]).toEqual([1, encodeAlias('bob')]);
});
