/** What holds for every call of lnd's API: macaroons, fields, limits, and the forms of REST and WebSocket. */
// @module-tag long
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { fromBinary } from '@bufbuild/protobuf';
import { Invoices } from 'lightning/generated/invoices_pb.js';
import { Lightning, MacaroonIdSchema } from 'lightning/generated/lightning_pb.js';
import { Router } from 'lightning/generated/router_pb.js';
import { State, WalletState } from 'lightning/generated/stateservice_pb.js';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { calls } from '../../../../src/features/lnd/calls.ts';
import { MAX_CALLS, MAX_REQUEST_BYTES } from '../../../../src/features/lnd/limits.ts';
import { LndService } from '../../../../src/features/lnd/serving/service.ts';
import { frame, LndClient, read } from '../../../harness/lnd-api/client.ts';

const { importMacaroon } = createRequire(import.meta.url)('macaroon');
const { getInfo, addInvoice, listChannels, newAddress, bakeMacaroon, subscribeInvoices } = Lightning.method;

const start = () => startMesh({ channels: [['alice', 'bob']] });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
beforeAll(async () => {
  mesh = await start();
  alice = new LndClient(mesh.alice.lnd);
});
afterAll(() => mesh.stop());

const denied = { code: 2, message: 'permission denied' };
const raw = async (path: string, body: Uint8Array, headers = {}, client = alice) => {
  const stream = client.open(path, headers);
  stream.end(body);
  for await (const _ of read(stream, () => {}));
};
function withCaveat(caveat: string): LndClient {
  const macaroon = importMacaroon(Buffer.from(alice.access.macaroon, 'hex'));
  macaroon.addFirstPartyCaveat(caveat);
  return alice.with(Buffer.from(macaroon.exportBinary()).toString('hex'));
}

test('the access of a node stays through a restart, and a revert to before its first use', async () => {
  const snapshot = await mesh.snapshot();
  const access = mesh.bob.lnd;
  const bob = new LndClient(access);
  for (const change of [async () => {}, () => mesh.restart('bob'), () => mesh.revert(snapshot)]) {
    await change();
    await expect.poll(async () => (await bob.call(getInfo)).identityPubkey).toBe(mesh.bob.nodeId);
    expect(mesh.bob.lnd).toEqual(access);
  }
  expect((await mesh.bob.tokens()).tokens).toEqual([]);
  await expect.poll(() => alice.call(getInfo)).toBeDefined();
});

describe('macaroons', () => {
  test('every call but those of the state needs one, and one of this node', async () => {
    const [without, foreign] = [alice.with(''), alice.with(mesh.bob.lnd.macaroon)];
    for (const { method } of calls.filter((each) => each.method.parent !== State)) {
      await expect(without.call(method)).rejects.toMatchObject({ code: 2, message: 'expected 1 macaroon, got 0' });
      await expect(foreign.call(method)).rejects.toThrow('signature mismatch');
    }
    expect((await without.call(State.method.getState)).state).toBe(WalletState.SERVER_ACTIVE);
    await expect(alice.with('zz').call(getInfo)).rejects.toThrow('must be sent in hex');
  });

  test("a token that reads is refused every call that lnd counts as a write, by its token's rights alone", () => {
    const writes = calls.filter(({ permissions }) => permissions?.some((each) => !each.endsWith(':read')));
    // lnd counts this lookup as a write.
    writes.splice(
      writes.findIndex(({ method }) => method.name === 'LookupInvoiceV2'),
      1,
    );
    expect(writes.length).toBeGreaterThan(15);
    expect(
      writes.filter(({ needs }) => needs !== 'all' && needs.includes('read')).map(({ method }) => method.name),
    ).toEqual([]);
  });

  test('one that may pay cannot open a channel or move on-chain funds', async () => {
    const app = alice.with((await mesh.alice.createmacaroon({ budgetSat: 1_000n })).macaroon);
    const { openChannelSync, closeChannel, sendCoins, updateChannelPolicy } = Lightning.method;
    for (const method of [
      openChannelSync,
      closeChannel,
      sendCoins,
      updateChannelPolicy,
      bakeMacaroon,
      Router.method.updateChanStatus,
    ])
      await expect(app.call(method)).rejects.toMatchObject(denied);
  });

  test('the link of a new one has the port, the certificate and the macaroon', async () => {
    const { uri, macaroon, can } = await mesh.alice.createmacaroon({ host: 'node.example' });
    const { protocol, host, searchParams } = new URL(uri);
    expect([protocol, host, can]).toEqual([
      'lndconnect:',
      `node.example:${new URL(alice.access.rest).port}`,
      ['read', 'invoice'],
    ]);
    expect(Buffer.from(searchParams.get('cert')!, 'base64url')).toEqual(new X509Certificate(alice.ca).raw);
    expect(Buffer.from(searchParams.get('macaroon')!, 'base64url').toString('hex')).toBe(macaroon);
  });

  test('revoking the token ends its streams, also idle ones, and its expiry ends the macaroon', async () => {
    const { macaroon, name } = await mesh.alice.createmacaroon({});
    const app = alice.with(macaroon);
    const [busy, idle] = [app.stream(subscribeInvoices), app.stream(Lightning.method.subscribeChannelEvents)];
    await app.call(getInfo);
    await mesh.alice.revoketoken({ token: name });
    await mesh.alice.invoice({});
    await expect(busy.next()).rejects.toThrow('was revoked');
    await mesh.wait(5_000);
    await expect(idle.next()).rejects.toThrow('was revoked');
    await expect(app.call(getInfo)).rejects.toMatchObject({ code: 2, message: expect.stringContaining('was revoked') });

    const brief = alice.with((await mesh.alice.createmacaroon({ expirySeconds: 2 })).macaroon);
    await brief.call(getInfo);
    await mesh.wait(3_000);
    await expect(brief.call(getInfo)).rejects.toThrow('has expired');
  });

  test.each([
    ['ipaddr 127.0.0.1', undefined],
    ['iprange 127.0.0.0/8', undefined],
    ['time-before 2099-01-01T00:00:00.123456789Z', undefined],
    ['ipaddr 127.0.0.2', 'different IP address'],
    ['iprange 10.0.0.0/8', 'different IP range'],
    ['iprange 127.0.0.0/99', 'different IP range'],
    ['time-before 2020-01-01T00:00:00Z', 'has expired'],
    ['time-before soon', 'has expired'],
    ['lnd-custom account 1', 'not recognized'],
  ])('the caveat %s', async (caveat, problem) => {
    const outcome = await withCaveat(caveat)
      .call(getInfo)
      .then(
        () => undefined,
        ({ message }) => message,
      );
    expect(outcome).toEqual(problem && expect.stringContaining(problem));
  });

  test('a baked one has only its permissions, and ends with the token of its root key id', async () => {
    const bake = async (rootKeyId: bigint, ...named: string[]) => {
      const permissions = named.map((each) => ({ entity: each.split(':')[0]!, action: each.split(':')[1]! }));
      return alice.with((await alice.call(bakeMacaroon, { permissions, rootKeyId })).macaroon);
    };
    const [addresses, one] = [await bake(7n, 'address:write'), await bake(0n, 'uri:/lnrpc.Lightning/ListChannels')];
    await Promise.all([addresses.call(newAddress), one.call(listChannels)]);
    await expect(addresses.call(listChannels)).rejects.toMatchObject(denied);
    await expect(one.call(newAddress)).rejects.toMatchObject(denied);
    expect((await mesh.alice.tokens()).tokens).toContainEqual(
      expect.objectContaining({ name: 'lnd-key-7', fullAccess: true }),
    );
    await mesh.alice.revoketoken({ token: 'lnd-key-7' });
    await bake(7n, 'address:write');
    await expect(addresses.call(newAddress)).rejects.toThrow('was revoked');
    await one.call(listChannels);
    await expect(bake(0n, 'weather:read')).rejects.toThrow('invalid permission entity');
  });

  test('each has a nonce, so baking the same permissions twice gives two', async () => {
    const bake = async () =>
      (await alice.call(bakeMacaroon, { permissions: [{ entity: 'info', action: 'read' }] })).macaroon;
    const all = [await bake(), await bake(), (await mesh.alice.createmacaroon({})).macaroon, alice.access.macaroon];
    const nonces = all.map((hex) => {
      const { identifier } = importMacaroon(Buffer.from(hex, 'hex'));
      return Buffer.from(fromBinary(MacaroonIdSchema, identifier.subarray(1)).nonce).toString('hex');
    });
    expect([...new Set(nonces)]).toEqual(all.map(() => expect.stringMatching(/^\w{32}$/)));
    for (const hex of all) await alice.with(hex).call(getInfo);
  });

  test('one without a nonce is valid too', async () => {
    const serve = vi.spyOn(LndService.prototype, 'serve');
    await alice.call(getInfo);
    const { macaroons } = serve.mock.contexts[0] as LndService;
    serve.mockRestore();
    const macaroon = Buffer.from(macaroons.withoutNonce(macaroons.standingToken('readonly')));
    expect(fromBinary(MacaroonIdSchema, importMacaroon(macaroon).identifier.subarray(1)).nonce).toHaveLength(0);
    expect((await alice.with(macaroon.toString('hex')).call(getInfo)).identityPubkey).toBe(mesh.alice.nodeId);
  });

  test('the token of admin.macaroon lacks the permission to sign in', async () => {
    const { tokens } = await mesh.alice.tokens({});
    expect(tokens.find(({ name }) => name === 'lnd-admin')?.can).toEqual([
      'read',
      'invoice',
      'pay',
      'refund',
      'message',
    ]);
  });

  test("a restricted token that has taken one of lnd's names gains nothing by it", async () => {
    await mesh.alice.createtoken({ name: 'lnd-key-8', can: ['read'] });
    const request = { rootKeyId: 8n, permissions: [{ entity: 'info', action: 'read' }] };
    await expect(alice.call(bakeMacaroon, request)).rejects.toThrow('another token has it');
  });
});

describe('gRPC', () => {
  test('names a call that is not served as lnd names an unknown one', async () => {
    const empty = frame(new Uint8Array());
    await expect(raw('/autopilotrpc.Autopilot/Status', empty)).rejects.toMatchObject({
      code: 12,
      message: 'unknown service autopilotrpc.Autopilot',
    });
    await expect(raw('/lnrpc.Lightning/StopDaemon', empty)).rejects.toThrow(
      'unknown method StopDaemon for service lnrpc.Lightning',
    );
  });

  test('ignores a field that the definitions lack', async () => {
    await expect(raw('/lnrpc.Lightning/GetInfo', frame(Uint8Array.of(8, 1)))).resolves.toBeUndefined();
  });

  test.each([
    ['too large', frame(new Uint8Array(MAX_REQUEST_BYTES)), 8],
    ['cut off', frame(new Uint8Array(9)).subarray(0, 8), 13],
    ['not protobuf', frame(Uint8Array.of(0xff)), 13],
    ['compressed', Uint8Array.of(1, 0, 0, 0, 0), 12],
  ])('refuses a request that is %s', async (_, body, code) => {
    await expect(raw('/lnrpc.Lightning/GetInfo', body)).rejects.toMatchObject({ code });
  });

  test('ends a stream at its deadline, and passes any text of an error', async () => {
    const path = '/lnrpc.Lightning/SubscribeInvoices';
    await expect(raw(path, frame(new Uint8Array()), { 'grpc-timeout': '20m' })).rejects.toMatchObject({ code: 4 });
    await expect(withCaveat('café 100%\n').call(getInfo)).rejects.toThrow('"café 100%\\n"');
  });

  test("limits the open calls of each token, so that one cannot lock out another's", async () => {
    const app = alice.with((await mesh.alice.createmacaroon({})).macaroon);
    const streams = Array.from({ length: MAX_CALLS.restricted }, () =>
      app.stream(Lightning.method.subscribePeerEvents),
    );
    await expect(app.call(getInfo)).rejects.toMatchObject({ code: 8 });
    await alice.call(getInfo);
    streams[0]!.cancel();
    await expect.poll(() => app.call(getInfo)).toBeDefined();
    app.close();
  });
});

describe('REST', () => {
  test('writes every field in snake case, 64-bit numbers as strings, and an absent message as null', async () => {
    const added = await alice.rest('POST /v1/invoices', { value: 21, memo: 'tea' });
    const hash = Buffer.from(added.json.r_hash, 'base64');
    const { json } = await alice.rest(`GET /v1/invoice/${hash.toString('hex')}`);
    expect(json).toMatchObject({
      value_msat: '21000',
      settled: false,
      state: 'OPEN',
      htlcs: [],
      blinded_path_config: null,
    });
    for (const form of [hash.toString('base64url'), encodeURIComponent(hash.toString('base64'))])
      expect((await alice.rest(`GET /v2/invoices/lookup?payment_hash=${form}`)).json).toEqual(json);
  });

  test.each(
    [
      ['POST /v1/invoices', { colour: 'red' }, 400, 3, 'colour'],
      ['POST /v1/invoices', '[1]', 400, 3, 'JSON object'],
      ['POST /v1/invoices', '{"value":', 400, 3, 'JSON'],
      ['POST /v1/invoices', `{"memo":"${'x'.repeat(MAX_REQUEST_BYTES)}"}`, 429, 8, 'at most'],
      ['POST /v1/invoices', '{"memo":' + '['.repeat(50_000) + ']'.repeat(50_000) + '}', 400, 3, 'memo'],
      ['GET /v1/channels?active_only=perhaps', undefined, 400, 3, 'active_only'],
      ['GET /v1/invoice/%zz', undefined, 400, 3, 'percent'],
      [`GET /v1/invoice/${'00'.repeat(32)}`, undefined, 404, 5, 'unable to locate invoice'],
      ['GET /v1/nothing', undefined, 404, 5, 'Not Found'],
      ['POST /v1/getinfo', {}, 501, 12, 'Method Not Allowed'],
    ].map((row, number) => [number, ...row] as [number, string, unknown, number, number, string]),
  )('refuses bad request %i, %s', async (_, route, body, status, code, text) => {
    expect(await alice.rest(route, body)).toMatchObject({
      status,
      json: { code, message: expect.stringContaining(text), details: [] },
    });
  });

  test.each(['colour=red', '__proto__.x=1', '=1', 'a[b'])('ignores the unknown query parameter %s', async (query) => {
    expect(await alice.rest(`GET /v1/channels?${query}`)).toEqual(await alice.rest('GET /v1/channels'));
  });

  test('writes a stream as lines that begin with {"result":, and its error as a line too', async () => {
    const { invoice } = await mesh.bob.invoice({ amountMsat: 1_000n });
    const { text, json } = await alice.rest('POST /v2/router/send', { payment_request: invoice });
    expect(text).toMatch(/^(\{"result":.*\n){2}$/);
    expect(json.result.status).toBe('SUCCEEDED');
    expect(await alice.rest('POST /v2/router/send', { paymentRequest: invoice })).toMatchObject({
      status: 409,
      json: { error: { code: 6, message: 'invoice is already paid' } },
    });
  });
});

describe('WebSocket', () => {
  async function open(path: string, macaroon = alice.access.macaroon) {
    const socket = new WebSocket(
      alice.access.rest.replace('https', 'wss') + path,
      `Grpc-Metadata-Macaroon+${macaroon}`,
      { ca: alice.ca },
    );
    const messages: { result?: Record<string, unknown>; error?: unknown }[] = [];
    socket.on('message', (data) => messages.push(JSON.parse(String(data))));
    const closed = once(socket, 'close');
    await once(socket, 'open');
    return { socket, messages, closed };
  }

  test('takes the request of a POST as its first message, and closes after the last response', async () => {
    const { socket, messages, closed } = await open('/v2/router/send?method=POST');
    const { invoice } = await mesh.bob.invoice({ amountMsat: 1_000n });
    socket.send(JSON.stringify({ payment_request: invoice }));
    await closed;
    expect(messages.map(({ result }) => result?.status)).toEqual(['IN_FLIGHT', 'SUCCEEDED']);
  });

  test('follows an invoice, and refuses a wrong macaroon', async () => {
    const { rHash, paymentRequest } = await alice.call(addInvoice, { value: 5n });
    const path = `/v2/invoices/subscribe/${Buffer.from(rHash).toString('base64url')}?method=GET`;
    const { messages } = await open(path);
    await expect.poll(() => messages.length).toBe(1);
    await mesh.bob.pay({ invoice: paymentRequest });
    await expect.poll(() => messages.at(-1)?.result?.state).toBe('SETTLED');
    expect(
      (await alice.call(Invoices.method.lookupInvoiceV2, { invoiceRef: { case: 'paymentHash', value: rHash } }))
        .amtPaidSat,
    ).toBe(5n);

    const refused = await open(path, mesh.bob.lnd.macaroon);
    await refused.closed;
    expect(refused.messages).toMatchObject([{ error: { code: 2 } }]);
  });
});
