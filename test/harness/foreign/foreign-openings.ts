/** Each implementation has words of its own for the kinds of channels, and its own way to trust a peer. */
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import type { Duplex } from 'node:stream';
import { z } from 'zod';
import type { CoreLightning } from './core-lightning.ts';
import type { Eclair } from './eclair.ts';
import type { ForeignWorld } from './foreign-world.ts';
import type { Lnd } from './lnd.ts';

export interface Kind {
  readonly fundingSat: bigint;
  readonly isPrivate?: boolean;
  readonly isZeroConf?: boolean;
  /** The foreign node promises an address for the close. */
  readonly promises?: boolean;
}

export interface ForeignOpenings {
  /** The program starts with these. `trustRunnel` may add more. */
  readonly args: string[];
  /** Opens a channel of which Runnel gets two fifths. Resolves with the funding's txid. */
  open(world: ForeignWorld, kind: Kind): Promise<string>;
  /** Makes an invoice with hints for its private channels. */
  hintedInvoice(world: ForeignWorld, amountMsat: bigint): Promise<string>;
  /** From now on it takes zero-conf channels from Runnel. */
  trustRunnel(world: ForeignWorld): Promise<void>;
}

const pushSat = ({ fundingSat }: Kind): bigint => (fundingSat * 2n) / 5n;

export const lndOpenings: ForeignOpenings = {
  args: ['--protocol.wumbo-channels', '--protocol.option-scid-alias', '--protocol.zero-conf'],
  async open({ foreign, runnel }, kind) {
    const opened = await (foreign as Lnd).call('POST', '/v1/channels', {
      node_pubkey: Buffer.from(runnel.id, 'hex').toString('base64'),
      local_funding_amount: `${kind.fundingSat}`,
      push_sat: `${pushSat(kind)}`,
      sat_per_vbyte: '2',
      commitment_type: 'ANCHORS',
      private: kind.isPrivate,
      scid_alias: kind.isPrivate,
      zero_conf: kind.isZeroConf,
      close_address: kind.promises === true ? await foreign.newAddress() : undefined,
    });
    const { funding_txid_bytes } = z.object({ funding_txid_bytes: z.string() }).parse(opened);
    return Buffer.from(funding_txid_bytes, 'base64').reverse().toString('hex');
  },
  async hintedInvoice({ foreign }, amountMsat) {
    const made = await (foreign as Lnd).call('POST', '/v1/invoices', { value_msat: `${amountMsat}`, private: true });
    return z.object({ payment_request: z.string() }).parse(made).payment_request;
  },
  /** lnd takes a zero-conf channel only if a program on a WebSocket of its API says so. */
  async trustRunnel({ foreign }) {
    const socket = await new Promise<Duplex>((resolve, reject) => {
      const key = Buffer.alloc(16).toString('base64');
      const headers = {
        connection: 'Upgrade',
        upgrade: 'websocket',
        'sec-websocket-version': '13',
        'sec-websocket-key': key,
      };
      request(`${(foreign as Lnd).api}/v1/channels/acceptor?method=POST`, { headers })
        .on('upgrade', (_response, upgraded) => resolve(upgraded))
        .on('error', reject)
        .end();
    });
    // The socket ends with lnd.
    socket.on('error', () => socket.destroy());
    socket.on('data', (frame: Buffer) => {
      const id = /"pending_chan_id":\s*"([^"]+)"/.exec(frame.toString())?.[1];
      if (id === undefined) return;
      const answer = Buffer.from(JSON.stringify({ accept: true, zero_conf: true, pending_chan_id: id }));
      // RFC 6455: one text frame of less than 126 bytes, masked with zeros.
      socket.write(Buffer.concat([Buffer.of(0x81, 0x80 + answer.length, 0, 0, 0, 0), answer]));
    });
  },
};

/** Core Lightning takes a zero-conf channel only if a plugin says so. */
const TRUSTING_PLUGIN = `#!${process.execPath}
const results = {
  getmanifest: { options: [], rpcmethods: [], hooks: [{ name: 'openchannel' }], dynamic: true },
  init: {},
  openchannel: { result: 'continue', mindepth: 0 },
};
require('node:readline').createInterface({ input: process.stdin }).on('line', (line) => {
  if (line.trim() === '') return;
  const { id, method } = JSON.parse(line);
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: '2.0', id, result: results[method] }) + '\\n');
});
`;

export const coreLightningOpenings: ForeignOpenings = {
  args: [],
  async open({ foreign, runnel }, kind) {
    const asked = {
      id: runnel.id,
      amount: `${kind.fundingSat}sat`,
      push_msat: `${pushSat(kind)}sat`,
      announce: kind.isPrivate !== true,
      ...(kind.isZeroConf === true && { mindepth: 0, channel_type: [12, 22, 50] }),
      ...(kind.promises === true && { close_to: await foreign.newAddress() }),
    };
    return (await (foreign as CoreLightning).call('fundchannel', asked, z.object({ txid: z.string() }))).txid;
  },
  async hintedInvoice({ foreign }, amountMsat) {
    const asked = {
      amount_msat: `${amountMsat}`,
      label: `hinted ${Date.now()}`,
      description: '',
      exposeprivatechannels: true,
    };
    return (await (foreign as CoreLightning).call('invoice', asked, z.object({ bolt11: z.string() }))).bolt11;
  },
  async trustRunnel({ foreign }) {
    const plugin = `${foreign.process.dataDir}-trusting.cjs`;
    writeFileSync(plugin, TRUSTING_PLUGIN, { mode: 0o755 });
    await (foreign as CoreLightning).call('plugin', { subcommand: 'start', plugin });
  },
};

export const eclairOpenings: ForeignOpenings = {
  // With this feature eclair promises an address in each channel.
  args: ['-Declair.features.option_upfront_shutdown_script=optional'],
  async open({ foreign, runnel }, kind) {
    const variations = `${kind.isPrivate === true ? '+scid_alias' : ''}${kind.isZeroConf === true ? '+zeroconf' : ''}`;
    const asked = {
      nodeId: runnel.id,
      fundingSatoshis: `${kind.fundingSat}`,
      pushMsat: `${pushSat(kind) * 1_000n}`,
      fundingFeerateSatByte: '2',
      announceChannel: `${kind.isPrivate !== true}`,
      channelType: `anchor_outputs_zero_fee_htlc_tx${variations}`,
    };
    const answer = await (foreign as Eclair).call('open', asked, z.string());
    return z.string().parse(/fundingTxId=([0-9a-f]{64})/.exec(answer)?.[1], { error: () => answer });
  },
  // eclair gives hints only for the channels that it is asked for.
  async hintedInvoice({ foreign, runnel }, amountMsat) {
    const { channels } = await runnel.client.channels({ nodeId: foreign.nodeId });
    const privateChannelIds = channels.map(({ channelId }) => channelId).join();
    const asked = { description: 'hinted', amountMsat: `${amountMsat}`, privateChannelIds };
    return (await (foreign as Eclair).call('createinvoice', asked, z.object({ serialized: z.string() }))).serialized;
  },
  async trustRunnel({ foreign, runnel }) {
    const override = '-Declair.override-init-features.0';
    this.args.push(`${override}.nodeid=${runnel.id}`, `${override}.features.option_zeroconf=optional`);
    await foreign.process.stop();
    await foreign.start();
  },
};
