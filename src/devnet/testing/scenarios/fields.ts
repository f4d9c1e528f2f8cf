/** Lets one schema say what a value in a sequence may be, how a seed draws it, and how the search varies it. */
import { z } from 'zod';
import { scaled, weighted, type Seeded } from '../seeded.ts';

export interface Dice {
  readonly random: Seeded;
  /** Returns the parties that can play a role in this sequence. */
  readonly cast: (role: Role) => readonly string[];
  /** Nearby moves have these values, which a new move is likely to share. */
  readonly nearby: readonly unknown[];
}

/** A villain is a dishonest neighbour, and a cheater is a dishonest whole node. */
export type Role = 'neighbour' | 'villain' | 'owner' | 'cheater' | 'provider' | 'party';

/** Dishonest parties make most moves, and mostly neighbours pay. */
const USUAL_ROLES: Partial<Record<Role, Role>> = { neighbour: 'villain', owner: 'cheater', party: 'neighbour' };

const draws = new WeakMap<object, (dice: Dice) => unknown>();
const extremes = new WeakMap<object, unknown>();
export const roles: WeakMap<object, Role> = new WeakMap();

export function drawnBy<Schema extends z.ZodType>(schema: Schema, draw: (dice: Dice) => z.output<Schema>): Schema {
  draws.set(schema, draw);
  return schema;
}

/** Half of all draws are at or beside one of the limits. In the others, each order of magnitude is equally likely. */
export const whole = (min: number, max: number, ...limits: number[]): z.ZodInt =>
  drawnBy(z.int().min(min).max(max), ({ random }) => {
    if (limits.length === 0 || random.chance(50)) return Math.min(scaled(random, min + 1, max + 1) - 1, max);
    return Math.min(Math.max(random.pick(limits) + random.pick([0, 0, 0, -1, 1]), min), max);
  });

/** A draw mostly gives one of the usual values, and the search may move away from them. */
export const mostly = (schema: z.ZodInt, ...usual: number[]): z.ZodInt =>
  drawnBy(schema.clone(), (dice) => (dice.random.chance(85) ? dice.random.pick(usual) : draw(schema, dice)));

/** This value of the field puts the most at stake, or costs the victim most. */
export function upTo<Schema extends z.ZodType>(extreme: z.output<Schema>, schema: Schema): Schema {
  extremes.set(schema, extreme);
  return schema;
}

/** Returns the value with most of its fields at their extremes. */
export function escalated<Value extends object>({ shape }: z.ZodObject, value: Value, random: Seeded): Value {
  const fields = Object.entries(shape).filter(([, field]) => extremes.has(field) && random.chance(70));
  return { ...value, ...Object.fromEntries(fields.map(([key, field]) => [key, extremes.get(field)])) };
}

/** Returns the move with another party in place of this one, or undefined if it does not name that. */
export function recast<Move extends object>(move: Move, party: string | undefined, other: string): Move | undefined {
  const [key] = Object.entries(move).find(([, value]) => value !== undefined && value === party) ?? [];
  return key === undefined ? undefined : { ...move, [key]: other };
}

export const maybe = <Schema extends z.ZodType>(schema: Schema, percent: number): z.ZodOptional<Schema> =>
  drawnBy(schema.optional(), (dice) => (dice.random.chance(percent) ? draw(schema, dice) : undefined));

export const flag = (percent: number): z.ZodOptional<z.ZodBoolean> =>
  maybe(
    drawnBy(z.boolean(), () => true),
    percent,
  );

/** A value that is listed several times is drawn more often. */
export const oneOf = <const Value extends string | number | boolean>(...values: Value[]): z.ZodLiteral<Value> =>
  drawnBy(z.literal([...new Set(values)]), ({ random }) => random.pick(values));

export function playedBy<const Name extends string>(role: Role, names: readonly Name[]): z.ZodLiteral<Name> {
  const schema = z.literal(names);
  roles.set(schema, role);
  return drawnBy(schema, ({ random, cast, nearby }) => {
    const usual = USUAL_ROLES[role];
    const villains = usual !== undefined && random.chance(75) ? cast(usual) : [];
    const involved = random.chance(85) ? cast(role).filter((name) => nearby.includes(name)) : [];
    return random.pickIfAny([involved, villains].find(({ length }) => length > 0) ?? cast(role)) as Name;
  });
}

export function draw<Schema extends z.ZodType>(schema: Schema, dice: Dice): z.output<Schema> {
  const drawAny = (any: z.ZodType): unknown => {
    const own = draws.get(any);
    if (own !== undefined) return own(dice);
    if (any instanceof z.ZodLiteral) return dice.random.pick([...any.values]);
    if (any instanceof z.ZodOptional) return drawAny(any.unwrap() as z.ZodType);
    if (any instanceof z.ZodUnion) return drawAny(dice.random.pick(any.options) as z.ZodType);
    const drawn: Record<string, unknown> = {};
    for (const [key, field] of Object.entries((any as z.ZodObject).shape)) {
      const others = (role: Role): string[] => dice.cast(role).filter((name) => !Object.values(drawn).includes(name));
      const value = draw(field, { ...dice, cast: others });
      if (value !== undefined) drawn[key] = value;
    }
    return drawn;
  };
  return drawAny(schema) as z.output<Schema>;
}

/** Returns the value with one small change, which the schema may refuse. */
export function varied(schema: z.ZodType, value: unknown, dice: Dice): unknown {
  const { random } = dice;
  if (value === undefined && schema instanceof z.ZodOptional) return draw(schema.unwrap() as z.ZodType, dice);
  if (schema instanceof z.ZodUnion && random.chance(60)) {
    // An earlier change may have made a value that no option accepts.
    const option = schema.options.find((each) => z.safeParse(each, value).success);
    return option === undefined ? draw(schema, dice) : varied(option as z.ZodType, value, dice);
  }
  if (draws.has(schema) && random.chance(40)) return draw(schema, dice);
  if (schema instanceof z.ZodOptional || schema instanceof z.ZodReadonly)
    return varied(schema.unwrap() as z.ZodType, value, dice);
  if (schema instanceof z.ZodNumber && typeof value === 'number')
    return Math.round(value * random.pick([0.25, 0.5, 0.9, 1.1, 2, 4])) + random.pick([0, 1, -1]);
  if (schema instanceof z.ZodArray && Array.isArray(value) && value.length > 0) {
    const index = random.below(value.length);
    return value.with(index, varied(schema.element as z.ZodType, value[index], dice));
  }
  if (!(schema instanceof z.ZodObject)) return schema instanceof z.ZodArray ? value : draw(schema, dice);
  // Another party or time mostly undoes what a move has achieved.
  const keys = Object.keys(schema.shape).filter((name) => name !== 'kind' && name !== 'name');
  const weightOf = (name: string): number => (roles.has(schema.shape[name]) || /^(block|pauseMs)$/.test(name) ? 1 : 5);
  const key = weighted(
    random,
    keys.map((name) => [weightOf(name), name] as const),
  );
  return { ...(value as object), [key]: varied(schema.shape[key], (value as Record<string, unknown>)[key], dice) };
}

/** Lists the values that lack one field or one item of this one, at any depth. A schema may refuse them. */
export function lesser(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [];
  if (Array.isArray(value))
    return value.flatMap((item, index) => [
      value.toSpliced(index, 1),
      ...lesser(item).map((each) => value.with(index, each)),
    ]);
  return Object.entries(value).flatMap(([key, item]) =>
    [undefined, ...(item === true ? [false] : []), ...lesser(item)].map((each) => ({ ...value, [key]: each })),
  );
}
