/** Adds the control server's routes that shape, cut and mend links. */
import { z } from 'zod';
import { cutInput, linkInput, mendInput, partitionInput, shapeInput } from '../../link-shaping/inputs.ts';
import type { ClusterControl } from './control.ts';
import type { Routes } from './routes.ts';

export function addLinkRoutes({ post }: Routes, control: ClusterControl): void {
  post('/cluster/links/shape', linkInput, ({ a, b, ...shape }) =>
    control.onLinks([a, b], (plan) => plan.shape(a, b, shape)),
  );
  post('/cluster/links/shape-all', shapeInput, (shape) => control.onLinks([], (plan) => plan.shapeAll(shape)));
  post('/cluster/links/cut', cutInput, ({ a, b, oneWay }) => control.onLinks([a, b], (plan) => plan.cut(a, b, oneWay)));
  post('/cluster/links/mend', mendInput, ({ a, b }) => control.onLinks([a, b], (plan) => plan.mend(a, b)));
  post('/cluster/links/partition', partitionInput, ({ groups }) =>
    control.onLinks(groups.flat(), (plan) => plan.partition(groups)),
  );
  post('/cluster/links/heal', z.strictObject({}), () => control.onLinks([], (plan) => plan.heal()));
}
