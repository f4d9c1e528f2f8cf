import { expect, it } from 'vitest';
import { createPeerStorageActor, type PeerStorageEvent } from '../../../../machines/backup/peer-storage.machine.ts';

const [timer, changed, restored] = [{ type: 'timer' }, { type: 'changed' }, { type: 'restored' }] as const;
const returned = (isNeeded: boolean) => ({ type: 'returned', isNeeded }) as const;
const [moment, offer] = [{ type: 'wait', delayMs: 2_000 }, { type: 'offer' }];

it.each<[string, PeerStorageEvent[], object[]]>([
  ['is taken as missing if the peer returns none', [changed, timer], [{ type: 'forget' }, offer]],
  ['is replaced two seconds after its return', [returned(false), timer], [moment, offer]],
  ['stays while it has channels that this node lacks', [returned(true), returned(false), changed, timer], []],
  ['is replaced once these are restored', [returned(true), restored, timer], [moment, offer]],
  [
    'is replaced once for changes that come together',
    [returned(false), timer, changed, changed, timer],
    [moment, offer, moment, offer],
  ],
])('a peer storage backup is awaited for ten seconds, and %s', (_, events, expected) => {
  const effects: object[] = [];
  const actor = createPeerStorageActor((effect) => void effects.push(effect));
  for (const event of [{ type: 'connected' } as const, ...events]) actor.send(event);
  expect(effects).toEqual([{ type: 'wait', delayMs: 10_000 }, ...expected]);
});
