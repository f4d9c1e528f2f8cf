/** Speaks to Core Lightning's JSON-RPC socket. */
import { connect } from 'node:net';
import { join, relative } from 'node:path';
import { z } from 'zod';
import { ForeignRefusal, unreachable } from '../driver.ts';

export const CLN = 'Core Lightning';

export type ClnCall = (method: string, params: object) => Promise<unknown>;

const answer = z.object({ result: z.unknown().optional(), error: z.object({ message: z.string() }).optional() });

/** Each call has a connection of its own: some take minutes, and answers come in the order of the requests. */
export function clnSocket(dataDir: string): ClnCall {
  const path = join(dataDir, 'regtest', 'lightning-rpc');
  return async (method, params) => {
    const { error, result } = await ask(path, JSON.stringify({ jsonrpc: '2.0', id: method, method, params }));
    if (error !== undefined) throw new ForeignRefusal(CLN, error.message);
    return result;
  };
}

async function ask(path: string, request: string): Promise<z.output<typeof answer>> {
  // The path of a socket may have some 100 bytes only.
  const near = relative(process.cwd(), path);
  const socket = connect({ path: near.length < path.length ? near : path });
  try {
    socket.setEncoding('utf8').write(request);
    let text = '';
    for await (const chunk of socket) {
      text += String(chunk);
      // An empty line ends an answer.
      if (text.endsWith('\n\n')) break;
    }
    return answer.parse(JSON.parse(text));
  } catch (error) {
    throw unreachable(CLN, error);
  } finally {
    socket.destroy();
  }
}
