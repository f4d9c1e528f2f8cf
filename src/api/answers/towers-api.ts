import { towerAddressText, type TowerAddress } from '../../../protocols/watchtower/tower-address.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { readTowerAddress } from '../../common/input/tower-address.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import type { LightningOptions } from '../../lightning/options.ts';
import type { TowerCheck } from '../../lightning/towers/tower-store.ts';
import type { TowerStanding } from '../../lightning/towers/towers.ts';
import type { NodeApi, Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { ApiError } from '../errors.ts';
import { coverOf, exposedChannels, totalOf } from './cover-view.ts';

type TowerView = Output<'towers'>['towers'][number];

const SAME_MACHINE = 'the tower is on this machine, so an outage of the machine stops both the node and the tower';

export const towersApi = (node: ApiNode): Pick<NodeApi, 'towers' | 'addtower' | 'checktowers' | 'removetower'> => ({
  towers: async () => ({ towers: node.towers.list().map((tower) => towerView(node, tower)), cover: coverOf(node) }),

  async addtower({ address: text, name, own = false }) {
    const address = readTowerAddress(text);
    const added = towerView(node, await node.towers.add({ address, name, isOwn: own }));
    return { ...added, ...(isOnThisMachine(address, node.options) && { warning: SAME_MACHINE }) };
  },

  async checktowers({ tower }) {
    const towers = tower === undefined ? node.towers.list() : [node.towers.find(pastedWord(tower))];
    if (towers.length === 0)
      throw new ApiError('refused', 'no_towers', 'this node has no tower', {
        hint:
          node.remoteSigner === undefined
            ? '`runnel tower add <address>` adds one'
            : 'the validating signer punishes breaches itself: `runnel towers` shows whether it can',
      });
    const checked = async ({ id, name, isOwn }: TowerStanding) => ({
      name,
      own: isOwn,
      ...checkView(await node.towers.check(id)),
    });
    return { checks: await Promise.all(towers.map(checked)) };
  },

  async removetower({ tower }) {
    const { id, name, isOwn } = node.towers.find(pastedWord(tower));
    return { name, own: isOwn, told: await node.towers.remove(id) };
  },
});

function towerView(node: ApiNode, tower: TowerStanding): TowerView {
  const { name, address, isOwn, state, problem, lag, coveredAtMs, awaySinceMs, lastCheck, gaps, covers } = tower;
  return {
    name,
    address: towerAddressText(address),
    own: isOwn,
    state,
    problem: problem ?? lag,
    coveredAtMs,
    awaySinceMs,
    uncovered: totalOf(exposedChannels(node).filter((channel) => !covers(channel))),
    gaps: gaps && {
      numEarlierStates: gaps.earlierStates,
      numEarlierChannels: gaps.earlierChannels,
      numLostChannels: gaps.lostChannels,
    },
    lastCheck: lastCheck && checkView(lastCheck),
  };
}

const checkView = ({ atMs, channels, failure }: TowerCheck): NonNullable<TowerView['lastCheck']> => ({
  atMs,
  passed: failure === undefined,
  numChannels: channels,
  failure,
});

const isOnThisMachine = ({ host, port }: TowerAddress, { dialable }: Pick<LightningOptions, 'dialable'>): boolean =>
  host === 'localhost' || isThisMachine(host) || dialable?.(`0.0.0.0:${port}`).includes(`${host}:${port}`) === true;
