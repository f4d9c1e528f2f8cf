import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { SIGHASH_ALL, toWitnessSignature } from '../../../../protocols/crypto/witness-signature.ts';
import type { NodeAddress } from '../../../../protocols/gossip/node-address.ts';
import type { NodeOptions } from '../../../api/core-parts.ts';
import type { Migration } from '../../../common/storage/database.ts';
import { BLANK_SIGNATURE } from '../../../lightning/channels/channel-wire.ts';
import type { TowerTransport } from '../../../lightning/network/tower-transport.ts';
import { overriding } from '../../../node/gate/overriding.ts';
import { DESCRIPTOR_GAP, type Pairing } from '../pairing.ts';
import type { RemoteKeys } from './keys.ts';
import { LinkedSigner } from './remote-signer.ts';

/** Only a node with a validating signer has these tables. */
const migrations: readonly Migration[] = [
  {
    name: 'tables',
    sql: `
      CREATE TABLE signer_requests (id INTEGER PRIMARY KEY, request BLOB NOT NULL) STRICT;
      CREATE TABLE signer_points (
        channel_index INTEGER PRIMARY KEY, first_number INTEGER NOT NULL, points BLOB NOT NULL
      ) STRICT;
    `,
  },
  {
    name: 'Taproot account',
    sql: 'CREATE TABLE signer_taproot (id INTEGER PRIMARY KEY CHECK (id = 1), account BLOB NOT NULL) STRICT;',
  },
];

export interface SignerAccess {
  readonly pairing: Pairing;
  readonly keys: RemoteKeys;
  readonly transport: TowerTransport;
  readonly address: NodeAddress;
}

const BLANK_WITNESS = toWitnessSignature(BLANK_SIGNATURE, SIGHASH_ALL);
const isUnsigned = ({ ins }: Transaction): boolean =>
  ins.some(({ witness: [first] }) => first && (equals(first, BLANK_WITNESS) || equals(first, BLANK_SIGNATURE)));

/**
 * Turns the options of a node into those of a node with a validating signer. Its wallet watches the signer's, and
 * proposes transactions with blank signatures, which the signer checks, signs and broadcasts.
 */
export function withRemoteSigner<Options extends NodeOptions>(options: Options, access: SignerAccess): Options {
  const { database, chain, cold } = options;
  const { pairing, keys, transport, address } = access;
  database.migrate('remote signer', migrations);
  keys.attach(database);
  let linked: LinkedSigner;
  const broadcast = (transaction: Transaction): Promise<void> =>
    isUnsigned(transaction) ? linked.spends.spend(transaction) : chain.broadcast(transaction);
  return {
    ...options,
    signer: keys.signer,
    chain: overriding(chain, {
      broadcast,
      async submitPackage(transactions) {
        if (!transactions.some(isUnsigned)) return chain.submitPackage(transactions);
        for (const transaction of transactions) await broadcast(transaction);
      },
    }),
    cold: { ...cold, descriptor: pairing.descriptor, gapLimit: DESCRIPTOR_GAP, firstIndex: 0 },
    zeroConfPeers: [],
    dualFunding: false,
    opensZeroFee: false,
    refusesZeroFee: true,
    linkSigner: (node) =>
      (linked = new LinkedSigner(node, keys, transport, { ...address, publicKey: pairing.signerId })),
  };
}
