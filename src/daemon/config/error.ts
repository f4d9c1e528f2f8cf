import { RunnelError } from '../../../protocols/errors.ts';
import { firstProblems } from '../../common/input/error-size.ts';

/**
 * Thrown when the configuration is wrong. The message has a line for each wrong key: what was expected, what came, and
 * from where.
 */
export class ConfigError extends RunnelError {
  constructor(problems: readonly string[], options?: ErrorOptions) {
    const first = firstProblems(problems);
    super('config_invalid', first.join('\n'), { problems: first }, options);
  }
}
