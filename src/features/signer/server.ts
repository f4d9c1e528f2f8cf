import { concat } from 'uint8arrays/concat';
import { equals } from 'uint8arrays/equals';
import type { NodeAddress } from '../../../protocols/gossip/node-address.ts';
import type { StaticKey } from '../../../protocols/noise/handshake.ts';
import { decodeGreeting, encodeGreeting, LINK_VERSION, versionFault } from '../../../protocols/signer/greeting.ts';
import { batch, frameJoiner, framesOf, reply, type Answer } from '../../../protocols/signer/messages.ts';
import { decode, encode } from '../../../protocols/wire/codec.ts';
import type { Logger } from '../../common/logging.ts';
import type { ConnectionHandlers, TowerConnection } from '../../lightning/network/tower-transport.ts';
import type { TowerListener, TowerTransport } from '../../lightning/network/tower-transport.ts';
import type { ValidatingSigner } from './validating-signer.ts';

export interface SignerServerOptions {
  readonly transport: TowerTransport;
  readonly address: NodeAddress;
  readonly key: StaticKey;
  /** The public key of the owner's commands, whose secret never leaves this machine. */
  readonly ownerKey?: Uint8Array;
  readonly logger: Logger;
}

/**
 * Serves the node and the owner over BOLT 8, and nobody else. The node has one connection and one batch at a time, so
 * it cannot keep the signer from reading blocks.
 */
export function serveSigner(signer: ValidatingSigner, options: SignerServerOptions): Promise<TowerListener> {
  const { transport, address, key, ownerKey, logger } = options;
  let node: TowerConnection | undefined;
  let working: Promise<unknown> = Promise.resolve();
  const send = (connection: TowerConnection, answers: readonly Answer[] | undefined, hasStatus: boolean): void => {
    const { ledger } = signer.context;
    const remaining = {
      remainingMsat: ledger.remaining('payments'),
      remainingCoverMsat: ledger.remainingCoverMsat,
      approvals: ledger.approvals(),
    };
    connection.send(
      framesOf(encode(reply, { answers, ...remaining, status: hasStatus ? signer.status() : undefined })),
    );
  };
  const isLockedOut = (): boolean => signer.context.store.custody !== 'serving';
  let isStatusDue = false;
  let isBusy = false;
  // While a batch is being handled, the status would show changes that are not on disk. It then goes with the answers.
  signer.onStatus = () => {
    if (isLockedOut()) void node?.close();
    else if (isBusy) isStatusDue = true;
    else if (node !== undefined) send(node, undefined, true);
  };
  /** Answers a connection's first message, and returns whether the signer serves that connection. */
  const greet = (connection: TowerConnection, isOwner: boolean, message: Uint8Array): boolean => {
    const fault = versionFault(LINK_VERSION, decodeGreeting(message).version);
    const { keys, wallet } = signer.context;
    const account =
      isOwner || fault !== undefined || isLockedOut() || !wallet.hasTaproot
        ? undefined
        : keys.onchain.account(true)?.key;
    const taprootAccount = account && concat([account.publicKey, account.chainCode]);
    connection.send(framesOf(encodeGreeting(isLockedOut(), LINK_VERSION, taprootAccount)));
    if (isOwner) return fault === undefined;
    if (fault !== undefined) signer.alarms.raise('signer_refused', 'version', { message: fault });
    if (fault !== undefined || isLockedOut()) return false;
    signer.alarms.clear('signer_refused', 'version');
    void node?.close();
    node = connection;
    logger.info('the node has connected');
    return true;
  };
  const serve = (connection: TowerConnection, isOwner: boolean): ConnectionHandlers => {
    const join = frameJoiner();
    let isServed: boolean | undefined;
    return {
      onMessage(frame) {
        const message = join(frame);
        if (message === undefined || isServed === false) return undefined;
        if (isServed === undefined) {
          isServed = greet(connection, isOwner, message);
          return isServed ? undefined : void connection.close();
        }
        const requests = decode(batch, message);
        const answered = working.then(async () => {
          if (!isOwner && connection !== node) return;
          isBusy = true;
          const answers = await signer.answer(requests, isOwner).finally(() => (isBusy = false));
          send(connection, answers, isStatusDue || requests.length === 0 || requests[0]?.type === 'channels');
          isStatusDue &&= isOwner;
          // The node must learn of an approval at once.
          if (isStatusDue) signer.onStatus();
        });
        working = answered.catch(() => {});
        return answered;
      },
      onEnd(reason) {
        if (connection !== node) return;
        node = undefined;
        logger.warn(`the node has disconnected (${reason}): the signer goes on watching the chain`);
      },
    };
  };
  return transport.listen(address, {
    keys: () => [key],
    onConnection(connection, _key, clientKey) {
      if (ownerKey !== undefined && equals(clientKey, ownerKey)) return serve(connection, true);
      if (!equals(clientKey, signer.context.keys.node.nodeId)) {
        void connection.close();
        return { onMessage: () => {}, onEnd: () => {} };
      }
      return serve(connection, false);
    },
  });
}
