/**
 * Routes everything that a node sends through the gate. `gatedApi` wraps the API responses, and `gatedOptions` wraps
 * all other output.
 */
import type { Transaction } from 'bitcoinjs-lib';
import type { NodeApi } from '../../api/contract.ts';
import type { NodeOptions } from '../../api/core-parts.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { ChainUnavailableError, WithheldError } from '../../bitcoin/chain/errors.ts';
import { GateClosedError, type Gate } from '../../common/runtime/gate.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import type { ConnectionTaker, TowerTransport } from '../../lightning/network/tower-transport.ts';
import { gatedNetwork } from './gated-network.ts';
import { overriding } from './overriding.ts';

/** Returns true if the transaction must be withheld from broadcast for now. */
type Withheld = (transaction: Transaction) => boolean;

export function gatedOptions(options: NodeOptions, gate: Gate, isWithheld: Withheld): NodeOptions {
  const { network, chain, towerTransport, events } = options;
  return {
    ...options,
    schedule: afterAcknowledgement(options, gate),
    network: gatedNetwork(network, gate),
    chain: gatedChain(chain, gate, isWithheld),
    towerTransport: gatedTowers(towerTransport, gate),
    events: overriding(events, { publish: (event) => gate.after(() => events.publish(event)) }),
  };
}

/**
 * Wraps the API so that the gate holds back each response until earlier database commits are durable. Error responses
 * are held back too, since they can also reveal state that is not durable yet.
 */
export function gatedApi(api: NodeApi, gate: Gate): NodeApi {
  const methods = Object.entries(api) as [string, (...input: unknown[]) => Promise<unknown>][];
  const gated = methods.map(([name, method]) => [
    name,
    async (...input: unknown[]): Promise<unknown> => {
      try {
        return await method(...input);
      } finally {
        if (!gate.isOpen) await gate.passed();
      }
    },
  ]);
  // `getinfo` bypasses the gate, so that the operator can still find out why other responses are being held back.
  return { ...(Object.fromEntries(gated) as NodeApi), getinfo: api.getinfo };
}

/**
 * Returns a scheduler that delays each turn until the database has acknowledged the previous turn's commit. The delay
 * is at most `gate.patienceMs`.
 *
 * Suppose that turn B follows turn A. The gate holds back A's messages until we process the database's acknowledgement
 * of A. Turns are synchronous, so we cannot process anything while B runs. If B started immediately, A's messages would
 * wait until B ended, leaving the peer idle. The delay also lets B batch more events.
 */
function afterAcknowledgement({ schedule, clock }: NodeOptions, gate: Gate): NodeOptions['schedule'] {
  return (run) => {
    if (gate.isOpen) return schedule(run);
    const scheduleRun = (): void => schedule(run);
    answerWithin(clock, gate.patienceMs, gate.passed()).then(scheduleRun, scheduleRun);
  };
}

/**
 * Routes broadcasts through the gate. A broadcast fails in these cases:
 * - `isWithheld` returns true for one of the transactions.
 * - The gate closes while the broadcast is waiting.
 *
 * In both cases the caller gets a `ChainUnavailableError`, and retries later.
 */
function gatedChain(chain: Chain, gate: Gate, isWithheld: Withheld): Chain {
  const offer = (transactions: readonly Transaction[], send: () => Promise<void>): Promise<void> => {
    if (transactions.some(isWithheld))
      return Promise.reject(
        new WithheldError('this commitment may be revoked, so it is withheld: see the alarm state_unconfirmed'),
      );
    if (gate.isOpen) return send();
    return gate.through(send).catch((error: unknown) => {
      throw error instanceof GateClosedError ? new ChainUnavailableError(error.message) : error;
    });
  };
  return overriding(chain, {
    broadcast: (transaction) => offer([transaction], () => chain.broadcast(transaction)),
    submitPackage: (transactions) => offer(transactions, () => chain.submitPackage(transactions)),
  });
}

function gatedTowers(transport: TowerTransport, gate: Gate): TowerTransport {
  const gated =
    (take: ConnectionTaker): ConnectionTaker =>
    (connection) => {
      // Stop calling the connection's handlers as soon as `close` is called. The underlying connection may stay open a
      // little longer, because the gate queues the `close` call behind earlier messages.
      let isClosed = false;
      const handlers = take({
        send: (messages) => gate.after(() => connection.send(messages)),
        close() {
          isClosed = true;
          return gate.through(() => connection.close()).catch(() => connection.close());
        },
      });
      return {
        onMessage: (message) => (isClosed ? undefined : handlers.onMessage(message)),
        onEnd: (reason) => (isClosed ? undefined : handlers.onEnd(reason)),
      };
    };
  return overriding(transport, {
    dial: (address, key, signal, take) => gate.through(() => transport.dial(address, key, signal, gated(take))),
  });
}
