/** These are the implementations that have zero-fee commitments. Each has one channel with Runnel at a time. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect } from 'vitest';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { startLdkNode, zeroFeeLdkProgram } from '../../../scripts/bench/liquidity/ldk-node.ts';
import { payFromFaucet } from '../../../src/devnet/cluster/chain/faucet.ts';
import type { Client } from '../../../src/sdk/client/client.ts';
import { Eclair } from './eclair.ts';
import { eventually } from './eventually.ts';
import { hashOf } from './invoice-hash.ts';
import { eclair } from './programs.ts';
import type { Site } from './site.ts';
import { isEarlierEclair, type SplicingPeer } from './splicing-peers.ts';

/** Everybody estimates this feerate, which is enough for the full mempool. */
export const FEERATE_PER_KW = 2_500;
/** eclair uses no funding before so many confirmations. */
export const DEPTH = 8;

/** This delay after a force close is short, to save blocks. */
export const TO_SELF_DELAY = 20;

/** The payment of this invoice waits at its payee. */
export interface Hold {
  readonly invoice: string;
  isHeld(): Promise<boolean>;
  settle(): Promise<unknown>;
  cancel(): Promise<unknown>;
}

type Shared = 'contact' | 'reach' | 'newAddress' | 'open' | 'channel' | 'invoice' | 'spliceIn' | 'spliceOut' | 'close';

export interface ZeroFeePeer extends Pick<SplicingPeer, Shared> {
  readonly dataDir: string;
  /** The program is in the group of this process. */
  pid(): number | undefined;
  /** Resolves before the outcome is known. */
  pay(invoice: string): Promise<unknown>;
  /** Resolves once the payment has ended. */
  outcome(invoice: string): Promise<'succeeded' | 'failed'>;
  hold(amountMsat: bigint): Promise<Hold>;
  forceClose(): Promise<unknown>;
  kill(): Promise<void>;
  /** Starts the program after `kill`. */
  start(): Promise<void>;
}

export interface ZeroFeeProgram {
  readonly name: string;
  readonly isInstalled: boolean;
  /** It has option_simple_close and option_dual_fund. */
  readonly hasLaterProtocols: boolean;
  start(site: Site): Promise<ZeroFeePeer>;
}

export async function holdAt(client: Client, amountMsat: bigint): Promise<Hold> {
  const { invoice, paymentHash } = await client.holdinvoice({ amountMsat, holdBlocks: 12 });
  return {
    invoice,
    isHeld: async () => (await client.invoices({ paymentHash })).invoices[0]?.status === 'accepted',
    settle: () => client.settleinvoice({ paymentHash }),
    cancel: () => client.cancelinvoice({ paymentHash }),
  };
}

export const zeroFeeLdkNode: ZeroFeeProgram = {
  name: 'ldk-node',
  isInstalled: zeroFeeLdkProgram !== undefined,
  hasLaterProtocols: false,
  async start({ group, folder, bitcoind }) {
    const chain = { url: `http://127.0.0.1:${bitcoind.ofForeign.fees.port}`, cookieFile: bitcoind.chain.cookieFile };
    const own = { name: 'ldk-node', dataDir: join(folder, 'ldk-node'), isPublic: true };
    const { contact, call, pid, kill, restart } = await startLdkNode(group, chain, own, zeroFeeLdkProgram);
    return {
      contact,
      dataDir: own.dataDir,
      pid,
      kill,
      start: restart,
      reach: () => call('sync'),
      newAddress: () => call('newAddress'),
      open: (runnel, amountSat, pushMsat) => call('open', { ...runnel, amountSat, pushMsat }),
      channel: async () => (await call('channels'))[0],
      invoice: (amountMsat) => call('invoice', { amountMsat }),
      pay: (invoice) => call('pay', { invoice }),
      outcome: (invoice) => call('outcome', { paymentHash: hashOf(invoice) }),
      async hold(amountMsat) {
        const preimage = randomBytes(32);
        const paymentHash = hexOf(sha256(preimage));
        return {
          invoice: await call('holdInvoice', { amountMsat, paymentHash }),
          isHeld: () => call('isHeld', { paymentHash }),
          settle: () => call('settle', { preimage: hexOf(preimage) }),
          cancel: () => call('cancel', { paymentHash }),
        };
      },
      spliceIn: (amountSat) => call('spliceIn', { amountSat }),
      spliceOut: (amountSat) => call('spliceOut', { amountSat }),
      close: () => call('close'),
      forceClose: () => call('forceClose'),
    };
  },
};

const ECLAIR_ARGS = [
  '-Declair.features.zero_fee_commitments=optional',
  '-Declair.channel.expiry-delta-blocks=50',
  `-Declair.channel.to-remote-delay-blocks=${TO_SELF_DELAY}`,
  '-Declair.send.recipient-final-expiry.min-delta=1',
  '-Declair.send.recipient-final-expiry.max-delta=1',
  // By default eclair sends nothing for an hour over an announced channel in which it began without a balance.
  '-Declair.channel.channel-update.balance-thresholds.0.available-sat=0',
  '-Declair.channel.channel-update.balance-thresholds.0.max-htlc-sat=100000000',
  // Otherwise eclair may divide a payment, although it has only one channel for it.
  '-Declair.router.path-finding.experiments.control.splitting-strategy=full-capacity',
  '-Declair.router.path-finding.experiments.control.randomize-route-selection=false',
  ...['slow', 'medium', 'fast', 'fastest'].map(
    (target) => `-Declair.on-chain-fees.default-feerates.${target}=${FEERATE_PER_KW / 250}`,
  ),
];

/** eclair has no hold invoices, so it forwards to a Runnel node beyond it, which holds the payments. */
export const zeroFeeEclair: ZeroFeeProgram = {
  name: 'eclair',
  isInstalled: eclair.path !== undefined && !isEarlierEclair(eclair.path),
  hasLaterProtocols: true,
  async start(site) {
    const { chain } = site.bitcoind;
    const [node, beyond] = await Promise.all([
      Eclair.start(site.placeFor(eclair, ECLAIR_ARGS)),
      site.startRunnel('beyond'),
    ]);
    const { process } = node;
    const contact = { nodeId: node.nodeId, address: node.address };
    const channel = async () => (await node.channels()).find(({ nodeId }) => nodeId !== beyond.id);
    const open = async (nodeId: string, amountSat: bigint, form: Readonly<Record<string, string>>): Promise<void> => {
      const terms = { fundingSatoshis: `${amountSat}`, fundingFeeBudgetSatoshis: '100000', ...form };
      const answer = await node.call('open', { nodeId, channelType: 'zero_fee_commitments', ...terms });
      expect(answer).toContain('fundingTxId');
    };
    // A command that fails answers with its reason in place of an object.
    const splice = async (method: string, form: Readonly<Record<string, string>>): Promise<void> =>
      expect(await node.call(method, { channelId: (await channel())!.channelId, ...form })).toEqual(expect.any(Object));
    const reach = (height: number): Promise<void> =>
      eventually(async () => {
        expect([await node.height(), (await beyond.client.getinfo()).blockHeight]).toEqual([height, height]);
      });

    await payFromFaucet(chain.rpc, [{ address: await node.newAddress(), amountSat: 2_000_000n }], FEERATE_PER_KW);
    await chain.mine(1);
    await beyond.client.connect(contact);
    await eventually(async () => expect(await node.isConnected(beyond.id)).toBe(true));
    // That node has no UTXOs, so it would refuse a zero-fee channel.
    await open(beyond.id, 1_000_000n, { announceChannel: 'false', channelType: 'anchor_outputs_zero_fee_htlc_tx' });
    await chain.mine(DEPTH);
    return {
      contact,
      dataDir: process.dataDir,
      pid: () => process.pid,
      kill: () => process.kill(),
      start: () => node.start(),
      reach,
      newAddress: () => node.newAddress(),
      open: ({ nodeId }, amountSat, pushMsat) => open(nodeId, amountSat, { pushMsat: `${pushMsat}` }),
      channel,
      invoice: (amountMsat) => node.invoice(amountMsat),
      pay: (invoice) => node.pay(invoice),
      outcome: (invoice) =>
        eventually(async () => {
          const { status } = await node.payment(hashOf(invoice));
          if (status === 'inFlight') throw new Error("eclair's payment is in flight");
          return status;
        }),
      hold: (amountMsat) => holdAt(beyond.client, amountMsat),
      spliceIn: (amountSat) => splice('splicein', { amountIn: `${amountSat}` }),
      spliceOut: async (amountSat) =>
        splice('spliceout', { amountOut: `${amountSat}`, address: await node.newAddress() }),
      close: async () => node.close((await channel())!.fundingOutpoint),
      forceClose: async () => node.close((await channel())!.fundingOutpoint, { force: true }),
    };
  },
};
