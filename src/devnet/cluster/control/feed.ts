/** Listens to the events of one node whenever the node is up. */
import type { NodeEvent } from '../../../api/events.ts';
import { systemClock } from '../../../common/runtime/clock.ts';
import { sleep } from '../../../common/runtime/tasks.ts';
import type { ControlledDaemon } from './controlled-node.ts';

const RECONNECT_MS = 200;

export interface Feed {
  readonly onEvent: (event: NodeEvent) => void;
  /** Called when the stream is open. No event is missed from then on. */
  readonly onOpen: () => void;
  readonly onBreak: (error: unknown) => void;
}

/**
 * Follows the events until `signal` is aborted, and then resolves. If the stream breaks off earlier, it is opened
 * again.
 */
export async function followEvents(
  { client }: Pick<ControlledDaemon, 'client'>,
  signal: AbortSignal,
  feed: Feed,
): Promise<void> {
  while (!signal.aborted) {
    try {
      const events = await client.events();
      const close = (): void => events.close();
      signal.addEventListener('abort', close);
      if (signal.aborted) close();
      else feed.onOpen();
      for await (const event of events) feed.onEvent(event);
      signal.removeEventListener('abort', close);
    } catch (error) {
      if (!signal.aborted) feed.onBreak(error);
    }
    // If the signal is aborted meanwhile, the loop ends.
    await sleep(systemClock, RECONNECT_MS);
  }
}
