/** Whole nodes close by option_simple_close here, and say to the satoshi who paid what. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { channelIdOf } from '../../machines/channel/context.ts';
import type { CloseTerms } from '../../machines/commitment/simple-closing-transaction.ts';
import { hexOf } from '../../protocols/hex.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { wireMessage } from '../../src/lightning/channels/channel-wire.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, quiet, tell } from '../harness/endings/endings.ts';
import { faultsAtTheEnd, mineAbove, mineOnly, toTheEnd, trial, type Trial } from '../harness/mesh/adversity.ts';

type Who = 'opener' | 'accepter';
const BOTH = ['opener', 'accepter'] as const;

/** Has one side close the channel at 1,000 sat/kw, which costs 676 sat. */
async function closed(pair: Trial, asker: Who) {
  const { mesh, opener, accepter } = pair;
  const channel = hexOf(channelIdOf(channelOf(opener, accepter).data));
  const api = (who: Who) => nodeApi(pair[who].node);
  const owned = {
    opener: walletSat(opener) + channelOf(opener, accepter).data.toLocalMsat / 1_000n,
    accepter: walletSat(accepter) + channelOf(accepter, opener).data.toLocalMsat / 1_000n,
  };
  const closing = async (who: Who) => (await api(who).pending({})).channels[0]!.closing!;
  await mesh.outcome(api(asker).close({ channel, feeratePerKw: 1_000 }));
  await quiet(mesh);
  const { txid = '' } = await closing(asker);

  /** A block holds the close. Each view names these fees, and the wallets lack exactly these. */
  async function expectPaid(closeSat: Record<Who, bigint>, childSat: Partial<Record<Who, bigint>> = {}) {
    for (const who of BOTH) {
      const feesSat = closeSat[who] + (childSat[who] ?? 0n);
      expect(await api(who).pending({})).toMatchObject({
        channels: [{ closing: { kind: 'mutual', ownFeeSat: closeSat[who] } }],
        totals: { feesSat, limboSat: 0n },
      });
      const { transactions } = await mesh.outcome(api(who).transactions({ channel }));
      expect(transactions.find(({ kind }) => kind === 'channelClose')!.feeSat ?? 0n).toBe(closeSat[who]);
      const { closingTree } = await api(who).channel({ channel });
      expect(JSON.stringify(closingTree, ['text', 'children'])).toContain(
        closeSat[who] === 0n ? 'the peer pays its fee' : 'we pay its fee',
      );
      expect(walletSat(pair[who])).toBe(owned[who] - feesSat);
    }
    await toTheEnd(pair);
    expect(faultsAtTheEnd(pair, /unconfirmed/)).toEqual([]);
  }

  return { channel, api, closing, txid, expectPaid };
}

/** Has the opener propose a close like this one, which pays more and is locked for years. */
async function lock({ mesh, opener, accepter }: Trial, like: CloseTerms): Promise<void> {
  const { data, keys } = channelOf(opener, accepter);
  const terms = { ...like, feeSatoshis: 5_000n, locktime: 400_000 };
  const message = wireMessage(
    { type: 'sendCloseSignatures', terms, variants: ['closerAndCloseeOutputs'] },
    data,
    keys,
  )!;
  await tell(mesh, accepter, opener, { type: 'message', message });
}

describe('a simple close', () => {
  it('is paid by the accepter that asks for it, and replaced by the opener that raises its fee', () =>
    trial('a raised close', async (pair) => {
      const { mesh } = pair;
      const { channel, api, closing, txid, expectPaid } = await closed(pair, 'accepter');
      expect(await closing('opener')).toMatchObject({ txid, feeSat: 676n, ownFeeSat: 0n });
      const raise = { txid, feeratePerKw: 3_000 };
      expect(await api('opener').estimatefee({ action: 'bumpfee', ...raise })).toMatchObject({ feeSat: 2_028n });
      const bump = await mesh.outcome(api('opener').bumpfee(raise));
      expect(bump).toMatchObject({ kind: 'replacement', bumpedTxid: txid, feeSat: 2_028n });
      await quiet(mesh);
      expect(await mesh.chain.rpc.call('getrawmempool')).toEqual([bump.txid]);
      const again = await mesh.outcome(api('accepter').close({ channel, feeratePerKw: 5_000 }));
      expect(again.raisedBy).toEqual({ kind: 'replacement', txid: again.closingTxid, feeSat: 3_380n });
      await quiet(mesh);
      await mineAbove(mesh, 4_900);
      await expectPaid({ opener: 0n, accepter: 3_380n });
    }));

  it('may confirm in an older version, after a restart and in the place of the newer one', () =>
    trial('an older close', async (pair) => {
      const { mesh, opener, offered } = pair;
      const { api, txid, expectPaid } = await closed(pair, 'opener');
      await mesh.outcome(api('accepter').bumpfee({ txid, feeratePerKw: 3_000 }));
      await quiet(mesh);
      await mineAbove(mesh);
      opener.crash();
      await mesh.reorg(1, [offered.get(txid)!]);
      opener.start();
      await mesh.everybodySees();
      await quiet(mesh);
      await expectPaid({ opener: 676n, accepter: 0n });
    }));

  it.each(['is offline', 'does not answer'])('gets a child where the peer %s', (how) =>
    trial('a close with a child', async (pair) => {
      const { mesh, opener, accepter } = pair;
      const { api, txid, expectPaid } = await closed(pair, 'opener');
      if (how === 'is offline') mesh.cut(opener, accepter);
      else opener.loses = (type) => type === 'closing_complete';
      await quiet(mesh);
      const bump = await mesh.outcome(api('opener').bumpfee({ txid, feeratePerKw: 3_000 }));
      expect(bump).toMatchObject({ kind: 'child', bumpedTxid: txid });
      await quiet(mesh);
      await mineAbove(mesh, 2_900);
      await expectPaid({ opener: 676n, accepter: 0n }, { opener: bump.feeSat });
    }),
  );

  it('has one alarm while no block takes it, however often it was replaced', () =>
    trial('a slow close', async (pair) => {
      const { mesh, opener } = pair;
      const { api, txid } = await closed(pair, 'opener');
      const bump = await mesh.outcome(api('opener').bumpfee({ txid, feeratePerKw: 2_000 }));
      await quiet(mesh);
      for (let blocks = 0; blocks < 38; blocks++) await mineOnly(mesh);
      expect(opener.node.alarms.list().map(({ key }) => key)).toEqual([bump.txid]);
    }));

  it('has an alarm while the only signed close is locked', () =>
    trial('only a locked close', async (pair) => {
      const { mesh, opener, accepter } = pair;
      const channel = hexOf(channelIdOf(channelOf(opener, accepter).data));
      opener.loses = (type) => type === 'closing_complete';
      await mesh.outcome(nodeApi(opener.node).close({ channel, feeratePerKw: 1_000 }));
      await quiet(mesh);
      await lock(pair, channelOf(opener, accepter).data.simpleClose!.proposal!);
      await mineOnly(mesh);
      const codes = () => accepter.node.alarms.list().map(({ code }) => code);
      expect(codes()).toEqual(['close_stuck']);
      await mesh.outcome(nodeApi(accepter.node).close({ channel, force: true }));
      await quiet(mesh);
      expect(codes()).toEqual([]);
    }));

  it('may be forced if a reorg removes it and its closing_sig never came', () =>
    trial('a close without closing_sig', async (pair) => {
      const { mesh, opener, accepter } = pair;
      const channel = hexOf(channelIdOf(channelOf(opener, accepter).data));
      const api = nodeApi(opener.node);
      accepter.loses = (type) => type === 'closing_sig';
      await mesh.outcome(api.close({ channel, feeratePerKw: 1_000 }));
      await quiet(mesh);
      await mineAbove(mesh);
      expect(await api.channel({ channel })).toMatchObject({ state: 'closing' });
      accepter.crash();
      await mesh.reorg(1, []);
      await quiet(mesh);
      expect(await api.pending({})).toMatchObject({ channels: [{ state: 'signingClose' }] });
      expect(await mesh.outcome(api.close({ channel, force: true }))).toMatchObject({ state: 'failed' });
      accepter.start();
      await toTheEnd(pair);
      expect(await api.channel({ channel })).toMatchObject({ state: 'closed' });
    }));

  it('gives way to our commitment if the peer has locked it', () =>
    trial('a locked close', async (pair) => {
      const { mesh, opener, accepter } = pair;
      const { channel, api } = await closed(pair, 'opener');
      await expect(api('accepter').close({ channel, force: true })).rejects.toMatchObject({ code: 'channel_closing' });
      await lock(pair, channelOf(opener, accepter).data.simpleClose!.signed![0]!.terms);
      expect(await mesh.outcome(api('accepter').close({ channel, force: true }))).toMatchObject({ state: 'failed' });
    }));
});
