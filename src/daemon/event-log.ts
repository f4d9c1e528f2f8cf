import { hasEnded } from '../../machines/channel/lifecycle.ts';
import { encodeJson } from '../../protocols/json.ts';
import { EventHub, type NodeEvent } from '../api/events.ts';
import type { Logger } from '../common/logging.ts';
import { systemClock } from '../common/runtime/clock.ts';
import { RateLimiter } from '../common/runtime/rate-limiter.ts';

/** These events come often, and so are logged at level `debug` only. The event `payment` has what a purchase cost. */
const DETAILS: ReadonlySet<NodeEvent['type']> = new Set(['block', 'htlc', 'message', 'purchase', 'sale']);

/** A node may make a thousand payments a second. Of those that go well, so many events a second are logged at `info`. */
const ROUTINE_EVENTS_A_SECOND = 20;

function isRoutine(event: NodeEvent): boolean {
  if (event.type === 'payment') return event.status !== 'failed' && event.attempt <= 1;
  return event.type === 'invoice' && (event.status === 'open' || event.status === 'paid');
}

/** Anybody can connect and leave. So many of these events are logged at `info`. */
const PEER_EVENTS = { burst: 1_000, perSecond: 1 };

/** Logs the API's events. Changes of balances are details too. */
export function eventLog(logger: Logger): (event: NodeEvent) => void {
  const states = new Map<string, string>();
  let routine = { second: 0, count: 0 };
  const isOneTooMany = ({ timeMs }: NodeEvent): boolean => {
    const second = Math.floor(timeMs / 1_000);
    if (second !== routine.second) routine = { second, count: 0 };
    if (routine.count++ === ROUTINE_EVENTS_A_SECOND)
      logger.info('further successful payments and invoices in this second are logged at level debug');
    return routine.count > ROUTINE_EVENTS_A_SECOND;
  };
  const peerEvents = new RateLimiter(systemClock, PEER_EVENTS, 1);
  const isDetail = (event: NodeEvent): boolean => {
    if (event.type === 'peer') return !peerEvents.take('all');
    if (isRoutine(event)) return isOneTooMany(event);
    if (event.type !== 'channel') return DETAILS.has(event.type);
    const { channelId, state, stateValue, connection, shortChannelId, error } = event;
    const { lifecycle, announcement } = typeof stateValue === 'object' ? stateValue : {};
    const text = encodeJson({ lifecycle, announcement, connection, shortChannelId, error });
    const isSame = states.get(channelId) === text;
    if (hasEnded(state)) states.delete(channelId);
    else states.set(channelId, text);
    return isSame;
  };
  return (event) => {
    const level = isDetail(event) ? 'debug' : 'info';
    if (!logger.isLevelEnabled(level)) return;
    const { timeMs: _timeMs, type, ...fields } = event;
    logger[level](fields, type);
  };
}

/** Returns the hub for a daemon's events, which writes them to the log. */
export function loggedEvents(logger: Logger): EventHub {
  const events = new EventHub((error) => logger.error({ err: error }, 'an event listener failed'));
  events.subscribe(eventLog(logger));
  return events;
}
