/**
 * Distinguishes the Bitcoin chain from its forks. The network name is not enough, because a fork's nodes may report the
 * same name.
 */
import type { z } from 'zod';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf, displayHash } from '../../../protocols/hex.ts';
import { answers, ask } from './answers.ts';
import { DEFAULT_SIGNET_CHALLENGE } from './chain-hashes.ts';
import type { BlockRef, ChainRpc } from './chain.ts';
import { ChainForbiddenError, OtherChainError } from './errors.ts';

/**
 * One checkpoint per network, used to detect a backend that follows a fork.
 *
 * On mainnet, Bitcoin Knots forked off at block 961,632, and eCash at block 973,728. We took Bitcoin's hash for block
 * 973,728 from `network.ts` in smolcars/ecashjr-wallet. That project took it from mempool.space and blockstream.info.
 *
 * The other checkpoints come from `src/kernel/chainparams.cpp` in Bitcoin Core 32, where they are UTXO snapshot or
 * assumed-valid blocks. On testnet4, Knots forked off at block 150,308 by changing the proof of work.
 */
export const KNOWN_BLOCKS: Readonly<Record<string, BlockRef>> = {
  main: { height: 973_728, hash: '0000000000000000000104150b08ff89bbb2d11bab42c245c82b8165ab2e2c11' },
  test: { height: 4_840_000, hash: '00000000000000f4971a7fb37fbdff89315b69a2e1920c467654a382f0d64786' },
  testnet4: { height: 151_604, hash: '0000000021df65b91665a342e26ceb05e54826ad7d8fcd40316230058fa3b865' },
  signet: { height: 290_000, hash: '0000000577f2741bb30cd9d39d6d71b023afbeb9764f6260786a97969d5c9ac0' },
};

/** The chain that a node is set to follow. */
export interface WantedChain {
  /** The network's name in `getblockchaininfo`. */
  readonly network: string;
  /** The expected signet challenge, in hex. If it is undefined, we accept a bitcoind on any signet. */
  readonly signetChallenge?: string | undefined;
}

const USE_CORE = 'use Bitcoin Core, or run a light node (--chain-backend p2p)';

/**
 * Rejects with `OtherChainError` if the backend follows a different chain, despite reporting the right network name.
 * Also rejects if the backend's consensus rules will lead it onto a different chain later.
 */
export async function checkIdentity(
  rpc: ChainRpc,
  { network, signetChallenge }: WantedChain,
  { subversion = '' }: z.infer<typeof answers.networkInfo>,
  { blocks, bestblockhash, initialblockdownload, signet_challenge: challenge }: z.infer<typeof answers.progress>,
): Promise<void> {
  const refuse = (reason: string, advice = USE_CORE): never => {
    throw new OtherChainError(network, reason, advice);
  };
  // Skip the comparison if the backend does not report its signet challenge, as is the case with Bitcoin Core 28.
  if (signetChallenge !== undefined && challenge !== undefined && challenge !== signetChallenge)
    refuse(
      `its signet has the challenge ${challenge}`,
      'correct chain.signet_challenge, or signetchallenge in bitcoin.conf',
    );

  // Use `getdeploymentinfo` to detect right away whether the backend follows a fork. The block checks below work only
  // once the backend has synced far enough, which can take days. If `rpcwhitelist` forbids the call, we rely on the
  // block checks alone.
  if (network !== 'regtest' && /knots|bip-?110/i.test(subversion)) {
    const { blake2b, deployments } = await ask(rpc, answers.deployments, 'getdeploymentinfo').catch(
      (error: unknown): z.infer<typeof answers.deployments> => {
        if (error instanceof ChainForbiddenError) return { deployments: {} };
        throw error;
      },
    );
    if (blake2b !== undefined) refuse(`Bitcoin Knots has another proof of work from block ${blake2b.height} on`);
    if ('reduced_data' in deployments) refuse('Bitcoin Knots enforces BIP 110, and so rejects the blocks of Bitcoin');
  }

  const known = network === 'signet' && challenge !== DEFAULT_SIGNET_CHALLENGE ? undefined : KNOWN_BLOCKS[network];
  if (known !== undefined && blocks >= known.height) {
    const hash = await ask(rpc, answers.hash, 'getblockhash', [known.height]);
    if (hash !== known.hash) refuse(`its block ${known.height} is ${hash}, and Bitcoin's is ${known.hash}`);
  }
  if (initialblockdownload && network !== 'regtest') return;
  if (known !== undefined && blocks < known.height)
    refuse(`it has caught up at block ${blocks}, but Bitcoin is past block ${known.height}`);

  const header = bytesOf(await ask(rpc, answers.hex, 'getblockheader', [bestblockhash, false]));
  if (displayHash(hash256(header)) !== bestblockhash)
    refuse(`its block ${blocks} has another proof of work than SHA-256, as the blocks of Bitcoin Knots have`);
}
