/** Downloads the static channel backup. The node cannot know who keeps a copy, so the browser notes its own. */
import { signal } from '@preact/signals';
import { isOpen } from '../../../../machines/channel/lifecycle.ts';
import type { NodeClient, Output } from '../api/types.ts';
import { download } from '../lib/download.ts';
import { counted } from '../lib/text.ts';
import { nowMs } from '../state/clock.ts';
import { ActionButton } from '../ui/action.tsx';

type Downloads = Readonly<Record<string, { readonly timeMs: number; readonly channelIds: readonly string[] }>>;

const KEY = 'runnel-backups';
const stored = (): Downloads => JSON.parse(localStorage.getItem(KEY) ?? '{}') as Downloads;
const downloads = signal(stored());

/** Returns when this browser last downloaded a node's backup, and how many of today's channels that file lacks. */
export function lastDownload({ nodeId, liquidity }: Output<'overview'>) {
  const { timeMs, channelIds = [] } = downloads.value[nodeId] ?? {};
  const missing = liquidity.filter(({ state, channelId }) => isOpen(state) && !channelIds.includes(channelId));
  return { timeMs, numMissing: missing.length };
}

export function DownloadBackup({ client }: { readonly client: NodeClient }) {
  const act = async (): Promise<string> => {
    const { backup } = await client.call('exportbackup', {});
    const { nodeId, channels } = await client.call('verifybackup', { backup });
    download('channel.backup', backup);
    const channelIds = channels.map(({ channelId }) => channelId);
    downloads.value = { ...stored(), [nodeId]: { timeMs: nowMs(), channelIds } };
    localStorage.setItem(KEY, JSON.stringify(downloads.value));
    return `The backup has ${counted(channels.length, 'channel')}. Store it on a different machine from the node`;
  };
  return (
    <ActionButton class="primary" act={act}>
      Download the backup
    </ActionButton>
  );
}
