/** Runs the test files that the mutation runner lists, in their order, and tells it what each one did. */
import { appendFileSync } from 'node:fs';
import { mergeConfig } from 'vitest/config';
import { BaseSequencer, type Reporter, type TestSpecification } from 'vitest/node';
import configFor from '../../vitest.config.ts';

const files = process.argv.filter((argument) => argument.endsWith('.test.ts'));
const placeOf = ({ moduleId }: TestSpecification): number => files.findIndex((file) => moduleId.endsWith(`/${file}`));

class AsListed extends BaseSequencer {
  override async sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
    return specifications.toSorted((one, other) => placeOf(one) - placeOf(other));
  }
}

const tell = (event: object): void => appendFileSync('events.jsonl', `${JSON.stringify(event)}\n`);

const reporter: Reporter = {
  onTestModuleQueued: ({ relativeModuleId: file }) => tell({ file }),
  onTestModuleEnd(module) {
    const { collectDuration, duration } = module.diagnostic();
    const [failed] = module.children.allTests('failed');
    const error = (failed?.result().errors ?? module.errors())[0]?.message.slice(0, 200);
    const failure = module.ok() ? undefined : `${failed?.fullName ?? 'the file'}: ${error}`;
    tell({ file: module.relativeModuleId, seconds: (collectDuration + duration) / 1_000, failure });
  },
};

const config = configFor({ command: 'serve', mode: 'test' });
const projects = config.test!.projects as { test: { setupFiles: string[] } }[];
for (const { test } of projects) test.setupFiles = [...test.setupFiles, 'test/mutation/probe.ts'];

export default mergeConfig(config, {
  test: { maxWorkers: 1, bail: 1, reporters: [reporter], sequence: { sequencer: AsListed } },
});
