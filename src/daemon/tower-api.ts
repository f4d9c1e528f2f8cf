import { fromHostPort, toHostPort } from '../../protocols/gossip/node-address.ts';
import { hexOf } from '../../protocols/hex.ts';
import { dialable } from '../adapters/tcp/dialable.ts';
import { ApiError } from '../api/errors.ts';
import { adviceOn } from '../common/alarms/alarm-advice.ts';
import type { Alarms } from '../common/alarms/alarms.ts';
import { isThisMachine } from '../common/runtime/ip-address.ts';
import type { Output, TowerApi } from '../features/all/contract.ts';
import type { Breach } from '../features/tower/breach.ts';
import { DEFAULT_GUEST_DAYS, DEFAULT_GUEST_UPDATES } from '../features/tower/contract.ts';
import type { Account } from '../features/tower/guests/accounts.ts';
import type { Invitation } from '../features/tower/invitations.ts';
import type { Tower } from '../features/tower/tower.ts';

export interface TowerApiParts {
  readonly tower: Tower;
  /** Clients reach the tower at this `host:port`, if that is not where it listens. */
  readonly announce: string | undefined;
  /** The `host:port` of the tower's onion service, if it has one. */
  readonly onion?: string | undefined;
  readonly alarms: Pick<Alarms, 'list'>;
}

const refuse = (): Promise<never> =>
  Promise.reject(
    new ApiError('refused', 'not_a_tower', 'this daemon does not run a watchtower', {
      hint: 'start it with --tower; `runnel towers` shows the towers that this node uses',
    }),
  );

/** A daemon without a tower answers the tower's methods so. */
export const noTowerApi: TowerApi = {
  towerinvite: refuse,
  towerrenew: refuse,
  towerguests: refuse,
  toweruninvite: refuse,
};

export function towerApi(parts: TowerApiParts): TowerApi {
  const { tower, alarms } = parts;
  const { invitations, guests } = tower;
  return {
    async towerinvite({ own = false, name = own ? 'own' : guestName(tower), updates, days, priceMsat }) {
      if (!own) {
        const offer = { updates: updates ?? DEFAULT_GUEST_UPDATES, days: days ?? DEFAULT_GUEST_DAYS, priceMsat };
        return invitationView(parts, await guests.invite(name, offer));
      }
      if ((updates ?? days ?? priceMsat) !== undefined) {
        throw new ApiError(
          'invalid',
          'invalid_request',
          'a tower URI for your own nodes has no quota, expiry or price',
          {
            hint: 'omit --own to invite a third-party client, or omit --updates, --days and --price',
          },
        );
      }
      const known = invitations.find(name);
      return invitationView(parts, known?.isOwn === true ? known : invitations.add(name, true));
    },

    async towerrenew({ name, updates, days, priceMsat }) {
      const invitation = guests.named(name);
      const [first] = guests.account(invitation).allowances;
      const offer =
        first !== undefined && (updates ?? days) === undefined
          ? { updates: first.updates, days: first.days, priceMsat: priceMsat ?? first.bill?.priceMsat }
          : { updates: updates ?? 0, days: days ?? 0, priceMsat };
      return invitationView(parts, await guests.renew(invitation.name, offer));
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
        breaches: [
          ...tower.own.breaches().map((breach) => breachView(breach, aliases.get(breach.ownNodeId))),
          ...guests.breaches().map((breach) => breachView(breach, names.get(breach.invitationId))),
        ],
        alarms: alarms.list().map(({ code, message, sinceMs, advice, isMild }) => ({
          code,
          message,
          sinceMs,
          advice: adviceOn({ code, advice }),
          ...(isMild === true && { mild: isMild }),
        })),
      };
    },

    async toweruninvite({ name, force = false }) {
      await guests.cancelBills(tower.withdrawable(name, { force }));
      return { name: tower.withdraw(name, { force }).name };
    },
  };
}

function guestName({ invitations }: Tower): string {
  for (let number = 1; ; number++) if (invitations.find(`guest${number}`) === undefined) return `guest${number}`;
}

type InvitationView = Output<'towerinvite'>;

function invitationView(parts: TowerApiParts, invitation: Invitation): InvitationView {
  const { name, isOwn, publicKey, createdAtMs } = invitation;
  const [address = '', ...otherAddresses] = placesOf(parts).map((place) => `${hexOf(publicKey)}@${place}`);
  const account = isOwn ? undefined : accountView(parts.tower.guests.account(invitation));
  return { name, own: isOwn, address, otherAddresses, createdAtMs, account };
}

const accountView = ({ sessions, allowances, ...account }: Account): InvitationView['account'] => ({
  ...account,
  numSessions: sessions,
  allowances: allowances.map(({ updates, days, bill }) => ({
    updates,
    days,
    status: bill?.status ?? 'free',
    priceMsat: bill?.priceMsat,
    invoice: bill?.invoice,
  })),
});

const breachView = ({ state, txid, height, amountSat, penaltyTxids }: Breach, victim = '') => ({
  victim,
  state,
  txid,
  blockHeight: height,
  amountSat,
  penaltyTxids: [...penaltyTxids],
});

/** Returns each `host:port` of the tower, first those that another machine can reach. */
function placesOf({ tower, announce, onion }: TowerApiParts): string[] {
  const onions = onion === undefined ? [] : [onion];
  if (announce !== undefined) return [announce, ...onions];
  const isLocal = (place: string): number => Number(isThisMachine(fromHostPort(place)?.host ?? ''));
  const { address } = tower;
  // The tower's socket at `[::]` accepts IPv4 too.
  const sockets = [...(address.host === '::' ? [`0.0.0.0:${address.port}`] : []), toHostPort(address)];
  return [...onions, ...sockets.flatMap(dialable).toSorted((a, b) => isLocal(a) - isLocal(b))];
}
