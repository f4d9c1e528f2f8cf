import { describe, expect, it } from 'vitest';
import { encodeAlias } from '../../../../../protocols/gossip/node-announcement.ts';
import { bytesOf, displayTxid, hexOf } from '../../../../../protocols/hex.ts';
import { findChannel, findLiveChannel, findOnlyChannel } from '../../../../../src/api/answers/refs/find-channel.ts';
import { findNode } from '../../../../../src/api/answers/refs/find-node.ts';
import { findWaitingTransaction, findWalletTransaction } from '../../../../../src/api/answers/refs/find-transaction.ts';
import { Deposits } from '../../../../../src/bitcoin/wallet/deposits.ts';
import type { HistoryEntry } from '../../../../../src/bitcoin/wallet/records.ts';
import { contract } from '../../../../../src/features/all/contract.ts';
import { world } from '../../../../harness/api/channels-node.ts';
import { knownNodes } from '../../../../harness/api/known-nodes.ts';
import { fake } from '../../../../harness/fakes.ts';
import { idOf } from '../../../../harness/node/bench.ts';

describe('a channel', () => {
  const { node, channel } = world();
  const { gossip } = knownNodes({ [idOf('alice')]: 'alice' });
  const found = (ref: string): string | undefined => {
    const { channelId } = findChannel({ ...node, gossip }, ref).snapshot.data;
    return channelId && hexOf(channelId);
  };

  it('is found by its id in capitals, and by the alias and the first digits of its peer', () => {
    for (const ref of [channel.slice(0, 4).toUpperCase(), 'alice', idOf('alice').slice(0, 12), idOf('alice')]) {
      expect(found(ref)).toBe(channel);
    }
  });

  it('is found by its short channel id as lnd writes it', () => {
    const { shortChannelId } = findChannel({ ...node, gossip }, channel).snapshot.data;
    expect(found(String(shortChannelId))).toBe(channel);
  });

  it('is not found by any other word', () => {
    expect(() => found('bob')).toThrow(expect.objectContaining({ code: 'channel_not_found' }));
  });
});

describe('beside a closed channel with another peer, a live channel', () => {
  const { node, bench, channel } = world();
  const { value, data } = bench.channelOf('alice');
  const txid = displayTxid(data.funding!.txid);
  const { gossip } = knownNodes({ [idOf('alice')]: 'alice' });
  const beside = (keptAlias: string, closedId = 'ff'.repeat(32)) => {
    const own = {
      channelId: bytesOf(closedId),
      remoteNodeId: bytesOf(idOf('carol')),
      funding: undefined,
      shortChannelId: undefined,
    };
    const closed = fake({ value: { ...value, lifecycle: 'closed' }, data: { ...data, ...own }, htlcs: [] });
    const channelStore = fake({ indexes: () => [1], loadIfSound: () => closed });
    return { ...node, gossip, channelStore, peerAliases: { get: () => encodeAlias(keptAlias) } };
  };

  it.each([
    ['its alias', 'alice', beside('alice')],
    ['its funding txid', txid.slice(0, 8), beside(txid.slice(0, 8))],
    ['the first digits of its id', channel.slice(0, 4), beside('carol', channel.slice(0, 4).padEnd(64, 'f'))],
  ])('is neither hidden nor preferred if both match %s', (_, ref, parts) => {
    expect(findLiveChannel(parts, ref).nodeId).toBe(idOf('alice'));
    expect(() => findOnlyChannel(parts, ref)).toThrow(
      new RegExp(`alice \\(${idOf('alice').slice(0, 16)}\\).*normal\n.*closed`),
    );
  });

  it('does not make its peer a payee by a kept alias', () => {
    const parts = { ...beside('bob'), gossip: knownNodes().gossip };
    expect(findLiveChannel(parts, 'bob').nodeId).toBe(idOf('alice'));
    expect(() => findNode(parts, 'bob')).toThrow(expect.objectContaining({ code: 'node_unknown' }));
  });
});

describe('a transaction of the wallet', () => {
  it('is found by the first digits of its txid, and listed with its block where several begin so', () => {
    const entry = (txid: string, blockHeight?: number): HistoryEntry => ({
      txid: txid.padEnd(64, '0'),
      blockHeight,
      netSat: 1n,
      feeSat: undefined,
      conflicted: false,
    });
    const wallet = {
      listTransactions: () => [entry('abcd1', 7), entry('abcd2')],
      deposits: new Deposits(Boolean, Boolean),
    };
    expect(findWalletTransaction(wallet, 'abcd1')).toBe(entry('abcd1').txid);
    expect(() => findWalletTransaction(wallet, 'abcd')).toThrow(
      'abcd100000000000  block 7\n  abcd200000000000  unconfirmed',
    );
  });
});

describe('a transaction that waits for a block', () => {
  it('is found by the first digits of its txid', async () => {
    const { node, close } = world();
    const { closingTxid: txid = '' } = await close({ force: true });
    for (const ref of [txid.slice(0, 8), `${txid.slice(0, 16)}…:0`, `${txid}:1`]) {
      expect(contract.bumpfee.input.safeParse({ txid: ref }).success).toBe(true);
      expect(findWaitingTransaction(node, ref)).toBe(txid);
    }
    const other = txid.startsWith('0000') ? '1111' : '0000';
    expect(() => findWaitingTransaction(node, other)).toThrow(expect.objectContaining({ code: 'unknown_transaction' }));
  });
});
