/** Says what a daemon does while it lacks blocks. `SyncProgress` adds the time that is left. */
import { systemClock } from '../common/runtime/clock.ts';
import { answerWithin } from '../common/runtime/patience.ts';
import type { Tower } from '../features/tower/tower.ts';
import type { PeerBackupRestorer } from '../lightning/backup/peer-backup-restorer.ts';
import type { ChainFeed } from '../lightning/chain/chain-feed.ts';
import type { ChainFollower } from '../lightning/chain/chain-follower.ts';
import type { ChainConnection } from './chain-connection.ts';
import type { SyncStep } from './sync-progress.ts';

type Connection = Pick<ChainConnection, 'lack'> & { readonly chain: Pick<ChainConnection['chain'], 'light'> };

/** The parts of a node that read blocks. */
interface Reader {
  readonly feed: Pick<ChainFeed, 'height'>;
  readonly follower: Pick<ChainFollower, 'tip' | 'isCurrent'>;
  readonly peerStorage: { readonly restorer: Pick<PeerBackupRestorer, 'scannedHeight'> };
}

/** A running node that is fewer blocks behind is merely busy with the latest ones. */
const NOTABLE_BLOCKS = 6;
const TIP_PATIENCE_MS = 1_000;

const counted = (doing: string, height: number, targetHeight: number): SyncStep => ({
  doing,
  place: { height, targetHeight },
});

/** Says what the backend lacks, or returns undefined if it can be used. */
function backendStep({ lack, chain }: Connection): SyncStep | undefined {
  if (lack === undefined) return undefined;
  const isLight = chain.light !== undefined;
  const [, unit, height, target] = /^(block|header) ([0-9]+) of ([0-9]+)$/.exec(lack) ?? [];
  if (unit === undefined) return { doing: `waits for ${isLight ? 'Bitcoin peers' : 'bitcoind'}: ${lack}` };
  return counted(`${isLight ? 'downloads headers' : 'waits for bitcoind'}: block`, Number(height), Number(target));
}

/** Says what a node does that is not up yet, such as `waits for bitcoind: block 7 of 216`. */
export async function startStep(connection: Connection, { feed, follower }: Reader): Promise<SyncStep> {
  const lacking = backendStep(connection);
  if (lacking !== undefined) return lacking;
  const isLight = connection.chain.light !== undefined;
  const tip = await follower.tip();
  if (tip === undefined)
    return { doing: isLight ? 'waits for Bitcoin peers' : 'waits for bitcoind, which does not answer' };
  // After a crash the backend may lack blocks that the node has read already.
  if (tip.height < feed.height)
    return counted(`waits for ${isLight ? 'Bitcoin peers' : 'bitcoind'}: block`, tip.height, feed.height);
  return counted('reads the chain: block', feed.height, tip.height);
}

/** Says which blocks a node reads that is up: those that came while its machine slept, or old ones for a restore. */
export async function runningStep({ feed, follower, peerStorage }: Reader): Promise<SyncStep | undefined> {
  const tip = follower.isCurrent ? undefined : await follower.tip();
  const height = peerStorage.restorer.scannedHeight;
  const scan =
    height === undefined ? undefined : counted('searches the chain for lost channels: block', height, feed.height);
  return catchingUp(feed.height, tip?.height) ?? scan;
}

/** Says what a tower without a node does while it lacks blocks. It is up before it has read those that it missed. */
export async function towerStep(
  connection: Pick<ChainConnection, 'lack' | 'chain'>,
  tower: Pick<Tower, 'tip' | 'isCurrent'>,
  isUp: boolean,
): Promise<SyncStep | undefined> {
  if (!isUp) return backendStep(connection) ?? { doing: 'waits for its chain' };
  if (tower.isCurrent) return undefined;
  const best = await answerWithin(
    systemClock,
    TIP_PATIENCE_MS,
    connection.chain.tip().catch(() => undefined),
  );
  return catchingUp(tower.tip?.height ?? 0, best?.height);
}

const catchingUp = (height: number, bestHeight = 0): SyncStep | undefined =>
  bestHeight - height < NOTABLE_BLOCKS ? undefined : counted('reads the chain: block', height, bestHeight);
