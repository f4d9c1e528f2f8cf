// @module-tag long
import { CommitmentType, Failure_FailureCode, Lightning } from 'lightning/generated/lightning_pb.js';
import { ResolveHoldForwardAction as Action, Router } from 'lightning/generated/router_pb.js';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { ownMesh, PREIMAGE, type HookMesh } from '../../../harness/hooks.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

let own: HookMesh;
let bob: LndClient;
const open: { cancel(): void }[] = [];

beforeAll(async () => {
  own = await ownMesh();
  bob = new LndClient(own.mesh.bob.lnd);
});
afterEach(async () => {
  for (const each of open.splice(0)) each.cancel();
  await bob.call(Lightning.method.getInfo);
  await own.mesh.wait(61_000);
});
afterAll(() => own.mesh.stop());

/** The calls of one connection start in order, so the hook is attached once a later call has returned. */
async function attached<Stream extends { cancel(): void }>(stream: Stream): Promise<Stream> {
  open.push(stream);
  await bob.call(Lightning.method.getInfo);
  return stream;
}
const intercept = () => attached(bob.duplex(Router.method.htlcInterceptor));
const lastForward = async () => (await own.mesh.bob.forwards({ limit: 1 })).forwards[0]!;

describe('HtlcInterceptor', () => {
  test('names the HTLC as ListChannels does, and outlives a second answer', async () => {
    const hook = await intercept();
    for (const action of [Action.RESUME, Action.RESUME_MODIFIED]) {
      const payment = own.payCarol();
      const request = await hook.next();
      const { channels } = await bob.call(Lightning.method.listChannels);
      const [from, to] = [true, false].map((has) =>
        channels.find(({ pendingHtlcs }) => pendingHtlcs.length > 0 === has)!,
      );
      const { htlcIndex: htlcId, expirationHeight, hashLock: paymentHash } = from!.pendingHtlcs[0]!;
      expect(request).toMatchObject({
        incomingCircuitKey: { chanId: from!.chanId, htlcId },
        outgoingRequestedChanId: to!.chanId,
        outgoingAmountMsat: 50_000_000n,
        autoFailHeight: expirationHeight - 20,
        paymentHash,
      });
      expect(request.onionBlob).toHaveLength(1_366);
      hook.send({ incomingCircuitKey: request.incomingCircuitKey, action, outAmountMsat: 50_000_000n });
      hook.send({ incomingCircuitKey: request.incomingCircuitKey, action: Action.FAIL });
      expect((await payment).status).toBe('succeeded');
    }
  });

  test('settles, even if the client ends its stream at once', async () => {
    const hook = await intercept();
    const payment = own.payGhost();
    hook.send({
      incomingCircuitKey: (await hook.next()).incomingCircuitKey,
      action: Action.SETTLE,
      preimage: bytesOf(PREIMAGE),
    });
    hook.end();
    expect([(await payment).preimage, await hook.all()]).toEqual([PREIMAGE, []]);
  });

  test.each([
    [{}, 'temporary_channel_failure'],
    [{ failureCode: Failure_FailureCode.INVALID_ONION_KEY }, 'invalid_onion_key'],
    [{ failureMessage: new Uint8Array(292) }, 'downstream'],
  ])('fails a forward with %o', async (terms, failureCode) => {
    const hook = await intercept();
    const payment = own.payGhost(1_000_000n, '01'.repeat(32));
    hook.send({ incomingCircuitKey: (await hook.next()).incomingCircuitKey, action: Action.FAIL, ...terms });
    expect([(await payment).status, (await lastForward()).failureCode]).toEqual(['failed', failureCode]);
  });

  test.each([
    [{ action: Action.SETTLE }, 'missing preimage', 'intercepted'],
    [{ action: Action.SETTLE, preimage: new Uint8Array(32) }, 'preimage does not match hash', 'intercepted'],
    [
      { action: Action.FAIL, failureCode: Failure_FailureCode.FEE_INSUFFICIENT },
      'unsupported failure code',
      'intercepted',
    ],
    [{ action: Action.FAIL, failureMessage: new Uint8Array(3) }, 'failure message length invalid', 'intercepted'],
    [{ action: Action.RESUME_MODIFIED, outAmountMsat: 60_000_000n }, 'the field out_amount_msat', 'failed'],
    [{ action: Action.RESUME_MODIFIED, inAmountMsat: 60_000_000n }, 'the field in_amount_msat', 'failed'],
  ])('ends after the answer %o', async (answer, message, state) => {
    const hook = await intercept();
    void own.payCarol(1_000_000n);
    hook.send({ incomingCircuitKey: (await hook.next()).incomingCircuitKey, ...answer });
    await expect(hook.next()).rejects.toThrow(message);
    await vi.waitFor(async () => expect((await lastForward()).state).toBe(state));
  });

  test("shares its one place with Runnel's own hook, which takes over its forwards", async () => {
    const hook = await intercept();
    await expect((await intercept()).next()).rejects.toThrow('interceptor already exists');
    await expect(own.mesh.bob.interceptForwards(() => 'fail')).rejects.toMatchObject({ code: 'hook_exists' });
    const payment = own.payCarol(1_000_000n);
    await hook.next();
    hook.cancel();
    const next = await vi.waitFor(() => own.mesh.bob.interceptForwards(() => 'fail'));
    expect((await payment).status).toBe('failed');
    await next.close();
  });

  test('is closed to a macaroon that may only pay', async () => {
    const { macaroon } = await own.mesh.bob.createmacaroon({ budgetSat: 1_000n });
    const payer = new LndClient({ ...own.mesh.bob.lnd, macaroon });
    await expect(payer.duplex(Router.method.htlcInterceptor).next()).rejects.toThrow('permission denied');
  });
});

describe('ChannelAcceptor', () => {
  test.each([
    [{ accept: false, error: 'not today' }, 'not today'],
    [{ accept: false, error: 'x'.repeat(501) }, 'channel rejected'],
    [{ accept: true, error: 'yes and no' }, 'channel rejected'],
    [{ accept: true, maxHtlcCount: 10 }, 'channel rejected'],
    [{ accept: true, minAcceptDepth: 4 }, 'channel rejected'],
    [{ accept: true, minAcceptDepth: 3, zeroConf: true }, 'opened'],
  ])('answers %o', async (answer, outcome) => {
    const { alice } = own.mesh;
    const hook = await attached(bob.duplex(Lightning.method.channelAcceptor));
    const opening = alice.open({ nodeId: own.mesh.bob.nodeId, amountSat: 300_000n, pushMsat: 5_000n });
    const { pendingChanId, nodePubkey, ...request } = await hook.next();
    expect({ nodeId: hexOf(nodePubkey), ...request }).toMatchObject({
      nodeId: alice.nodeId,
      fundingAmt: 300_000n,
      pushAmt: 5_000n,
      channelFlags: 1,
      commitmentType: CommitmentType.ANCHORS,
    });
    hook.send({ pendingChanId: new Uint8Array(32), accept: true });
    hook.send({ pendingChanId, ...answer });
    expect(await opening.then(() => 'opened', String)).toMatch(outcome);
  });
});
