/** The tests of splices speak to a node of another implementation through this interface. It has one channel. */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { parseScid } from '../../../protocols/gossip/short-channel-id.ts';
import { ldkNodeProgram, startLdkNode, type Contact } from '../../../scripts/bench/liquidity/ldk-node.ts';
import { DEPTH } from '../../../scripts/bench/splice/splices.ts';
import { update } from '../../../src/devnet/cluster/foreign/eclair/answers.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { CoreLightning, FEES_AS_ON_MAINNET } from './core-lightning.ts';
import { Eclair } from './eclair.ts';
import { START_TIMEOUT_MS, type ForeignNode } from './foreign-node.ts';
import { hashOf } from './invoice-hash.ts';
import { coreLightning, eclair } from './programs.ts';
import type { Site } from './site.ts';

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
  /** Tells whether gossip has told the node of the channel, and of Runnel's policy for it. */
  knowsPolicy(shortChannelId: string): Promise<boolean>;
  invoice(amountMsat: bigint): Promise<string>;
  /** Resolves once the payment has ended, with the reason if it failed. */
  pay(invoice: string): Promise<string | undefined>;
  spliceIn(amountSat: bigint): Promise<unknown>;
  /** Pays the node's own wallet. */
  spliceOut(amountSat: bigint): Promise<unknown>;
  /** Splices out in steps, and runs `inPause` after the first of them. */
  spliceOutSlowly?(amountSat: bigint, feeratePerKw: number, inPause: () => Promise<unknown>): Promise<unknown>;
  /** Replaces the pending splice, which moves this amount in the direction that its program `replaces`. */
  replace?(amountSat: bigint, feeratePerKw: number): Promise<unknown>;
  /** Counts the node's own payments that it has handed to a channel, and that have not ended. */
  numPending?(): Promise<number>;
  /** Makes the node forget what its failed payments have taught it of the channel's balance. */
  forgetFailures?(): Promise<unknown>;
  close(): Promise<unknown>;
  /** Kills the node, and starts it again with these further arguments. */
  restart(args?: readonly string[]): Promise<void>;
}

export interface SplicingProgram {
  readonly name: string;
  readonly isInstalled: boolean;
  /** It can replace its own splices in this direction. Without one, it takes no replacement of Runnel's either. */
  readonly replaces?: 'in' | 'out';
  /** It takes a replacement only so many blocks after the attempt before it. */
  readonly blocksBetweenAttempts?: number;
  /** It has locked and announced a funding at this depth. */
  readonly depth: number;
  /** It fails those of its own payments that meet the pause, for this reason. */
  readonly refusalInPause?: RegExp;
  /**
   * Whether it gets through a quiescence that meets updates. Core Lightning does not, and Runnel reconnects to it after
   * each one: see docs/reference/compatibility.md.
   */
  readonly pausesUnderTraffic: boolean;
  start(site: Site): Promise<SplicingPeer>;
}

function commonParts(node: ForeignNode): Omit<SplicingPeer, 'pay' | 'spliceIn' | 'spliceOut' | 'restart'> {
  return {
    contact: { nodeId: node.nodeId, address: node.address },
    reach: (height) =>
      waitUntil(`${node.process.name} has read block ${height}`, START_TIMEOUT_MS, async () =>
        (await node.height()) >= height ? undefined : 'it is behind',
      ),
    newAddress: () => node.newAddress(),
    open: ({ nodeId }, fundingSat, pushMsat) => node.open({ nodeId, fundingSat, pushMsat }),
    channel: async () => (await node.channels())[0],
    knowsPolicy: async (shortChannelId) => (await node.policiesOf(shortChannelId)) === 2,
    invoice: (amountMsat) => node.invoice(amountMsat),
    close: async () => node.close((await node.channels())[0]!.fundingOutpoint),
  };
}

/** This is more than a splice out to one address weighs. */
const SPLICE_OUT_WEIGHT = 800;

export const splicingCoreLightning: SplicingProgram = {
  name: 'Core Lightning',
  isInstalled: coreLightning.path !== undefined,
  replaces: 'out',
  depth: DEPTH,
  pausesUnderTraffic: false,
  async start(site) {
    // With the delays of mainnet, an HTLC would be at its deadline after one of the blocks that come in a row here.
    const node = await CoreLightning.start(site.placeFor(coreLightning), FEES_AS_ON_MAINNET);
    const channelId = async () => (await node.channels())[0]!.channelId;
    const step = z.object({ psbt: z.string(), commitments_secured: z.boolean().default(false) });
    const spliceOutSlowly: Required<SplicingPeer>['spliceOutSlowly'] = async (amountSat, feeratePerKw, inPause) => {
      const channel_id = await channelId();
      const { psbt: initialpsbt } = await node.call('addpsbtoutput', { satoshi: `${amountSat}sat` }, step);
      const relative_amount = -Number(amountSat) - Math.ceil((SPLICE_OUT_WEIGHT * feeratePerKw) / 1_000);
      const terms = { channel_id, relative_amount, initialpsbt, feerate_per_kw: `${feeratePerKw}perkw` };
      let last = await node.call('splice_init', terms, step);
      await inPause();
      while (!last.commitments_secured) last = await node.call('splice_update', { channel_id, psbt: last.psbt }, step);
      return node.call('splice_signed', { channel_id, psbt: last.psbt });
    };
    return {
      ...commonParts(node),
      pay: (invstring) => node.call('xpay', { invstring }).then(() => undefined, String),
      spliceIn: async (amountSat) => node.call('splicein', { channel: await channelId(), amount: `${amountSat}` }),
      spliceOut: async (amountSat) => node.call('spliceout', { channel: await channelId(), amount: `${amountSat}` }),
      spliceOutSlowly,
      replace: (amountSat, feeratePerKw) => spliceOutSlowly(amountSat, feeratePerKw, async () => {}),
      numPending: async () =>
        (await node.call('listsendpays', { status: 'pending' }, z.object({ payments: z.array(z.unknown()) }))).payments
          .length,
      forgetFailures: () => node.call('askrene-age', { layer: 'xpay', cutoff: Math.ceil(Date.now() / 1_000) + 1 }),
      async restart(args) {
        await node.process.kill();
        await node.start(args);
      },
    };
  },
};

export const splicingLdkNode: SplicingProgram = {
  name: 'ldk-node',
  isInstalled: ldkNodeProgram !== undefined,
  depth: DEPTH,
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
      knowsPolicy: async (shortChannelId) =>
        (await call('policies', { shortChannelId: parseScid(shortChannelId) })) === 2,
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

/** eclair splices from version 0.14 on. Its script has no option that tells the version, but its libraries' names do. */
export function isEarlierEclair(script: string): boolean {
  const folder = join(realpathSync(script), '../../lib');
  return existsSync(folder) && readdirSync(folder).some((name) => /^eclair-core_[\d.]+-0\.(\d|1[0-3])\./.test(name));
}

const MAX_FEE_SAT = 100_000;

export const splicingEclair: SplicingProgram = {
  name: 'eclair',
  isInstalled: eclair.path !== undefined && !isEarlierEclair(eclair.path),
  replaces: 'in',
  blocksBetweenAttempts: 6,
  depth: 8,
  refusalInPause: /cannot process CMD_ADD_HTLC while (quiescent|splicing)/,
  pausesUnderTraffic: true,
  async start(site) {
    const node = await Eclair.start(site.placeFor(eclair));
    // A command that fails answers with its reason in place of an object.
    const command = async (method: string, form: Readonly<Record<string, string>>): Promise<void> => {
      const answer = await node.call(method, { channelId: (await node.channels())[0]!.channelId, ...form });
      if (typeof answer === 'string') throw new Error(`eclair refused: ${answer}`);
    };
    return {
      ...commonParts(node),
      // eclair drops its own policy from this list if the peer's announcement of a splice overtakes its own.
      async knowsPolicy(scid) {
        const isRunnelFirst = (await node.channels())[0]!.nodeId < node.nodeId;
        return (await node.call('allupdates', {}, z.array(update))).some(
          ({ shortChannelId, isOfNode1, policy }) =>
            shortChannelId === scid && isOfNode1 === isRunnelFirst && !policy.disabled,
        );
      },
      async pay(invoice) {
        const event = await node.call('payinvoice', { invoice, blocking: 'true' }, z.looseObject({ type: z.string() }));
        return event.type === 'payment-sent' ? undefined : JSON.stringify(event);
      },
      spliceIn: (amountSat) => command('splicein', { amountIn: `${amountSat}` }),
      spliceOut: async (amountSat) =>
        command('spliceout', { amountOut: `${amountSat}`, address: await node.newAddress() }),
      replace: (_amountSat, feeratePerKw) =>
        command('rbfsplice', {
          targetFeerateSatByte: `${feeratePerKw / 250}`,
          fundingFeeBudgetSatoshis: `${MAX_FEE_SAT}`,
        }),
      async restart() {
        await node.process.kill();
        await node.start();
      },
    };
  },
};
