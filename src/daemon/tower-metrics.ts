import type { Alarms } from '../common/alarms/alarms.ts';
import { alarmAdvice } from '../features/all/contract.ts';
import type { Tower } from '../features/tower/tower.ts';
import { countEach, type Metric } from './metrics.ts';

/** Prometheus reads these numbers of a daemon that is only a tower. */
export const towerMetrics: readonly Metric<{ readonly tower: Tower; readonly alarms: Pick<Alarms, 'list'> }>[] = [
  {
    name: 'runnel_tower_block_height',
    help: 'Height of the last block that the tower has looked at',
    type: 'gauge',
    read: ({ tower }) => tower.tip?.height ?? 0,
  },
  {
    name: 'runnel_alarms',
    help: 'Present alarms: problems that the tower cannot solve by itself',
    type: 'gauge',
    label: 'code',
    read: ({ alarms }) =>
      countEach(
        Object.keys(alarmAdvice),
        alarms.list().map(({ code }) => code),
      ),
  },
];
