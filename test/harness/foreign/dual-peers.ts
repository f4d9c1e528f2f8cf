/** These are the implementations that open channels by the second protocol, and what differs between them. */
import { z } from 'zod';
import type { CoreLightning } from './core-lightning.ts';
import type { Eclair } from './eclair.ts';
import type { ForeignWorld, RunnelChannel } from './foreign-world.ts';
import { coreLightning, eclair, type ForeignProgram } from './programs.ts';

export interface DualProgram extends ForeignProgram {
  readonly args: readonly string[];
  /** It adds this part of Runnel's amount to a channel that Runnel opens. */
  readonly matchedPercent: bigint;
  /** It takes a replacement only so many blocks after the attempt before it. */
  readonly blocksBetweenAttempts: number;
  /** Tells whether it lets the accepter of a channel replace the funding. */
  readonly hasAccepterReplacements: boolean;
  /** Replaces the channel's funding, with the amount that it has contributed. */
  replace(world: ForeignWorld, channel: RunnelChannel, feeratePerKw: number): Promise<void>;
  /** Splices this amount into the channel. Absent for a node with which no force close during a splice is tried. */
  spliceIn?(world: ForeignWorld, channel: RunnelChannel, amountSat: bigint): Promise<unknown>;
  /** Turns what force closes have paid it into coins with which it can fund a channel. */
  sweep?(world: ForeignWorld): Promise<void>;
  /** Publishes its commitment of one among several channels, while Runnel is down. */
  closeAlone(world: ForeignWorld, channel: RunnelChannel): Promise<unknown>;
}

/** The common fields and the funding output have this weight. */
const OPENER_WEIGHT = 42 + 172;
const P2WSH_PREFIX = '0020';
const outpoint = z.object({ txid: z.string(), output: z.int() });
const step = z.object({ psbt: z.string(), commitments_secured: z.boolean().default(false) });

export const dualCoreLightning: DualProgram = {
  ...coreLightning,
  args: [
    '--experimental-dual-fund',
    '--funder-policy=match',
    '--funder-policy-mod=50',
    '--funder-lease-requests-only=false',
  ],
  matchedPercent: 50n,
  blocksBetweenAttempts: 0,
  hasAccepterReplacements: false,
  closeAlone: ({ foreign }, { channelId: id }) =>
    (foreign as CoreLightning).call('close', { id, unilateraltimeout: 1 }),
  // 26.06 counts 36 weight units too few for a `to_remote` output, and then fails the channel over its own low fee.
  async sweep(world) {
    const node = world.foreign as CoreLightning;
    const coin = outpoint.extend({ scriptpubkey: z.string() });
    const { outputs } = await node.call('listfunds', {}, z.object({ outputs: z.array(coin) }));
    const utxos = outputs
      .filter(({ scriptpubkey }) => scriptpubkey.startsWith(P2WSH_PREFIX))
      .map(({ txid, output }) => `${txid}:${output}`);
    if (utxos.length === 0) return;
    const { bech32 } = await node.call('newaddr', { addresstype: 'bech32' }, z.object({ bech32: z.string() }));
    await node.call('withdraw', { destination: bech32, satoshi: 'all', utxos });
    await world.mine(1);
  },
  async replace({ foreign, chain }, { channelId: channel_id, fundingOutpoint, remoteMsat }, feeratePerKw) {
    const node = foreign as CoreLightning;
    const [amount, feerate] = [`${remoteMsat}msat`, `${feeratePerKw}perkw`];
    const { vin } = z
      .object({ vin: z.array(z.object({ txid: z.string(), vout: z.int() })) })
      .parse(await chain.rpc.call('getrawtransaction', [fundingOutpoint!.split(':')[0], true]));
    const { outputs } = await node.call('listfunds', {}, z.object({ outputs: z.array(outpoint) }));
    const utxos = vin
      .filter(({ txid, vout }) => outputs.some((own) => own.txid === txid && own.output === vout))
      .map(({ txid, vout }) => `${txid}:${vout}`);
    const coins = { satoshi: amount, feerate, startweight: OPENER_WEIGHT, utxos };
    const { psbt } = await node.call('utxopsbt', { ...coins, reservedok: true, excess_as_change: true }, step);
    const terms = { channel_id, amount, initialpsbt: psbt, funding_feerate: feerate };
    let last = await node.call('openchannel_bump', terms, step);
    while (!last.commitments_secured)
      last = await node.call('openchannel_update', { channel_id, psbt: last.psbt }, step);
    const { signed_psbt } = await node.call('signpsbt', { psbt: last.psbt }, z.object({ signed_psbt: z.string() }));
    await node.call('openchannel_signed', { channel_id, signed_psbt });
  },
};

export const dualEclair: DualProgram = {
  ...eclair,
  args: [
    // By default eclair sends no HTLC for an hour in a channel that it begins without money.
    '-Declair.channel.channel-update.balance-thresholds.0.available-sat=0',
    '-Declair.channel.channel-update.balance-thresholds.0.max-htlc-sat=100000000',
    // Its own connections would not pass the lossy link.
    '-Declair.auto-reconnect=false',
  ],
  matchedPercent: 0n,
  blocksBetweenAttempts: 6,
  hasAccepterReplacements: true,
  spliceIn: ({ foreign }, { channelId }, amountSat) =>
    (foreign as Eclair).call('splicein', { channelId, amountIn: `${amountSat}` }),
  closeAlone: ({ foreign }, { fundingOutpoint }) => foreign.close(fundingOutpoint!, { force: true }),
  async replace({ foreign }, { channelId }, feeratePerKw) {
    const terms = { channelId, targetFeerateSatByte: `${feeratePerKw / 250}`, fundingFeeBudgetSatoshis: '100000' };
    const answer = await (foreign as Eclair).call('rbfopen', terms);
    // A command that fails answers with its reason in place of an object.
    if (typeof answer === 'string') throw new Error(`eclair refused: ${answer}`);
  },
};
