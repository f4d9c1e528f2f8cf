/** Made by a model. Much can happen while a long call waits for its token's earlier ones. */
import { once } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { Answerer } from '../../src/api/answerer.ts';
import { ApiError } from '../../src/api/errors.ts';
import { EventHub } from '../../src/api/events.ts';
import type { Token } from '../../src/api/tokens/token.ts';
import { Hangup } from '../../src/common/hangup.ts';
import { systemClock } from '../../src/common/runtime/clock.ts';
import { createApiServer } from '../../src/daemon/http/server.ts';
import { contract } from '../../src/features/all/contract.ts';
import { exampleOutput, TOKEN } from '../harness/api/fake-node.ts';
import { fake, fakeLogger } from '../harness/fakes.ts';

/** Its `graph` takes until `finish` is called. */
function slowNode() {
  const { promise, resolve: finish } = Promise.withResolvers<void>();
  const graph = vi.fn(() => promise.then(() => exampleOutput('graph')));
  const events = new EventHub();
  return { graph, finish, events, answerer: new Answerer(contract, fake({ graph }), events, systemClock) };
}

it('builds no response for a caller that has disconnected while it waited', async () => {
  const { graph, finish, answerer } = slowNode();
  const [staying, leaving] = [new Hangup(), new Hangup()];
  const calls = [staying, leaving, staying].map((hangup) =>
    answerer.answer({ name: 'graph', json: {}, caller: undefined, hangup }),
  );
  leaving.announce();
  finish();
  expect((await Promise.allSettled(calls)).map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
  expect(graph).toHaveBeenCalledTimes(2);
});

it('shows a token nothing that was read after its revocation', async () => {
  const { finish, events, answerer } = slowNode();
  const token: Token = fake({ id: 1, name: 'app', can: ['read'] });
  const valid = vi.fn(() => token);
  const limited = { find: () => valid(), valid, isValid: () => true };
  const server = await createApiServer(fake({ events, token: TOKEN, limited, logger: fakeLogger() }), answerer);
  onTestFinished(() => server.close());
  const url = `http://127.0.0.1:${await server.listen(0)}/v1/graph`;
  const answer = vi.spyOn(answerer, 'answer');
  const responses = [1, 2].map(() => fetch(url, { headers: { authorization: 'Bearer 0a' } }));
  await vi.waitFor(() => expect(answer).toHaveBeenCalledTimes(2), 20_000);
  valid.mockImplementation(() => {
    throw new ApiError('unauthorized', 'token_revoked', 'the token app was revoked');
  });
  finish();
  expect((await Promise.all(responses)).map(({ status }) => status)).toEqual([401, 401]);
});

it('shows a token nothing on a stream of calls that was read after its revocation', async () => {
  const { finish, events, answerer } = slowNode();
  const valid = vi.fn((): Token => fake({ id: 1, name: 'app', can: ['read'] }));
  const limited = { find: () => valid(), valid, isValid: () => true };
  const server = await createApiServer(fake({ events, token: TOKEN, limited, logger: fakeLogger() }), answerer);
  onTestFinished(() => server.close());
  const socket = new WebSocket(`ws://127.0.0.1:${await server.listen(0)}/v1/calls`, ['runnel', 'token.0a']);
  onTestFinished(() => socket.terminate());
  await once(socket, 'open');
  const answer = vi.spyOn(answerer, 'answer');
  socket.send('[{"id":1,"method":"graph"}]');
  await vi.waitFor(() => expect(answer).toHaveBeenCalled(), 20_000);
  valid.mockImplementation(() => {
    throw new ApiError('unauthorized', 'token_revoked', 'the token app was revoked');
  });
  finish();
  expect(JSON.parse(String((await once(socket, 'message'))[0]))).toMatchObject([{ id: 1, status: 401 }]);
});
