/** Offers one event to one relay that a zap's sender has named. */
import type { Tasks } from '../../../common/runtime/tasks.ts';
import { hasEvent, listIn, quoted } from '../../nwc/nostr-formats.ts';
import type { NostrTransport } from '../../nwc/transport.ts';

/** Reaches relays that an attacker may have named. `open` must refuse private addresses. */
export interface ZapRelays extends Pick<NostrTransport, 'open'> {
  /** Returns false if the URL alone shows that `open` would fail. */
  mayReach(url: string): boolean;
}

export const ANSWER_MS = 10_000;
/** A relay may send a greeting, a challenge or pings before its answer. */
const MAX_MESSAGES = 8;

export interface Outcome {
  /** Absent if the relay has the event. */
  readonly problem?: string;
  readonly isFinal: boolean;
}

/** Never rejects. The socket is closed when this resolves, which it also does when `tasks` stop. */
export function offerEvent(
  relays: ZapRelays,
  tasks: Tasks,
  url: string,
  event: { readonly id: string },
): Promise<Outcome> {
  return new Promise((resolve) => {
    let numMessages = 0;
    let cancelTimer = (): void => {};
    const fail = (problem: string): void => end({ problem, isFinal: false });
    const onStop = (): void => fail('the node is stopping');
    function end(outcome: Outcome): void {
      cancelTimer();
      tasks.signal.removeEventListener('abort', onStop);
      socket.close();
      resolve(outcome);
    }
    const socket = relays.open(url, {
      onOpen() {
        cancelTimer = tasks.after(ANSWER_MS, () => fail('it does not answer'));
        socket.send(JSON.stringify(['EVENT', event]));
      },
      onMessage(text) {
        const [type, id, isAccepted, reason] = listIn(text);
        if (type === 'OK' && id === event.id) end(outcomeOf(isAccepted === true, quoted(reason)));
        else if (++numMessages >= MAX_MESSAGES) fail('it sends other messages, and no answer');
      },
      onClose: (reason) => fail(quoted(reason)),
    });
    tasks.signal.addEventListener('abort', onStop);
  });
}

/** NIP-01, "From relay to client": only these two prefixes name a cause that may pass. */
function outcomeOf(isAccepted: boolean, reason: string): Outcome {
  if (hasEvent(isAccepted, reason)) return { isFinal: true };
  return { problem: `it refused the event: ${reason}`, isFinal: !/^(rate-limited|error):/.test(reason) };
}
