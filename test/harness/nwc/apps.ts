/** Wallet apps for tests: Alby's client, and one whose events the test holds in its hand. */
import { NWCClient } from '@getalby/sdk/nwc';
import * as nip04 from 'nostr-tools/nip04';
import { finalizeEvent, verifyEvent, type EventTemplate, type NostrEvent } from 'nostr-tools/pure';
import { expect, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { bytesOf } from '../../../protocols/hex.ts';
import type { Input } from '../../../src/features/all/contract.ts';
import type { Client } from '../../../src/sdk/client/client.ts';
import { hostedMesh, LINE } from '../mesh/test-meshes.ts';
import { whenTruthy } from '../patience.ts';
import { startRelay, type TestRelay } from './relay.ts';

export const nowSeconds = (): number => Math.floor(Date.now() / 1_000);

/** Alby's client needs a global WebSocket, and prints each error that it throws. */
export function albyApp(uri: string): NWCClient {
  vi.stubGlobal('WebSocket', WebSocket);
  const spies = (['error', 'info'] as const).map((level) => vi.spyOn(console, level).mockImplementation(() => {}));
  const app = new NWCClient({ nostrWalletConnectUrl: uri });
  onTestFinished(() => {
    app.close();
    for (const spy of spies) spy.mockRestore();
    vi.unstubAllGlobals();
  });
  return app;
}

/** An app that speaks NIP-04 without the tag `encryption`, as LNbits does. */
export function rawApp(uri: string, relay: TestRelay) {
  const { walletPubkey, secret } = NWCClient.parseWalletConnectUrl(uri);
  const key = bytesOf(secret!);
  const published = (kind: number) => relay.events.filter((each) => each.kind === kind && each.pubkey === walletPubkey);
  const opened = (event: NostrEvent) => {
    expect(verifyEvent(event)).toBe(true);
    return { ...JSON.parse(nip04.decrypt(key, walletPubkey, event.content)), createdAt: event.created_at };
  };
  const app = {
    request(method: string, params: unknown = {}, { tags = [], ...more }: Partial<EventTemplate> = {}, signer = key) {
      const content = nip04.encrypt(signer, walletPubkey, JSON.stringify({ method, params }));
      const all = [['p', walletPubkey], ...tags];
      return finalizeEvent({ kind: 23_194, created_at: nowSeconds(), content, tags: all, ...more }, signer);
    },
    answers: ({ id }: NostrEvent) =>
      published(23_195)
        .filter(({ tags }) => tags.some(([name, value]) => name === 'e' && value === id))
        .map(opened),
    answer: (request: NostrEvent) => whenTruthy(() => app.answers(request)[0]),
    send(request: NostrEvent) {
      relay.deliver(request);
      return app.answer(request);
    },
    call: (method: string, params?: unknown) => app.send(app.request(method, params)),
    /** Requests are served in order, so all that this relay has delivered before are handled afterwards. */
    drain: () => app.call('get_info'),
    notifications: () => published(23_196).map(opened),
  };
  return app;
}

/** Resolves when the node listens at all relays of its connections. */
export const listening = (node: Pick<Client, 'nwcs'>) =>
  whenTruthy(async () =>
    (await node.nwcs()).connections.every(({ relays }) => relays.every(({ connected }) => connected)),
  );

/** Starts alice, bob and carol in a line, and connects an app to alice. */
export async function connected(limits: Input<'createnwc'> = { budgetSat: 10_000n, per: 'day' }) {
  const relay = await startRelay();
  const { mesh, host } = await hostedMesh('nwc', { channels: LINE });
  const [alice, bob, carol] = [mesh.node('alice'), mesh.node('bob'), mesh.node('carol')];
  const { uri } = await alice.createnwc({ name: 'app', ...limits, relays: [relay.url, ...(limits.relays ?? [])] });
  const restart = async (): Promise<void> => {
    await mesh.restart(alice);
    await listening(alice);
  };
  return { mesh, host, alice, bob, carol, relay, uri, restart, app: rawApp(uri, relay) };
}
