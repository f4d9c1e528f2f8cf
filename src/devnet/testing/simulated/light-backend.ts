/** Gives a simulated process a real `LightChain`, whose Bitcoin peers are nodes of the mesh's embedded chain. */
import type { Transaction } from 'bitcoinjs-lib';
import { LightChain } from '../../../bitcoin/light/light-chain.ts';
import { BITCOIN_NETWORKS } from '../../../bitcoin/light/networks.ts';
import type { BitcoinTransport } from '../../../bitcoin/light/transport.ts';
import type { Logger } from '../../../common/logging.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Database } from '../../../common/storage/database.ts';
import { P2pNode } from '../../regtest/p2p/p2p-node.ts';
import { BitcoinPeers, filtersWithoutSpends } from '../network/bitcoin-peers.ts';
import type { MeshChain } from './chain.ts';
import type { MeshProcess } from './process.ts';

/** An announced transaction is in the mempool after this long, also if a parent must be fetched for it. */
export const RELAY_MS = 10;

const HONEST_PEERS = 3;
const LOOK_INTERVAL_MS = 1_000;
const AWAY = 'the chain backend was taken offline';

/** The first peer serves filters that hide every spend. */
export function bitcoinPeersOf({ embedded }: MeshChain, clock: Clock): BitcoinPeers {
  const honest = Array.from({ length: HONEST_PEERS }, () => new P2pNode(embedded));
  return new BitcoinPeers(clock, [new P2pNode(embedded, { filters: filtersWithoutSpends }), ...honest]);
}

export interface LightSurroundings {
  readonly process: MeshProcess;
  readonly peers: BitcoinPeers;
  readonly database: Database;
  readonly clock: Clock;
  readonly randomBytes: (size: number) => Uint8Array;
  readonly logger: Logger;
  /** While this is true, no connection can be made, and each one ends with its next bytes. */
  readonly isAway: () => boolean;
  /** Counts the machine's sleeps. A connection from before the last one carries nothing, and does not say so. */
  readonly sleeps: () => number;
  /** The connections end when these are called. */
  readonly endListeners: Set<() => void>;
  readonly onBroadcast: (transactions: readonly Transaction[]) => void;
  /** A simulation's blocks are nearly empty, and tell nothing of its fee market. So estimates come from here. */
  readonly estimatePerKw: (targetBlocks: number) => Promise<number>;
}

export function lightChainIn(surroundings: LightSurroundings): LightChain {
  const { process, peers, database, clock, randomBytes, logger, onBroadcast, estimatePerKw } = surroundings;
  const chain = new LightChain({
    network: BITCOIN_NETWORKS.regtest,
    transport: transportIn(surroundings),
    database,
    clock,
    randomBytes,
    logger,
    peers: peers.addresses,
  });
  const [broadcast, submitPackage] = [chain.broadcast.bind(chain), chain.submitPackage.bind(chain)];
  const effect = (transactions: readonly Transaction[], send: () => Promise<void>): Promise<void> => {
    if (!process.passes()) return new Promise(() => {});
    onBroadcast(transactions);
    return send();
  };
  chain.broadcast = (transaction) => effect([transaction], () => broadcast(transaction));
  chain.submitPackage = (transactions) => effect(transactions, () => submitPackage(transactions));
  chain.feeratePerKw = async (targetBlocks) =>
    Math.max(await estimatePerKw(targetBlocks), await chain.floorFeeratePerKw());
  return chain;
}

/** Tells when blocks cannot come, and when they can again. In a daemon, its connection to the chain does this. */
export function watchAbsence(chain: LightChain, clock: Clock, onChange: (reason: Error | undefined) => void): void {
  let wasAbsent = false;
  const look = (): void => {
    const { absence } = chain;
    if (wasAbsent !== (absence !== undefined)) onChange(absence === undefined ? undefined : new Error(absence));
    wasAbsent = absence !== undefined;
    clock.setTimer(LOOK_INTERVAL_MS, look);
  };
  look();
}

function transportIn({ process, peers, clock, isAway, sleeps, endListeners }: LightSurroundings): BitcoinTransport {
  return {
    askSeed: () => peers.askSeed(),
    connect(address, events) {
      let isOpen = true;
      const sleepsBefore = sleeps();
      const isDead = (): boolean => sleeps() > sleepsBefore;
      const close = (): void => {
        isOpen = false;
        endListeners.delete(close);
        connection.close();
      };
      const end = (reason: string): void => {
        if (!isOpen) return;
        close();
        process.run(() => events.onEnd(reason));
      };
      const connection = peers.connect(address, {
        onData(chunk) {
          if (isDead()) return;
          if (isAway()) end(AWAY);
          else process.run(() => events.onData(chunk));
        },
        onEnd: end,
      });
      endListeners.add(close);
      return {
        send(data) {
          if (isDead()) return;
          if (isAway()) clock.setTimer(0, () => end(AWAY));
          else if (process.isAlive) connection.send(data);
        },
        close,
      };
    },
  };
}
