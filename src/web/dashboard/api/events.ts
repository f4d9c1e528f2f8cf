/**
 * Receives the one stream of events that updates all views. A lost stream is opened again. The views are told, since
 * they have missed the events in between.
 */
import { effect, signal } from '@preact/signals';
import { systemClock } from '../../../common/runtime/clock.ts';
import { backoff, Tasks } from '../../../common/runtime/tasks.ts';
import { ApiFailure } from './failure.ts';
import { send } from './request.ts';
import { token } from './session.ts';
import type { ClusterMesh, NodeEvent } from './types.ts';

export type Connection = 'connecting' | 'live' | 'lost';
export const connection = signal<Connection>('connecting');
/** Grows with each connection. Data from before the present connection may be out of date. */
export const generation = signal(0);

export type EventListener = (event: NodeEvent, node: string | undefined) => void;
const listeners = new Set<EventListener>();
const meshListeners = new Set<(mesh: ClusterMesh) => void>();

/** Calls `listener` for each event. The returned function ends this. */
export function onEvent(listener: EventListener): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function onMesh(listener: (mesh: ClusterMesh) => void): () => void {
  meshListeners.add(listener);
  return () => meshListeners.delete(listener);
}

/**
 * Calls `listener` after each new connection, but not for one that is already open. The returned function ends this.
 */
export function onReconnected(listener: () => void): () => void {
  let isFirst = true;
  return generation.subscribe(() => {
    if (!isFirst) listener();
    isFirst = false;
  });
}

const FIRST_WAIT_MS = 500;
const LONGEST_WAIT_MS = 15_000;

export interface EventSource {
  readonly stream: '/v1/events' | '/cluster/events';
  /**
   * This path is requested before each connection. If the token is wrong, its status 401 leads to the form for a token.
   * A refused WebSocket does not show its status.
   */
  readonly probe: string;
}

/** Keeps the stream open as long as there is a token. Call this only once. */
export function keepConnected(source: EventSource): void {
  effect(() => {
    const current = token.value;
    return current === undefined ? undefined : connect(source, current);
  });
}

function connect({ stream, probe }: EventSource, withToken: string): () => void {
  let socket: WebSocket | undefined;
  const tasks = new Tasks(systemClock);
  let wait = FIRST_WAIT_MS;

  const open = (): void => {
    socket = new WebSocket(`${location.protocol.replace('http', 'ws')}//${location.host}${stream}`, [
      'runnel',
      `token.${withToken}`,
    ]);
    socket.addEventListener('open', () => {
      wait = FIRST_WAIT_MS;
      connection.value = 'live';
      generation.value++;
    });
    socket.addEventListener('message', ({ data }) => dispatch(String(data)));
    socket.addEventListener('close', later);
  };
  const later = (): void => {
    if (tasks.isStopped) return;
    connection.value = 'lost';
    // A random part of the delay keeps all tabs of a node from connecting at the same moment.
    tasks.after(wait * (0.75 + Math.random() / 2), attempt, 'retry');
    wait = backoff(wait, LONGEST_WAIT_MS);
  };
  const attempt = (): void => {
    send('GET', probe).then(
      () => tasks.isStopped || open(),
      // The server knows a restricted token that may not read this path, and sends it the events that it may hear.
      (error) => tasks.isStopped || (error instanceof ApiFailure && error.code === 'right_missing' ? open() : later()),
    );
  };
  const hurry = (): void => {
    if (document.hidden || tasks.timeOf('retry') === undefined) return;
    tasks.cancel('retry');
    attempt();
  };

  connection.value = 'connecting';
  document.addEventListener('visibilitychange', hurry);
  window.addEventListener('online', hurry);
  attempt();
  return () => {
    tasks.stop();
    document.removeEventListener('visibilitychange', hurry);
    window.removeEventListener('online', hurry);
    socket?.close();
  };
}

/** Gives one message of the stream to the listeners. */
export function dispatch(text: string): void {
  const message = JSON.parse(text) as NodeEvent | { node: string; event: NodeEvent } | { mesh: ClusterMesh };
  if ('mesh' in message) for (const listener of meshListeners) listener(message.mesh);
  else if ('event' in message) for (const listener of listeners) listener(message.event, message.node);
  else for (const listener of listeners) listener(message, undefined);
}
