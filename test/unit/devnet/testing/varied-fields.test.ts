import { expect, it } from 'vitest';
import { z } from 'zod';
import { varied, whole } from '../../../../src/devnet/testing/scenarios/fields.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';

it('draws a new value if an earlier change has made one that no option accepts', () => {
  const schema = z.union([z.object({ blocks: whole(1, 9) }), z.object({ sat: whole(1, 9) })]);
  const dice = { random: new Seeded('options'), cast: () => [], nearby: [] };
  for (let count = 0; count < 20; count++)
    expect(schema.safeParse(varied(schema, { blocks: 36 }, dice)).success).toBe(true);
});
