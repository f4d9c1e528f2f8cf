import { messageOf, NetworkError } from '../../lightning/network/errors.ts';

/** Finds the operating system's message in the text of libp2p's error. */
const SYSTEM_ERROR = /listen (E[A-Z]+): ([^\n]*?)(?: (\S+):(\d+))?(?:\n|$)/g;

/** Says in one line why the node cannot listen at its addresses. Most often the port is in use. */
export function listenError(listen: readonly string[], error: unknown): NetworkError {
  const text = messageOf(error);
  const found = [...text.matchAll(SYSTEM_ERROR)].map(([, code = '', reason = '', host, port]) => {
    if (code === 'EADDRINUSE' && port !== undefined) return `port ${port} of ${host} is in use by another program`;
    return host === undefined ? reason : `cannot listen at ${host}:${port}: ${reason}`;
  });
  const why = found.length > 0 ? [...new Set(found)].join('; ') : text.split('\n', 1)[0];
  return new NetworkError(
    'listen_failed',
    `could not listen on ${listen.join(', ')}: ${why}`,
    { listen },
    { cause: error },
  );
}
