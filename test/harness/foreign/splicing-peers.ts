/** The tests of splices speak to a node of another implementation through this interface. It has one channel. */
import { join } from 'node:path';
import { z } from 'zod';
import { parseScid } from '../../../protocols/gossip/short-channel-id.ts';
import { ldkNodeProgram, startLdkNode, type Contact } from '../../../scripts/bench/liquidity/ldk-node.ts';
import type { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { CoreLightning, FEES_AS_ON_MAINNET } from './core-lightning.ts';
import type { SharedBitcoind } from './foreign-bitcoind.ts';
import { START_TIMEOUT_MS } from './foreign-node.ts';
import { ForeignProcess } from './foreign-process.ts';
import { hashOf } from './invoice-hash.ts';
import { coreLightning } from './programs.ts';

export interface PeerChannel {
  readonly fundingOutpoint: string | null;
  readonly capacitySat: bigint;
  readonly isUsable: boolean;
}

export interface SplicingPeer {
  readonly contact: Contact;
  /** Resolves once the node has read the block at this height. */
  reach(height: number): Promise<unknown>;
  newAddress(): Promise<string>;
  open(runnel: Contact, amountSat: bigint, pushMsat: bigint): Promise<unknown>;
  /** Returns undefined once the channel is closed. */
  channel(): Promise<PeerChannel | undefined>;
  /** Counts the directions of a channel that gossip has told the node of. */
  policiesOf(shortChannelId: string): Promise<number>;
  invoice(amountMsat: bigint): Promise<string>;
  /** Resolves once the payment has ended, with the reason if it failed. */
  pay(invoice: string): Promise<string | undefined>;
  spliceIn(amountSat: bigint): Promise<unknown>;
  /** Pays the node's own wallet. */
  spliceOut(amountSat: bigint): Promise<unknown>;
  /** Replaces the pending splice by a splice out of this amount. */
  replace?(amountSat: bigint, feeratePerKw: number): Promise<unknown>;
  /** Makes the node forget what its failed payments have taught it of the channel's balance. */
  forgetFailures?(): Promise<unknown>;
  close(): Promise<unknown>;
  /** Kills the node, and starts it again with these further arguments. */
  restart(args?: readonly string[]): Promise<void>;
}

export interface PeerPlace {
  readonly group: ProcessGroup;
  readonly folder: string;
  readonly bitcoind: SharedBitcoind;
}

export interface SplicingProgram {
  readonly name: string;
  readonly isInstalled: boolean;
  readonly hasReplacements: boolean;
  /** Whether it gets through a quiescence that meets updates. Core Lightning does not: see docs/reference/compatibility.md. */
  readonly pausesUnderTraffic: boolean;
  start(place: PeerPlace): Promise<SplicingPeer>;
}

/** This is more than a splice out to one address weighs. */
const SPLICE_OUT_WEIGHT = 800;

export const splicingCoreLightning: SplicingProgram = {
  name: 'Core Lightning',
  isInstalled: coreLightning.path !== undefined,
  hasReplacements: true,
  pausesUnderTraffic: false,
  async start({ group, folder, bitcoind }) {
    const process = new ForeignProcess({ group, name: coreLightning.name, program: coreLightning.path!, folder });
    // With the delays of mainnet, an HTLC would be at its deadline after one of the blocks that come in a row here.
    const node = await CoreLightning.start({ process, chain: bitcoind.ofForeign.chain }, FEES_AS_ON_MAINNET);
    const channel = async () => (await node.channels())[0];
    const channelId = async () => (await channel())!.channelId;
    const step = z.object({ psbt: z.string(), commitments_secured: z.boolean().default(false) });
    return {
      contact: { nodeId: node.nodeId, address: node.address },
      reach: (height) =>
        waitUntil(`Core Lightning has read block ${height}`, START_TIMEOUT_MS, async () =>
          (await node.height()) >= height ? undefined : 'it is behind',
        ),
      newAddress: () => node.newAddress(),
      open: ({ nodeId }, fundingSat, pushMsat) => node.open({ nodeId, fundingSat, pushMsat }),
      channel,
      policiesOf: (shortChannelId) => node.policiesOf(shortChannelId),
      invoice: (amountMsat) => node.invoice(amountMsat),
      pay: (invstring) => node.call('xpay', { invstring }).then(() => undefined, String),
      spliceIn: async (amountSat) => node.call('splicein', { channel: await channelId(), amount: `${amountSat}` }),
      spliceOut: async (amountSat) => node.call('spliceout', { channel: await channelId(), amount: `${amountSat}` }),
      async replace(amountSat, feeratePerKw) {
        const channel_id = await channelId();
        const { psbt: initialpsbt } = await node.call('addpsbtoutput', { satoshi: `${amountSat}sat` }, step);
        const relative_amount = -Number(amountSat) - Math.ceil((SPLICE_OUT_WEIGHT * feeratePerKw) / 1_000);
        const terms = { channel_id, relative_amount, initialpsbt, feerate_per_kw: `${feeratePerKw}perkw` };
        let last = await node.call('splice_init', terms, step);
        while (!last.commitments_secured)
          last = await node.call('splice_update', { channel_id, psbt: last.psbt }, step);
        return node.call('splice_signed', { channel_id, psbt: last.psbt });
      },
      forgetFailures: () => node.call('askrene-age', { layer: 'xpay', cutoff: Math.ceil(Date.now() / 1_000) + 1 }),
      close: async () => node.close((await channel())!.fundingOutpoint),
      async restart(args) {
        await process.kill();
        await node.start(args);
      },
    };
  },
};

export const splicingLdkNode: SplicingProgram = {
  name: 'ldk-node',
  isInstalled: ldkNodeProgram !== undefined,
  hasReplacements: false,
  pausesUnderTraffic: true,
  async start({ group, folder, bitcoind }) {
    const chain = { url: `http://127.0.0.1:${bitcoind.ofForeign.fees.port}`, cookieFile: bitcoind.chain.cookieFile };
    const own = { name: 'ldk-node', dataDir: join(folder, 'ldk-node'), isPublic: true };
    const { contact, call, restart } = await startLdkNode(group, chain, own);
    return {
      contact,
      reach: () => call('sync'),
      newAddress: () => call('newAddress'),
      open: (runnel, amountSat, pushMsat) => call('open', { ...runnel, amountSat, pushMsat }),
      channel: async () => (await call('channels'))[0],
      policiesOf: (shortChannelId) => call('policies', { shortChannelId: parseScid(shortChannelId) }),
      invoice: (amountMsat) => call('invoice', { amountMsat }),
      async pay(invoice) {
        await call('pay', { invoice });
        return (await call('outcome', { paymentHash: hashOf(invoice) })) === 'failed' ? 'ldk-node gave up' : undefined;
      },
      spliceIn: (amountSat) => call('spliceIn', { amountSat }),
      spliceOut: (amountSat) => call('spliceOut', { amountSat }),
      close: () => call('close'),
      restart,
    };
  },
};
