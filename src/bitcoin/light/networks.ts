import { compactSize } from '../../../protocols/bitcoin/fields.ts';
import { SERVICES } from '../../../protocols/bitcoin/messages.ts';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { Writer } from '../../../protocols/wire/writer.ts';
import { DEFAULT_SIGNET_CHALLENGE, type CHAIN_HASHES } from '../chain/chain-hashes.ts';

export type BitcoinNetworkName = keyof typeof CHAIN_HASHES;

/** Holds what a light node must know of a network. Bitcoin Core has these values in `src/kernel/chainparams.cpp`. */
export interface BitcoinNetwork {
  readonly name: BitcoinNetworkName;
  /** Every P2P message begins with these four bytes. */
  readonly magic: Uint8Array;
  readonly port: number;
  /** These DNS names resolve to addresses of nodes. */
  readonly seeds: readonly string[];
  /**
   * The node trusts this header (80 bytes in hex), and knows no block below it. Its height is a multiple of 2,016,
   * since the next change of difficulty depends on the first block of the period. It must not be above the network's
   * birthday, from which a restore scans.
   */
  readonly checkpoint: { readonly height: number; readonly header: string };
  /** The easiest target that a block may have, in compact form. */
  readonly easiestBits: number;
  /**
   * - `fixed`: the difficulty never changes.
   * - `retargeted`: it changes every 2,016 blocks.
   * - `testnet`: in addition, a block that is more than 20 minutes later than its parent has the easiest target.
   * - `bip94`: as `testnet`, with the fixes of BIP 94.
   */
  readonly difficulty: 'fixed' | 'retargeted' | 'testnet' | 'bip94';
  /** The subsidy halves after so many blocks. */
  readonly halvingBlocks: number;
  /** Each block of a signet must satisfy this script (BIP 325). */
  readonly signetChallenge?: Uint8Array;
  /** The difficulty aims at this time between blocks; 600 by default. A period lasts two weeks in any case. */
  readonly blockSeconds?: number;
  /** A node with one of these service bits follows a fork that has kept the network's magic and port. */
  readonly forkServices?: bigint;
}

/**
 * The checkpoint of mainnet is from Horizontal Systems' bitcoin-kit, and those of testnet and signet are from bitcoinj.
 * Electrum's checkpoints name the parent of each at the height below.
 */
export const BITCOIN_NETWORKS: Readonly<Record<BitcoinNetworkName, BitcoinNetwork>> = {
  main: {
    name: 'main',
    magic: bytesOf('f9beb4d9'),
    port: 8333,
    forkServices: SERVICES.blake2b,
    seeds: [
      'dnsseed.bluematt.me',
      'seed.bitcoin.sprovoost.nl',
      'dnsseed.emzy.de',
      'seed.bitcoin.wiz.biz',
      'seed.mainnet.achownodes.xyz',
    ],
    checkpoint: {
      height: 909_216,
      header:
        '00604d20b4afa91cd2a237c0858df58def2e425800770e29026e01000000000000000000ae0c2fd8' +
        '205c8f901b30c246afcfa3304e748b46facdee8a53274514d45afacdb2639668b32c0217748a004b',
    },
    easiestBits: 0x1d00ffff,
    difficulty: 'retargeted',
    halvingBlocks: 210_000,
  },
  test: {
    name: 'test',
    magic: bytesOf('0b110907'),
    port: 18_333,
    seeds: [
      'testnet-seed.bitcoin.jonasschnelli.ch',
      'seed.testnet.bitcoin.sprovoost.nl',
      'testnet-seed.bluematt.me',
      'seed.testnet.achownodes.xyz',
    ],
    checkpoint: {
      height: 3_612_672,
      header:
        '00404b2878f7adc4720f60656d31fd5111fa1b526026bf1084d496c90300000000000000552135cb' +
        '71df767cb6425e703e8223dce06e4f8b60fece9aef7ad54e5e2361fa37ba7d679a0a011953099de5',
    },
    easiestBits: 0x1d00ffff,
    difficulty: 'testnet',
    halvingBlocks: 210_000,
  },
  testnet4: {
    name: 'testnet4',
    magic: bytesOf('1c163f28'),
    port: 48_333,
    forkServices: SERVICES.blake2b,
    seeds: ['seed.testnet4.bitcoin.sprovoost.nl', 'seed.testnet4.wiz.biz'],
    checkpoint: {
      height: 0,
      header:
        '0100000000000000000000000000000000000000000000000000000000000000000000004e7b2b91' +
        '28fe0291db0693af2ae418b767e657cd407e80cb1434221eaea7a07a046f3566ffff001dbb0c7817',
    },
    easiestBits: 0x1d00ffff,
    difficulty: 'bip94',
    halvingBlocks: 210_000,
  },
  signet: {
    name: 'signet',
    magic: bytesOf('0a03cf40'),
    port: 38_333,
    seeds: ['seed.signet.bitcoin.sprovoost.nl', 'seed.signet.achownodes.xyz'],
    // Signet has no birthday, so a light node's restore begins here. The block is older than Runnel.
    checkpoint: {
      height: 229_824,
      header:
        '000000204e1723c21130b4b77d390200eda865cb048c5586a701ac1e2e4d14fddf000000eb17b9fe' +
        '7e04f19d26ed5860829edafcd8a217d22b18fdc74bff36da9ae76d1105477d67ad46011ec2283200',
    },
    easiestBits: 0x1e0377ae,
    difficulty: 'retargeted',
    halvingBlocks: 210_000,
    signetChallenge: bytesOf(DEFAULT_SIGNET_CHALLENGE),
  },
  regtest: {
    name: 'regtest',
    magic: bytesOf('fabfb5da'),
    port: 18_444,
    seeds: [],
    checkpoint: {
      height: 0,
      header:
        '0100000000000000000000000000000000000000000000000000000000000000000000003ba3edfd' +
        '7a7b12b27ac72c3e67768f617fc81bc3888a51323a9fb8aa4b1e5e4adae5494dffff7f2002000000',
    },
    easiestBits: 0x207fffff,
    difficulty: 'fixed',
    halvingBlocks: 150,
  },
};

const SIGNET_GENESIS =
  '0100000000000000000000000000000000000000000000000000000000000000000000003ba3edfd' +
  '7a7b12b27ac72c3e67768f617fc81bc3888a51323a9fb8aa4b1e5e4a008f4d5fae77031e8ad22203';

/** Returns the signet of a challenge in hex. BIP 325 derives its magic from that, and gives all the same first block. */
export function signetOf(challenge: string, blockSeconds?: number): BitcoinNetwork {
  if (challenge === DEFAULT_SIGNET_CHALLENGE) return BITCOIN_NETWORKS.signet;
  const signetChallenge = bytesOf(challenge);
  const writer = new Writer();
  compactSize.write(writer, BigInt(signetChallenge.length));
  writer.bytes(signetChallenge);
  return {
    ...BITCOIN_NETWORKS.signet,
    magic: hash256(writer.finish()).subarray(0, 4),
    seeds: [],
    checkpoint: { height: 0, header: SIGNET_GENESIS },
    signetChallenge,
    ...(blockSeconds !== undefined && { blockSeconds }),
  };
}
