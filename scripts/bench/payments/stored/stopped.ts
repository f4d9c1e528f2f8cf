import { reconnect } from '../nodes/channels.ts';
import type { Member } from '../nodes/member.ts';

/** Starts the nodes of a line again, and resolves once they can use their channels. */
export type StartAgain = () => Promise<Member[]>;

/** Stops a line of Runnel's nodes. It can then be started any number of times, if it is stopped in between. */
export async function stopAll(members: readonly Member[]): Promise<StartAgain> {
  const starts = await Promise.all(
    members.map((member) => member.stop?.() ?? Promise.reject(new Error(`${member.name} cannot be stopped`))),
  );
  return async () => {
    const started = await Promise.all(starts.map((start) => start()));
    await reconnect(started);
    return started;
  };
}
