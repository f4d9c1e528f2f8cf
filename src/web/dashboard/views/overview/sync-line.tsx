import type { Output } from '../../api/types.ts';
import { harmless } from '../../lib/text.ts';

/** Shows how far a daemon has come that lacks blocks, and how long it still needs. */
export function SyncLine({ sync, daemon }: { readonly sync: Output<'overview'>['sync']; readonly daemon: string }) {
  if (sync === undefined) return null;
  return (
    <p class="sync">
      <progress aria-label="Syncing" max={100} {...(sync.percent !== undefined && { value: sync.percent })} />
      <span>
        The {daemon} {harmless(sync.text, 500)}.
      </span>
    </p>
  );
}
