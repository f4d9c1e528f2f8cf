// @module-tag long
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { fromString, toString } from 'uint8arrays';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { encodeInvoice } from '../../../protocols/invoice/encode.ts';
import { encodeFeatureBits } from '../../../protocols/wire/features.ts';
import { encodeMessage, MESSAGE_TYPE_NUMBERS, type MessageOf } from '../../../protocols/wire/messages.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { benchWith, idOf } from '../../harness/node/bench.ts';
import { LoneNode } from '../../harness/node/lone-node.ts';
import { preimage, Remote } from '../../harness/node/remote.ts';
import { anyMessage } from '../../harness/wire/arbitraries.ts';

/** Whatever nobody handles ends the daemon. */
const unhandled: unknown[] = [];
const note = (error: unknown): void => void unhandled.push(error);
beforeEach(() => {
  unhandled.length = 0;
  process.on('unhandledRejection', note).on('uncaughtException', note);
});
afterEach(async () => {
  await setImmediate();
  process.off('unhandledRejection', note).off('uncaughtException', note);
  expect(unhandled).toEqual([]);
});

type OpenChannel = MessageOf<'open_channel'>;
let template: OpenChannel | undefined;

/** An open_channel that is in order. */
function openChannel(changes: Partial<OpenChannel> = {}): OpenChannel {
  if (template === undefined) {
    const remote = new Remote(benchWith(), { name: 'mallory' });
    remote.send({ type: 'open', pushMsat: 0n });
    template = remote.outbox[0] as OpenChannel;
  }
  return { ...template, ...changes };
}

const id = (n: number): Uint8Array => Uint8Array.from([...new Uint8Array(29).fill(1), 0, n >> 8, n & 255]);

async function started(...names: string[]): Promise<LoneNode> {
  const lone = new LoneNode();
  await lone.start();
  for (const name of names) await lone.meet(name);
  return lone;
}

/** The node does all that is asked of it. */
async function expectWell(lone: LoneNode): Promise<void> {
  expect(lone.fatal).toEqual([]);
  expect(lone.lines.filter((line) => line.includes('discarded'))).toEqual([]);
  await lone.meet('honest');
  expect(await lone.say('honest', openChannel())).toMatchObject([{ type: 'accept_channel' }]);
  await lone.lose('honest');
}

describe('a peer', () => {
  it('cannot fill the log with errors and warnings', async () => {
    const lone = await started('mallory', 'honest peer');
    const warning = (text: string): MessageOf<'warning'> => ({
      type: 'warning',
      channelId: new Uint8Array(32),
      data: fromString(text),
    });
    for (let i = 0; i < 200; i++) await lone.say('mallory', warning(`number ${i}`));
    await lone.say('honest peer', warning('mine'));
    const logged = lone.lines.filter((line) => line.includes('the peer sent a warning'));
    expect(logged).toHaveLength(20 + 1);
    await expectWell(lone);
  });

  it.each([['option_simple_taproot', { channelType: encodeFeatureBits([80]), nextLocalNonce: new Uint8Array(66) }]])(
    'hears that the node lacks %s, and stays connected',
    async (name, changes) => {
      const lone = await started('eclair');
      const answers = await lone.say('eclair', openChannel(changes));
      expect(answers.map((answer) => answer.type === 'error' && toString(answer.data))).toEqual([
        expect.stringContaining(`does not support the channel_type ${name}`),
      ]);
      expect(lone.isLinked('eclair')).toBe(true);
    },
  );

  it('hears why its opening is refused, and stays connected', async () => {
    const lone = await started('mallory');
    const answers = await lone.say('mallory', openChannel({ fundingSatoshis: 1_000n }));
    expect(answers).toMatchObject([{ type: 'error' }]);
    expect(toString((answers[0] as MessageOf<'error'>).data, 'ascii')).toContain('funding of');
    expect(lone.isLinked('mallory')).toBe(true);
    expect(await lone.say('mallory', openChannel())).toMatchObject([{ type: 'accept_channel' }]);
  });

  it('hears a warning before the node hangs up, and nothing is kept of it', async () => {
    const lone = await started('mallory');
    await lone.say('mallory', openChannel());
    expect(await lone.sayBytes('mallory', Uint8Array.of(0, 16, 0))).toMatchObject([{ type: 'warning' }]);
    expect(lone.isLinked('mallory')).toBe(false);
    expect(lone.node.peers.list()).toEqual([]);
    expect([...lone.node.channels.all()]).toEqual([]);
  });

  it('takes neither addresses nor room on disk with openings that come to nothing', async () => {
    const lone = await started('mallory');
    const scripts = (): unknown => lone.database.get('SELECT count(*) AS count FROM wallet_scripts');
    await lone.say('mallory', openChannel());
    const before = scripts();
    for (let n = 0; n < 300; n++) {
      const temporaryChannelId = id(n);
      const wrong = { fundingSatoshis: n % 2 === 0 ? 1_000n : 1_000_000n, temporaryChannelId };
      await lone.say('mallory', openChannel(wrong));
      await lone.say('mallory', { type: 'error', channelId: temporaryChannelId, data: new Uint8Array() });
    }
    expect(scripts()).toEqual(before);
    expect(lone.database.get('SELECT count(*) AS count FROM channels')).toEqual({ count: 0 });
    expect([...lone.node.channels.all()]).toHaveLength(1);
    await expectWell(lone);
  });

  it('cannot break the node with arbitrary bytes', async () => {
    const types = Object.values(MESSAGE_TYPE_NUMBERS);
    const typed = fc
      .tuple(fc.constantFrom(...types), fc.uint8Array({ maxLength: 300 }))
      .map(([type, rest]) => Uint8Array.from([type >> 8, type & 255, ...rest]));
    const bytes = fc.oneof(
      fc.uint8Array({ maxLength: 200 }),
      typed,
      anyMessage.map((message) => encodeMessage(message)),
      anyMessage.map(() => encodeMessage(openChannel())),
    );
    const lone = await started();
    await fc.assert(
      fc.asyncProperty(fc.array(bytes, { minLength: 1, maxLength: 10 }), async (script) => {
        await lone.meet('mallory');
        for (const each of script) {
          if (!lone.isLinked('mallory')) await lone.meet('mallory');
          await lone.sayBytes('mallory', each);
        }
        await lone.lose('mallory');
        expect(lone.fatal).toEqual([]);
        expect(lone.node.peers.list()).toEqual([]);
        expect([...lone.node.channels.all()]).toEqual([]);
      }),
      { numRuns: 80 },
    );
    await expectWell(lone);
  });

  it('that comes and goes a thousand times is forgotten each time', async () => {
    const lone = await started();
    for (let i = 0; i < 1_000; i++) {
      await lone.meet('mallory');
      if (i % 3 === 0) await lone.say('mallory', openChannel());
      await lone.lose('mallory');
    }
    expect(lone.node.peers.list()).toEqual([]);
    expect([...lone.node.channels.all()]).toEqual([]);
    expect(lone.database.get('SELECT count(*) AS count FROM peers')).toEqual({ count: 0 });
    await expectWell(lone);
  });
});

describe('while the chain is away', () => {
  it('peers are answered, the user hears why, and blocks come when it is back', async () => {
    const lone = await started('alice');
    const api = nodeApi(lone.node);
    const height = lone.node.height;
    lone.isChainAway = true;
    await lone.pass(5_000);
    expect(await lone.say('alice', openChannel())).toMatchObject([{ type: 'accept_channel' }]);
    const opening = api.open({ nodeId: idOf('alice'), amountSat: 100_000n });
    await expect(opening).rejects.toMatchObject({ code: 'chain_unavailable' });
    expect(await api.getinfo({})).toMatchObject({ blockHeight: height, syncedToChain: false });
    lone.chain.mine(3);
    await lone.pass(60_000);
    expect(lone.node.height).toBe(height);
    lone.isChainAway = false;
    await lone.pass(60_000);
    expect(lone.node.height).toBe(height + 3);
    await expectWell(lone);
  });
});

describe('a store that fails', () => {
  it('ends the node, which sends nothing that is not on disk and goes on from there', async () => {
    const lone = await started('alice');
    await lone.say('alice', openChannel());
    const pages = lone.database.get<{ page_count: number }>('PRAGMA page_count')!.page_count;
    lone.database.get(`PRAGMA max_page_count = ${pages}`);
    lone.database.run('PRAGMA query_only = ON');
    const answers = await lone.say('alice', openChannel({ temporaryChannelId: id(7) }));
    expect(answers).toEqual([]);
    expect(lone.fatal[0]).toMatchObject({ code: expect.stringMatching(/^storage_(full|readonly)$/) });
    lone.database.run('PRAGMA query_only = OFF');
    lone.database.get('PRAGMA max_page_count = 1000000');
    await lone.node.stop();
    const next = new LoneNode(lone.database, lone.chain);
    await next.start();
    await expectWell(next);
  });
});

describe('a node that stops', () => {
  it('leaves nobody waiting and does nothing more', async () => {
    const lone = await started('alice');
    const api = nodeApi(lone.node);
    const opened = api.open({ nodeId: idOf('alice'), amountSat: 100_000n });
    opened.catch(() => {});
    await lone.pass();
    const connecting = api.connect({ nodeId: idOf('carol') });
    connecting.catch(() => {});
    await lone.pass();
    await lone.node.stop();
    await expect(opened).rejects.toMatchObject({ code: 'open_failed' });
    await lone.pass(600_000);
    await expect(connecting).rejects.toMatchObject({ code: 'peer_unreachable' });
    expect(lone.fatal).toEqual([]);
  });
});

describe('what a user is given by others', () => {
  it('an invoice whose description holds a NUL ends nothing', async () => {
    const lone = await started();
    const { node } = signerOf('alice');
    const invoice = encodeInvoice(
      {
        currency: 'bcrt',
        timestamp: Math.floor(lone.clock.now() / 1_000),
        amountMsat: 1_000n,
        paymentHash: preimage(1),
        paymentSecret: preimage(2),
        description: 'a\0b',
        expirySeconds: 3_600,
        minFinalCltvExpiryDelta: 18,
        features: Uint8Array.of(0x41, 0x00),
        routeHints: [],
        fallbackAddresses: [],
      } as unknown as Parameters<typeof encodeInvoice>[0],
      (hash) => node.signInvoice(hash),
    );
    const paid = nodeApi(lone.node).pay({ invoice } as Parameters<ReturnType<typeof nodeApi>['pay']>[0]);
    const outcome = paid.then(
      ({ status }) => status,
      (error: Error) => error.message,
    );
    await lone.pass(120_000);
    expect(await outcome).toBe('failed');
    const own = nodeApi(lone.node).invoice({ amountMsat: 1_000n, description: 'a\0b' });
    await lone.pass();
    expect((await own).invoice).toMatch(/^lnbcrt/);
    await expectWell(lone);
  });
});
