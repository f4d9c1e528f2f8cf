/** What a node may expect of the server that keeps its log. */
import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { Append, LogStore, Snapshot } from '../../src/features/failover/log-store.ts';
import { recordAt } from '../../src/features/failover/record.ts';

const snapshotAt = (id: string, { position, hash }: { position: number; hash: string }): Snapshot => ({
  id,
  position,
  hash,
  digest: 'digest',
  chunks: 1,
  bytes: 3,
});

/** `open` returns two connections to the log of a node that has none yet. */
export function logStoreCompliance(open: () => Promise<readonly [LogStore, LogStore]>): void {
  async function begun() {
    const [store, other] = await open();
    expect((await store.look()).head).toBeUndefined();
    await store.putChunk('first', 0, Uint8Array.of(1, 2, 3));
    const start = {
      snapshot: snapshotAt('first', { position: 1, hash: '00' }),
      writer: 'w',
      leader: 'a',
      isDoubted: false,
    };
    expect(await store.begin(start, undefined)).toBe(true);
    expect(await claim(store, 'a')).toBe(true);
    return { store, other, start };
  }

  async function claim(store: LogStore, writer: string): Promise<boolean> {
    const { head, history } = await store.look();
    return store.claim({ seen: head!, history, writer, leader: writer, lease: 'held', isDoubted: false });
  }

  /** Returns an append that fits the log as it is now. */
  async function next(store: LogStore, ...sizes: number[]): Promise<Append> {
    const { head, history } = await store.look();
    const { epoch, writer, tip: after } = head!;
    const records = sizes.map((size) => new Uint8Array(randomBytes(size)));
    const { position, hash } = sizes.length === 0 ? after : recordAt(after.position + sizes.length, records.at(-1)!);
    const tip = { position, hash };
    return { epoch, writer, history, after, records, tip, acknowledged: after, lease: 'held', isDoubted: false };
  }

  describe('as the store of a log', () => {
    it('returns records as they were appended, with their hashes', async () => {
      const { store, other } = await begun();
      const append = await next(store, 40, 100_000, 41);
      expect(await store.append(append)).toBe(true);
      expect((await other.recordsAfter(1)).map((record) => Buffer.from(record))).toEqual(
        append.records.map((record) => Buffer.from(record)),
      );
      expect(await other.recordsAfter(4)).toEqual([]);
      expect([await other.hashAt(1), await other.hashAt(4), await other.hashAt(5)]).toEqual([
        '00',
        append.tip.hash,
        undefined,
      ]);
      expect((await other.look()).head).toMatchObject({
        epoch: 1,
        tip: append.tip,
        acknowledged: append.after,
        bytesSinceSnapshot: 100_081,
      });
    });

    it('counts an append without records as a beat, and takes no record twice', async () => {
      const { store } = await begun();
      const { beat } = (await store.look()).head!;
      expect(await store.append(await next(store))).toBe(true);
      const append = await next(store, 50);
      expect([await store.append(append), await store.append(append)]).toEqual([true, false]);
      expect((await store.look()).head!.beat).toBe(beat + 2);
    });

    it.each([{ epoch: 0 }, { writer: 'b' }, { history: 'another' }, { after: { position: 1, hash: '01' } }])(
      'refuses an append with %o',
      async (wrong) => {
        const { store } = await begun();
        expect(await store.append({ ...(await next(store, 50)), ...wrong })).toBe(false);
        expect(await store.recordsAfter(1)).toEqual([]);
      },
    );

    it('lets exactly one of an append and a claim succeed, in 300 races', async () => {
      const { store, other } = await begun();
      for (let race = 0; race < 300; race++) {
        const append = await next(store, 50);
        const { head, history } = await other.look();
        const rivals = [
          () => store.append(append),
          () => other.claim({ seen: head!, history, writer: `w${race}`, leader: 'b', lease: 'held', isDoubted: false }),
        ];
        const outcomes = await Promise.all((race % 2 === 0 ? rivals : rivals.toReversed()).map((rival) => rival()));
        expect(outcomes.toSorted()).toEqual([false, true]);
      }
    });

    it('prunes behind the former snapshot, but not for a former leader', async () => {
      const { store, other } = await begun();
      const publish = async (id: string, epoch: number): Promise<boolean> => {
        const append = await next(store, 50, 50);
        await store.append(append);
        await store.putChunk(id, 0, Uint8Array.of(7));
        return store.publish(snapshotAt(id, append.tip), epoch);
      };
      expect([await publish('second', 1), await publish('third', 1)]).toEqual([true, true]);
      expect([await store.hashAt(2), await store.chunk('second', 0)]).toEqual([undefined, undefined]);
      expect(await store.hashAt(3)).toBeDefined();
      await claim(other, 'b');
      expect(await publish('late', 1)).toBe(false);
      expect([...(await store.chunk('third', 0))!]).toEqual([7]);
    });

    it('begins again only over the head that was seen', async () => {
      const { store, start } = await begun();
      const { head: old } = await store.look();
      await store.append(await next(store, 50));
      const again = { ...start, snapshot: snapshotAt('again', { position: 3, hash: '03' }) };
      expect([await store.begin(again, undefined), await store.begin(again, old)]).toEqual([false, false]);
      expect(await store.begin(again, (await store.look()).head)).toBe(true);
      expect((await store.look()).head).toMatchObject({ epoch: 2, lease: 'free', tip: { position: 3, hash: '03' } });
      expect([await store.hashAt(2), await store.chunk('first', 0)]).toEqual([undefined, undefined]);
    });

    it('shuts out the leader for a rollback, which stays noted until a claim or a new log', async () => {
      const { store, other, start } = await begun();
      const rollback = { position: 9, hash: '09', machine: 'b' };
      const append = await next(store, 50);
      const seen = (await other.look()).head!;
      expect([await other.noteRollback(seen, rollback), await other.noteRollback(seen, rollback)]).toEqual([
        true,
        false,
      ]);
      expect(await store.append(append)).toBe(false);
      expect((await store.look()).head).toMatchObject({ epoch: 2, tip: seen.tip, rollback });
      expect((await store.look()).head!.snapshot).toEqual(seen.snapshot);
      await claim(store, 'a');
      expect((await store.look()).head!.rollback ?? undefined).toBeUndefined();
      expect(await other.noteRollback((await other.look()).head!, rollback)).toBe(true);
      expect(await store.begin(start, (await store.look()).head)).toBe(true);
      expect((await store.look()).head!.rollback ?? undefined).toBeUndefined();
    });

    it('lists a standby until it leaves', async () => {
      const { store, other } = await begun();
      for (const position of [1, 2]) await other.report({ id: 'x', name: "b'; --", position });
      expect((await store.look()).standbys).toEqual([{ id: 'x', name: "b'; --", position: 2 }]);
      await other.report({ id: 'x', name: 'b', position: undefined });
      expect((await store.look()).standbys).toEqual([]);
    });
  });
}
