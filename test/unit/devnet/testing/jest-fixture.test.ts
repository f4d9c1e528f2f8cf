/** Jest is not among the packages of the project, so this test sends the events of jest-circus itself. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { meshEnvironment, type FixtureMesh } from '../../../../src/devnet/testing/fixtures/jest.ts';

class Plain {
  readonly global: { mesh?: FixtureMesh<'alice' | 'bob'>; console: Pick<Console, 'log'> } = {
    console: { log: vi.fn() },
  };
  declare handleTestEvent: (event: object) => Promise<void>;
  readonly given: readonly object[];
  constructor(...given: readonly object[]) {
    this.given = given;
  }
  async teardown(): Promise<void> {}
}

it('gives each test of Jest an untouched mesh, and reports the one that fails', async () => {
  const Environment = meshEnvironment(Plain, { channels: [['alice', 'bob']] });
  const environment = new Environment({}, { testPath: `${process.cwd()}/shop.test.js` });
  onTestFinished(() => environment.teardown());
  const { global } = environment;
  const parent = { name: 'a suite', parent: { name: 'ROOT_DESCRIBE_BLOCK' } };

  for (const errors of [[], [new Error('the coffee is cold')]]) {
    const test = { name: 'costs $5', parent, concurrent: false, errors };
    await environment.handleTestEvent({ name: 'test_started', test });
    const { alice, bob } = global.mesh!;
    expect(await bob.invoices()).toMatchObject({ total: 0 });
    await alice.keysend({ nodeId: bob.nodeId, amountMsat: 1_000n });
    await environment.handleTestEvent({ name: 'test_done', test });
    expect(global.console.log).toHaveBeenCalledTimes(errors.length);
  }
  const [report] = vi.mocked(global.console.log).mock.lastCall!;
  expect(report).toContain('alice sends update_add_htlc to bob');
  expect(report).toContain(String.raw`npx jest --runTestsByPath shop.test.js -t '^a suite costs \$5$'`);

  await environment.handleTestEvent({ name: 'test_started', test: { name: 'at once', parent, concurrent: true } });
  expect(global.mesh).toBeUndefined();
});
