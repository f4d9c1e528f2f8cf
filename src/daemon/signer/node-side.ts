/** Sets a daemon up to use its validating signer. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fromHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { RemoteKeys } from '../../features/signer/node/keys.ts';
import type { SignerAccess } from '../../features/signer/node/options.ts';
import { ConfigError, type Config } from '../config/config.ts';
import { PAIRING_FILE } from '../data-files.ts';
import { readPairing, SIGNER_DATABASE_FILE } from './files.ts';

/**
 * Returns undefined for a node with its own seed. Throws `ConfigError` if the settings do not fit the data folder, so
 * that a forgotten setting never makes a new seed.
 */
export function signerAccessOf(config: Config, restoresSeed = false): Omit<SignerAccess, 'transport'> | undefined {
  const { dataDir, signer, network, cold } = config;
  const path = join(dataDir, PAIRING_FILE);
  const isPaired = existsSync(path);
  if (signer.address === undefined && !isPaired) return undefined;
  if (existsSync(join(dataDir, SIGNER_DATABASE_FILE)))
    throw new ConfigError([
      `${dataDir} is the signer's data folder: give the node another, with a copy of ${PAIRING_FILE}`,
    ]);
  if (existsSync(join(dataDir, 'seed')))
    throw new ConfigError([`signer.address: ${dataDir} holds a seed, so a node with a signer needs a new data folder`]);
  if (!isPaired)
    throw new ConfigError([`signer.address: ${path} is missing: copy that file from the signer's data folder`]);
  const pairing = readPairing(dataDir);
  const refused = {
    'signer.address': signer.address === undefined && `${dataDir} is paired with a signer: set its host and port`,
    network: network !== pairing.network && `expected ${pairing.network}, as the signer has it`,
    '--restore-seed': restoresSeed && 'the words belong on the signer alone: see `runnel signer init --help`',
    'cold.descriptor': (cold.descriptor ?? pairing.descriptor) !== pairing.descriptor && "expected the signer's own",
  };
  const unsupported = {
    'postgres.url': config.postgres.url !== undefined,
    'provider.capital_sat': config.provider.capitalSat > 0n,
    'liquidity.max_price_sat': config.liquidity.maxPriceSat > 0n,
    'channel.zero_fee': config.channel.zeroFee,
    'channel.zero_conf_peers': config.channel.zeroConfPeers.length > 0,
    'channel.dual_funding': config.channel.dualFunding || config.channel.contribute.length > 0,
  };
  const problems = [
    ...Object.entries(refused).flatMap(([name, why]) => (why === false ? [] : `${name}: ${why}`)),
    ...Object.entries(unsupported).flatMap(([name, isSet]) =>
      isSet ? `${name}: a node with a validating signer does not support this yet: remove it` : [],
    ),
  ];
  if (problems.length > 0) throw new ConfigError(problems);
  return { pairing, keys: new RemoteKeys(pairing), address: fromHostPort(signer.address ?? '') as NodeAddress };
}
