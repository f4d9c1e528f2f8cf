/** Calls an HTTP API with little work for the client, which shares the cores with the nodes. `fetch` takes more. */
import { once } from 'node:events';
import { Agent, request, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { text } from 'node:stream/consumers';
import { ForeignRefusal } from '../../../../src/devnet/cluster/foreign/driver.ts';

/** An idle connection is closed before a server would close it, which could hit a request. */
const agent = new Agent({ keepAlive: true, timeout: 10_000 });

/** The function resolves with the answer's JSON, and rejects with `ForeignRefusal` for a status of failure. */
export function poster(title: string, port: number, headers: OutgoingHttpHeaders = {}) {
  return async (path: string, body: string): Promise<unknown> => {
    const sent = request({ host: '127.0.0.1', port, path, method: 'POST', headers, agent }).end(body);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const answer = await text(response);
    if (response.statusCode !== 200) throw new ForeignRefusal(title, answer.trim());
    return JSON.parse(answer);
  };
}
