// @module-tag long
import { expect, test } from 'vitest';
import { Hangup } from '../../../../src/common/hangup.ts';
import { towerCalls } from '../../../../src/features/lnd/calls/towers.ts';
import type { Call } from '../../../../src/features/lnd/method.ts';
import { Hosted, sessionsAt } from '../../../harness/towers/hosted.ts';

test('ListTowers counts the backups that the tower has in each session', async () => {
  const hosted = await Hosted.watched('listed');
  await hosted.pay(800_000_000n);
  await hosted.pay();
  const call: Pick<Call, 'node' | 'hangup' | 'schedule' | 'permissions'> = {
    permissions: new Set(['offchain:read', 'offchain:write']),
    node: hosted.guarded.bob.node,
    hangup: new Hangup(),
    schedule: queueMicrotask,
  };
  const list = (includeSessions: boolean) => towerCalls[0]!.run({ includeSessions } as never, call as Call);
  const sessions = sessionsAt(hosted.guarded.attic).map((numBackups) => ({ numBackups, numPendingBackups: 0 }));
  const pubkey = hosted.standing.address.publicKey;
  expect(await list(true)).toMatchObject({ towers: [{ pubkey, sessionInfo: [{ numSessions: 2, sessions }] }] });
  expect(await list(false)).toMatchObject({ towers: [{ numSessions: 2, sessions: [] }] });

  // The key in a tower's URI admits whoever knows it.
  const restricted = { ...call, caller: { can: ['read', 'pay'] } };
  for (const reader of [restricted, { ...call, permissions: new Set(['offchain:read']) }]) {
    const listed = await towerCalls[0]!.run({} as never, reader as never);
    expect(listed).toMatchObject({ towers: [{ pubkey: { length: 33 }, addresses: [], numSessions: 2 }] });
    expect(listed).not.toMatchObject({ towers: [{ pubkey }] });
  }
});
