/** Lists the lessons, in the order in which a class would take them. */
import { ApiError } from '../../../api/errors.ts';
import type { Lesson } from './classroom.ts';
import { cheat } from './stories/cheat.ts';
import { database } from './stories/database.ts';
import { fees } from './stories/fees.ts';
import { liquidity } from './stories/liquidity.ts';
import { payment } from './stories/payment.ts';
import { vanish } from './stories/vanish.ts';

export const catalog: readonly Lesson[] = [payment, vanish, cheat, database, fees, liquidity];

/** Finds a lesson by its name or title in any case, or by its number. Throws `ApiError`. */
export function lessonNamed(typed: string): Lesson {
  const wanted = typed.trim().toLowerCase();
  const lesson = catalog.find(({ name, title }, index) => [name, title.toLowerCase(), `${index + 1}`].includes(wanted));
  if (lesson !== undefined) return lesson;
  const hint = `the lessons are ${catalog.map(({ name }) => name).join(', ')}`;
  throw new ApiError('notFound', 'unknown_lesson', `there is no lesson named ${JSON.stringify(typed)}`, { hint });
}
