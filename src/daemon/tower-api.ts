import { fromHostPort, toHostPort } from '../../protocols/gossip/node-address.ts';
import { hexOf } from '../../protocols/hex.ts';
import { alarmAdvice } from '../alarms/alarm-advice.ts';
import type { Alarms } from '../alarms/alarms.ts';
import type { Output, TowerApi } from '../api/contract.ts';
import { ApiError } from '../api/errors.ts';
import { isThisMachine } from '../network/inbound-rate.ts';
import { dialable } from '../node/api/dialable.ts';
import type { Invitation } from '../tower/invitations.ts';
import type { Tower } from '../tower/tower.ts';

export interface TowerApiParts {
  readonly tower: Tower;
  /** Clients reach the tower at this `host:port`, if that is not where it listens. */
  readonly announce: string | undefined;
  readonly alarms: Pick<Alarms, 'list'>;
}

const refuse = (): Promise<never> =>
  Promise.reject(
    new ApiError('refused', 'not_a_tower', 'this daemon is no tower', {
      hint: 'start it with --tower; `runnel towers` shows the towers that this node uses',
    }),
  );

/** A daemon without a tower answers the tower's methods so. */
export const noTowerApi: TowerApi = { towerinvite: refuse, towerguests: refuse, toweruninvite: refuse };

export function towerApi(parts: TowerApiParts): TowerApi {
  const { tower, alarms } = parts;
  const { invitations } = tower;
  return {
    async towerinvite({ own = false, name = own ? 'own' : guestName(tower) }) {
      const known = invitations.find(name);
      return invitationView(parts, own && known?.isOwn === true ? known : invitations.add(name, own));
    },

    async towerguests() {
      const nodes = tower.own.nodes();
      const names = new Map(invitations.list().map(({ id, name }) => [id, name]));
      const aliases = new Map(nodes.map(({ id, alias }) => [id, alias]));
      return {
        listen: toHostPort(tower.address),
        blockHeight: tower.tip?.height ?? 0,
        invitations: invitations.list().map((invitation) => invitationView(parts, invitation)),
        ownNodes: nodes.map(({ nodeId, alias, invitationId, isConnected, heardAtMs, channels }) => ({
          nodeId: hexOf(nodeId),
          alias,
          invitation: names.get(invitationId) ?? '',
          connected: isConnected,
          heardAtMs,
          numChannels: channels,
        })),
        breaches: tower.own.breaches().map(({ ownNodeId, height, penaltyTxids, ...breach }) => ({
          ...breach,
          victim: aliases.get(ownNodeId) ?? '',
          blockHeight: height,
          penaltyTxids: [...penaltyTxids],
        })),
        alarms: alarms
          .list()
          .map(({ code, message, sinceMs }) => ({ code, message, sinceMs, advice: alarmAdvice[code] })),
      };
    },

    toweruninvite: async ({ name }) => ({ name: tower.withdraw(name).name }),
  };
}

function guestName({ invitations }: Tower): string {
  for (let number = 1; ; number++) if (invitations.find(`guest${number}`) === undefined) return `guest${number}`;
}

function invitationView(
  parts: TowerApiParts,
  { name, isOwn, publicKey, createdAtMs }: Invitation,
): Output<'towerinvite'> {
  const [address = '', ...otherAddresses] = placesOf(parts).map((place) => `${hexOf(publicKey)}@${place}`);
  return { name, own: isOwn, address, otherAddresses, createdAtMs };
}

/** Returns each `host:port` of the tower, first those that another machine can reach. */
function placesOf({ tower, announce }: TowerApiParts): string[] {
  if (announce !== undefined) return [announce];
  const isLocal = (place: string): number => Number(isThisMachine(fromHostPort(place)?.host ?? ''));
  return dialable(toHostPort(tower.address)).toSorted((a, b) => isLocal(a) - isLocal(b));
}
