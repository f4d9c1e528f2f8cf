// @module-tag long
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ApiError } from '../../../src/api/errors.ts';
import { contract } from '../../../src/features/all/contract.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { fake, makeFolder, run, runnel, server, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

describe('invoices --wait', () => {
  const {
    invoices: [open],
  } = exampleOutput('invoices');
  const change = (changes: object) => ({ total: 1, invoices: [{ ...open!, ...changes }] });
  const tell = (paymentHash: string) =>
    fake.events.publish({ type: 'invoice', timeMs: 1, paymentHash, status: 'accepted' });

  it('ends when the invoice is paid or, if it is a hold invoice, accepted', async () => {
    // Parts that have come do not count before all of them are there.
    const answers = [{}, { status: 'accepted' }, { status: 'accepted', hold: true, heldMsat: 7n, cancelHeight: 9 }];
    await start({
      invoices: async () => {
        const answer = change(answers.shift() ?? {});
        setTimeout(() => {
          tell('00'.repeat(32));
          tell(open!.paymentHash);
        }, 10);
        return answer;
      },
    });
    const { status, stdout } = await runnel('invoices', open!.paymentHash, '--wait', '--json');
    expect(status).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ invoices: [{ status: 'accepted', heldMsat: '7', cancelHeight: 9 }] });
    expect(answers).toEqual([]);
  });

  it('fails if the invoice cannot be paid any more, and needs to know which is meant', async () => {
    await start({ invoices: async () => change({ status: 'expired' }) });
    expect(await runnel('invoices', open!.paymentHash, '--wait')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('the invoice was not paid: it is expired'),
    });
    expect(await runnel('invoices', '--wait')).toMatchObject({ status: 2 });
  });
});

describe('payments', () => {
  const payment = exampleOutput('payment');
  const [, ...pay] = contract.pay.cli.example.split(' ');

  it('that fail are printed, and are status 1', async () => {
    await start({
      pay: () =>
        Promise.resolve({ ...payment, status: 'failed', failure: { code: 'no_route', message: 'nobody there' } }),
    });
    const { status, stdout, stderr } = await runnel(...pay, '--json');
    expect(status).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject({ status: 'failed' });
    expect(JSON.parse(stderr)).toMatchObject({ code: 'no_route', message: 'the payment failed: nobody there' });
  });

  it('that were made before are not taken for new ones', async () => {
    await start({ pay: async () => ({ ...payment, alreadyPaid: true }) });
    const repeated = await runnel(...pay);
    expect(repeated).toMatchObject({ status: 0, stderr: 'This invoice was paid before. Nothing was sent now.\n' });
    expect(repeated.stdout).toMatch(/^status +paid before; nothing was sent now$/m);
    await stop();
    makeFolder();
    await start({ pay: async () => payment });
    expect(await runnel(...pay)).toMatchObject({ status: 0, stderr: '' });
  });

  it('say why they failed in a sentence, and give the evidence to those who ask for it', async () => {
    const why = 'No route for 1000.000 sat. Of 2 channel directions looked at: 2 disabled.';
    const failure = { code: 'no_route', message: 'carol is offline', why };
    await start({ pay: async () => ({ ...payment, status: 'failed', failure, attempts: [] }) });
    const plain = await runnel(...pay);
    expect(plain.stderr).toBe(
      `runnel: the payment failed: carol is offline\n        ` +
        `\`runnel payment ${payment.paymentHash.slice(0, 16)} --why\` shows the evidence\n`,
    );
    expect(plain.stdout).not.toContain('channel directions');
    expect((await runnel(...pay, '--why')).stdout).toContain('Of 2 channel directions looked at: 2 disabled.');
  });

  it('are listed with payee and description, each on one line whatever strangers wrote there', async () => {
    const stranger = { destinationAlias: 'b\u001b[2Job', description: `tea\n${'x'.repeat(600)}` };
    await start({ payments: async () => ({ total: 1, payments: [{ ...payment, ...stranger }] }) });
    const [title = '', row = '', ...rest] = (await runnel('payments')).stdout.split('\n');
    expect(title).toMatch(/ TO +CREATED +DESCRIPTION +LABEL$/);
    expect(row).toContain('b\ufffd[2Job');
    expect(row).toMatch(/tea\ufffdx+… +-$/);
    expect(row.length).toBeLessThan(160);
    expect(rest).toEqual(['']);
  });

  it('show their attempts on a terminal, and only there', async () => {
    await start({
      pay: async () => {
        fake.events.publish({
          type: 'payment',
          timeMs: 1,
          paymentHash: '00'.repeat(32),
          status: 'inFlight',
          amountMsat: 1n,
          feeMsat: 0n,
          attempt: 9,
        });
        const { paymentHash } = payment;
        fake.events.publish({
          type: 'payment',
          timeMs: 1,
          paymentHash,
          status: 'inFlight',
          amountMsat: 1n,
          feeMsat: 0n,
          attempt: 2,
          message: 'full \u001b[2J',
        });
        // The events go out over their own connection: the answer follows once they had time to arrive.
        await shown;
        return { ...payment, finishedAt: Math.floor(Date.now() / 1_000) };
      },
    });
    let screen = '';
    let seen = (): void => {};
    const shown = new Promise<void>((resolve) => (seen = resolve));
    const write = (text: string): void => {
      screen += text;
      if (text.includes('attempt')) seen();
    };
    expect(await run(pay, { terminal: { write, columns: 80 } })).toMatchObject({ status: 0, stderr: '' });
    expect(screen).toBe('\r\u001b[Kpaying …\r\u001b[Kpaying … attempt 2: full \ufffd[2J\r\u001b[K');
  });

  it('that are in flight when the time is up are status 5, with what to do', async () => {
    const inFlight = { ...payment, status: 'inFlight' as const };
    await start({
      payment: () => Promise.resolve(inFlight),
      pay: () => {
        setImmediate(() => void server?.close());
        return Promise.resolve(inFlight);
      },
    });
    const { status, stderr } = await runnel(...pay);
    expect(status).toBe(5);
    expect(stderr).toContain(`runnel payment ${payment.paymentHash}`);
  });
});

describe('a probe', () => {
  const probe = exampleOutput('probe');
  const [, ...args] = contract.probe.cli.example.split(' ');

  it('that would not arrive is printed, and is status 1, as a payment that failed', async () => {
    const failure = { code: 'no_route', message: 'nobody there' };
    const { feeMsat: _fee, cltvExpiryDelta: _delta, route: _route, ...rest } = probe;
    await start({ probe: () => Promise.resolve({ ...rest, status: 'failed', failure }) });
    const { status, stdout, stderr } = await runnel(...args);
    expect(status).toBe(1);
    expect(stdout).toMatch(/^would arrive +no$/m);
    expect(stderr).toContain('a payment would not arrive: nobody there');
  });

  it('that a node holds when the time is up is status 5, and tells where and until when', async () => {
    const held = {
      shortChannelId: '1x1x0',
      nodeId: probe.destination,
      amountMsat: 5n,
      cltvExpiry: 200,
      blocksLeft: 9,
      isWithPeer: true,
      text: 'bob holds it',
    };
    const inFlight = { ...probe, status: 'inFlight' as const, held };
    await start({ probe: () => Promise.resolve(inFlight), probes: async () => ({ total: 1, probes: [inFlight] }) });
    const waiting = runnel(...args);
    await expect.poll(() => fake.calls.map(({ name }) => name)).toContain('probe');
    fake.events.publish({
      type: 'probe',
      timeMs: 1,
      paymentHash: probe.paymentHash,
      status: 'failed',
      amountMsat: 1n,
      attempt: 1,
    });
    const { status, stdout, stderr } = await waiting;
    expect(status).toBe(5);
    expect(stdout).toMatch(/^would arrive +not known yet$/m);
    expect(stderr).toContain('would arrive: bob holds it');
    expect(stderr).toContain(`runnel probes ${probe.paymentHash}`);
  });

  it('shows later who holds it', async () => {
    const held = {
      shortChannelId: '1x1x0',
      nodeId: probe.destination,
      amountMsat: 5n,
      cltvExpiry: 200,
      blocksLeft: 9,
      isWithPeer: true,
      text: 'bob holds it',
    };
    await start({ probes: async () => ({ total: 1, probes: [{ ...probe, status: 'inFlight', held }] }) });
    expect((await runnel('probes', probe.paymentHash)).stdout).toMatch(/^held +bob holds it$/m);
  });

  it('is held by the server until its event tells its end', async () => {
    const inFlight = { ...probe, status: 'inFlight' as const };
    let isOver = false;
    await start({
      probes: async () => ({ total: 1, probes: [isOver ? probe : inFlight] }),
      probe: async () => {
        setImmediate(() => {
          isOver = true;
          fake.events.publish({
            type: 'probe',
            timeMs: 1,
            paymentHash: probe.paymentHash,
            status: 'arrived',
            amountMsat: 1n,
            attempt: 2,
          });
        });
        return inFlight;
      },
    });
    const { status, stdout } = await runnel(...args, '--json');
    expect([status, JSON.parse(stdout).status]).toEqual([0, 'arrived']);
  });
});

describe('waiting', () => {
  const opened = exampleOutput('channel');
  const [, ...open] = contract.open.cli.example.split(' ');
  const [, ...close] = contract.close.cli.example.split(' ');
  const changed = (): void =>
    fake.events.publish({
      type: 'channel',
      timeMs: 1,
      channelId: opened.channelId,
      nodeId: opened.nodeId,
      state: 'normal',
      stateValue: 'x',
      connection: 'online',
      localMsat: 0n,
      remoteMsat: 0n,
    });

  it('open --wait ends when the channel is usable', async () => {
    const states = ['opening', 'opening', 'normal'] as const;
    let looked = 0;
    await start({
      channel: () => {
        const state = states[looked++] ?? 'closed';
        setImmediate(changed);
        return Promise.resolve({ ...opened, state });
      },
    });
    const { status, stdout } = await runnel(...open, '--wait', '--json');
    expect([status, JSON.parse(stdout).state, looked]).toEqual([0, 'normal', 3]);
  });

  it('open --wait shows people the channel in one row', async () => {
    await start({ channel: () => Promise.resolve({ ...opened, state: 'normal' }) });
    const { stdout } = await runnel(...open, '--wait');
    expect(stdout).toMatch(/^CHANNEL +PEER +STATE.*\n.* normal .*\n$/);
  });

  it('open --wait is status 1 when the channel fails', async () => {
    await start({ channel: () => Promise.resolve({ ...opened, state: 'closed', error: 'the peer went away' }) });
    expect(await runnel(...open, '--wait')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('did not open: the peer went away'),
    });
  });

  it('open --wait is status 3 when the node goes away', async () => {
    await start({
      channel: () => {
        setImmediate(() => void server?.close());
        return Promise.resolve({ ...opened, state: 'opening' });
      },
    });
    expect(await runnel(...open, '--wait')).toMatchObject({
      status: 3,
      stderr: expect.stringContaining('the node is stopping'),
    });
  });

  type Channel = typeof opened;
  const closing = (kind: 'mutual' | 'local' | 'remote', confirmations: number): Partial<Channel> => ({
    state: 'closing',
    closing: {
      kind,
      txid: 'ab'.repeat(32),
      confirmations,
      confirmationsNeeded: 100,
      blocksLeft: 100 - confirmations,
      text: kind,
    },
    ...(confirmations > 0 && { closingTxid: 'ab'.repeat(32) }),
  });
  const shuttingDown: Partial<Channel> = { state: 'shuttingDown' };
  const failed: Partial<Channel> = {
    state: 'failed',
    error: 'this node was told to',
    closing: { ...closing('local', 0).closing! },
  };
  const closed: Partial<Channel> = { ...closing('mutual', 100), state: 'closed' };

  /** Answers with one look after another; returns how often it was looked at. */
  async function passing(looks: readonly Partial<Channel>[]): Promise<() => number> {
    let looked = 0;
    await start({
      channel: () => {
        const look = looks[looked++] ?? { state: 'abandoned' as const };
        setImmediate(changed);
        return Promise.resolve({ ...opened, ...look });
      },
    });
    return () => looked;
  }

  it('close --wait ends when a block holds the closing transaction', async () => {
    const looked = await passing([shuttingDown, closing('mutual', 0), closing('mutual', 1)]);
    const { status, stdout } = await runnel(...close, '--wait');
    expect([status, looked()]).toEqual([0, 3]);
    expect(stdout).toContain('ab'.repeat(32));
  });

  it('close --wait-resolved ends when all is final', async () => {
    const looked = await passing([shuttingDown, closing('mutual', 1), closing('mutual', 99), closed]);
    expect((await runnel(...close, '--wait-resolved')).status).toBe(0);
    expect(looked()).toBe(4);
  });

  it.each([
    ['fails', failed, 'this node was told to'],
    ['ends by a commitment', closing('remote', 1), 'its state is closing'],
    ['has lost state', { state: 'fallenBehind' } as const, 'this node cannot close the channel'],
  ])('close --wait is status 1 when the channel %s', async (_, look, why) => {
    await passing([shuttingDown, look]);
    expect(await runnel(...close, '--wait')).toMatchObject({ status: 1, stderr: expect.stringContaining(why) });
  });

  it('close --wait takes up waiting for a channel that closes already, whatever closes it', async () => {
    const looks = [shuttingDown, closing('local', 0), closing('local', 1)];
    let looked = 0;
    await start({
      close: () => Promise.reject(new ApiError('conflict', 'channel_closing', 'the channel cannot be closed again')),
      channel: () => {
        setImmediate(changed);
        return Promise.resolve({ ...opened, ...looks[looked++] });
      },
    });
    expect(await runnel(...close, '--wait')).toMatchObject({ status: 0, stderr: '' });
    expect(looked).toBe(looks.length);
    expect(await runnel(...close)).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('cannot be closed again'),
    });
  });

  const kinds = ['local', 'remote', 'mutual'] as const;
  it.each(kinds)('close --force --wait ends with any transaction in a block: %s', async (kind) => {
    const looked = await passing([failed, failed, closing(kind, 1)]);
    const { status } = await runnel(...close, '--force', '--wait');
    expect([status, looked()]).toEqual([0, 3]);
    expect(fake.calls.find(({ name }) => name === 'close')?.input).toMatchObject({ force: true });
  });
});
