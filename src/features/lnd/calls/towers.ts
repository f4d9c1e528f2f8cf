/** Lists the node's watchtowers. The owner's own towers have no sessions, since they get revocation keys instead. */
import type { MessageInitShape as Init } from '@bufbuild/protobuf';
import { PolicyType, WatchtowerClient, type TowerSessionSchema } from 'lightning/generated/wtclient_pb.js';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { toHostPort } from '../../../../protocols/gossip/node-address.ts';
import { mapped } from '../../../api/long-lists.ts';
import { SESSION_UPDATES, type Session } from '../../../lightning/towers/lnd/session-store.ts';
import { whileAwaited } from '../long-work.ts';
import { unary, type Served } from '../method.ts';
import { failure } from '../status.ts';

function sessionOf({ secretKey, applied, pendingIds, feeratePerKw }: Session): Init<typeof TowerSessionSchema> {
  const sweepSatPerVbyte = Math.floor(feeratePerKw / 250);
  return {
    id: secp256k1.publicKey(secretKey),
    numBackups: applied,
    numPendingBackups: pendingIds.length,
    maxBackups: SESSION_UPDATES,
    sweepSatPerVbyte,
    sweepSatPerByte: sweepSatPerVbyte,
  };
}

export const towerCalls: readonly Served[] = [
  unary(WatchtowerClient.method.listTowers, 'GET /v2/watchtower/client', 'offchain:read', {
    fields: ['includeSessions', 'excludeExhaustedSessions'],
    async run({ includeSessions, excludeExhaustedSessions }, call) {
      const standings = call.node.towers.list();
      if (standings.length === 0) throw failure('watchtower client not active');
      // Whoever knows a tower's URI can fill the tower up. Monitors tell towers apart by their keys, so they get stand-ins.
      const seesUris = call.caller === undefined && call.permissions.has('offchain:write');
      const towers = standings.map(async ({ address, sessions: stored }) => {
        const listed = stored().filter(({ applied }) => !excludeExhaustedSessions || applied < SESSION_UPDATES);
        const sessions = includeSessions ? await whileAwaited(call, mapped(listed, sessionOf)) : [];
        // lnd's flag says that the owner has not deactivated the tower, and Runnel keeps no deactivated ones.
        const info = { activeSessionCandidate: true, numSessions: listed.length, sessions };
        const sessionInfo = [{ policyType: PolicyType.ANCHOR, ...info }];
        const pubkey = seesUris ? address.publicKey : secp256k1.publicKey(sha256(address.publicKey));
        return { pubkey, addresses: seesUris ? [toHostPort(address)] : [], sessionInfo, ...info };
      });
      return { towers: await Promise.all(towers) };
    },
  }),
];
