/** Passes the API's WebSockets through the proxy: the stream of events, and the stream of calls. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { WebSocket, WebSocketServer } from 'ws';
import type { ErrorBody } from '../../../api/errors.ts';
import { CALLS_PATH } from '../../../api/request-limits.ts';
import { rawAnswer } from '../../../daemon/http/unreadable-requests.ts';
import { contract, type MethodName } from '../../../features/all/contract.ts';
import { readFrame, type Item } from '../../../sdk/client/frames.ts';
import type { Answer, EventJson, NodeFaults } from './node-faults.ts';

/** RFC 6455, "Defined Status Codes": these stand for a close without a code, and must not be sent. */
const UNSENT_CLOSE_CODES = new Set([1005, 1006]);

export interface Upgrade {
  readonly asked: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
  /** The node is to get these headers. */
  readonly headers: IncomingHttpHeaders;
}

/** Opens the same stream at the node, and accepts the app's only if the node does. */
export async function proxyStream(target: URL, upgrade: Upgrade, faults: NodeFaults): Promise<void> {
  const { asked, socket, head, headers } = upgrade;
  await faults.restarted;
  if (socket.destroyed) return;
  const path = asked.url ?? '/';
  const protocols = headers['sec-websocket-protocol']?.split(',').map((protocol) => protocol.trim());
  const passed = Object.entries(headers).filter(([header]) => !header.startsWith('sec-websocket-'));
  const node = new WebSocket(`ws://${target.host}/${path.replace(/^\//, '')}`, protocols, {
    headers: Object.fromEntries(passed),
    perMessageDeflate: false,
  });
  socket.on('close', () => node.terminate());
  node.on('error', () => socket.destroy());
  node.once('unexpected-response', (_, response) => {
    text(response)
      .then((body) => rawAnswer({ status: response.statusCode ?? 0, body: JSON.parse(body) as ErrorBody }))
      .then(
        (refusal) => socket.end(refusal, () => socket.destroy()),
        () => socket.destroy(),
      );
  });
  node.once('open', () => {
    const server = new WebSocketServer({ noServer: true, handleProtocols: () => node.protocol || false });
    server.handleUpgrade(asked, socket, head, (app) => {
      app.on('error', () => app.terminate());
      const drained = (path.split('?')[0] === CALLS_PATH ? passCalls : passEvents)(app, node, faults);
      node.on('close', (code, reason) => {
        void drained().then(() => (UNSENT_CLOSE_CODES.has(code) ? app.terminate() : app.close(code, reason)));
      });
    });
  });
}

/** Passes messages both ways. The function that it returns resolves once the app was sent all that came so far. */
type Pass = (app: WebSocket, node: WebSocket, faults: NodeFaults) => () => Promise<unknown>;

const passEvents: Pass = (app, node, faults) => {
  let passed: Promise<void> = Promise.resolve();
  let isBroken = false;
  app.on('message', (data, binary) => node.send(data, { binary }));
  node.on('message', (data) => {
    if (isBroken) return;
    const event = String(data);
    const times = faults.event(JSON.parse(event) as EventJson);
    isBroken = times === 0;
    const { eventsMayPass } = faults;
    passed = Promise.all([passed, eventsMayPass]).then(() => {
      if (times === 0) app.terminate();
      for (let time = 0; time < times; time++) app.send(event);
    });
  });
  return () => passed;
};

const passCalls: Pass = (app, node, faults) => {
  const waiting = new Map<number, (answer: Item & Answer) => void>();
  const carry = async (call: Item, name: MethodName): Promise<void> => {
    const forward = (): Promise<Item & Answer> =>
      new Promise((resolve, reject) => {
        const lose = (): void => reject(new Error('the stream of calls ended'));
        if (app.readyState !== WebSocket.OPEN || node.readyState !== WebSocket.OPEN) return lose();
        node.once('close', lose);
        waiting.set(call.id, (answer) => {
          node.off('close', lose);
          resolve(answer);
        });
        node.send(JSON.stringify([call]));
      });
    const answer = await faults.call(name, forward);
    if (answer === undefined) app.terminate();
    else app.send(JSON.stringify([answer]));
  };
  node.setMaxListeners(0);
  app.on('message', (data, binary) => {
    const calls = binary ? undefined : readFrame(String(data));
    // The node itself says what is wrong with a frame or a call.
    if (calls === undefined) return node.send(data, { binary });
    for (const call of calls) {
      const { method } = call;
      if (typeof method !== 'string' || !Object.hasOwn(contract, method)) node.send(JSON.stringify([call]));
      else carry(call, method as MethodName).catch(() => app.terminate());
    }
  });
  node.on('message', (data) => {
    for (const answer of readFrame(String(data)) ?? []) {
      const resolve = waiting.get(answer.id);
      waiting.delete(answer.id);
      if (resolve === undefined) app.send(JSON.stringify([answer]));
      else resolve(answer);
    }
  });
  return () => faults.restarted;
};
