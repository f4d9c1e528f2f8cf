import { address, networks, opcodes, script, type Network } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays/concat';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { WalletError } from './errors.ts';

const NETWORKS: Readonly<Record<string, Network>> = {
  main: networks.bitcoin,
  test: networks.testnet,
  testnet4: networks.testnet,
  signet: networks.testnet,
  regtest: networks.regtest,
};

/**
 * Returns a network's address prefixes. `name` is the chain name reported by `getblockchaininfo`. For any other name,
 * throws a `WalletError` with the code `unknown_network`.
 */
export function bitcoinNetwork(name: string): Network {
  const network = NETWORKS[name];
  if (network === undefined) {
    throw new WalletError('unknown_network', `expected one of ${Object.keys(NETWORKS).join(', ')}, got '${name}'`);
  }
  return network;
}

/**
 * Returns the output script of a P2PKH, P2SH, P2WPKH, P2WSH or P2TR address. If the address has another type or belongs
 * to another network, throws a `WalletError` with the code `invalid_address`.
 *
 * We reject witness versions above 1 because they have no consensus rules yet, so anyone could spend such an output.
 */
export function addressToScript(text: string, network: Network): Uint8Array {
  const output = decode(text, network);
  if (output !== undefined) return output;
  const isMistyped =
    text.toLowerCase().startsWith(`${network.bech32}1`) && attempt(() => address.fromBech32(text)) === undefined;
  const advice = isMistyped ? ', which is mistyped or cut short: copy it again' : '';
  throw new WalletError(
    'invalid_address',
    `expected an address of this network (such as ${network.bech32}1…), got '${text.slice(0, 100)}'${advice}`,
  );
}

function decode(text: string, network: Network): Uint8Array | undefined {
  if (text.toLowerCase().startsWith(`${network.bech32}1`)) {
    const decoded = attempt(() => address.fromBech32(text));
    return decoded?.prefix === network.bech32 ? witnessScript(decoded.version, decoded.data) : undefined;
  }
  const decoded = attempt(() => address.fromBase58Check(text));
  if (decoded?.version === network.pubKeyHash) {
    return script.compile([
      opcodes.OP_DUP,
      opcodes.OP_HASH160,
      decoded.hash,
      opcodes.OP_EQUALVERIFY,
      opcodes.OP_CHECKSIG,
    ]);
  }
  if (decoded?.version === network.scriptHash)
    return script.compile([opcodes.OP_HASH160, decoded.hash, opcodes.OP_EQUAL]);
  return undefined;
}

function witnessScript(version: number, program: Uint8Array): Uint8Array | undefined {
  if (version === 0 && (program.length === 20 || program.length === 32)) return script.compile([opcodes.OP_0, program]);
  // Reject a taproot key that is not a point on the curve, since the output could never be spent (BIP 341).
  const isPoint = version === 1 && program.length === 32 && secp256k1.isPublicKey(concat([Uint8Array.of(2), program]));
  return isPoint ? script.compile([opcodes.OP_1, program]) : undefined;
}

function attempt<T>(decoder: () => T): T | undefined {
  try {
    return decoder();
  } catch {
    return undefined;
  }
}

/** Returns the address of a segwit script of any version. */
export function segwitAddress([version = 0, , ...program]: Uint8Array, network: Network): string {
  return address.toBech32(Uint8Array.from(program), version === 0 ? 0 : version - opcodes.OP_RESERVED, network.bech32);
}

/** Returns the address of an output script, if it has one. */
export function addressOfScript(script: Uint8Array, network: Network): string | undefined {
  const [first = 0, length] = script;
  const isSegwit = first === 0 || (first >= opcodes.OP_1 && first <= opcodes.OP_16);
  if (isSegwit)
    return length === script.length - 2 && length >= 2 && length <= 40 ? segwitAddress(script, network) : undefined;
  try {
    return address.fromOutputScript(script, network);
  } catch {
    return undefined;
  }
}
