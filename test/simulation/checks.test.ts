/** Shows that the checks of a running mesh can fail: each test makes one node misbehave. */
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { encodeMessage } from '../../protocols/wire/messages.ts';
import { scenarioOf } from '../../src/devnet/testing/scenarios/load.ts';
import { planOf } from '../../src/devnet/testing/scenarios/plan.ts';
import { play } from '../../src/devnet/testing/scenarios/play.ts';
import type { ScenarioInput } from '../../src/devnet/testing/scenarios/scenario.ts';
import type { Stage } from '../../src/devnet/testing/scenarios/step.ts';
import type { MeshChain } from '../../src/devnet/testing/simulated/chain.ts';
import { Conduct } from '../../src/devnet/testing/simulated/conduct.ts';

const PEER = '02'.padEnd(66, 'b');

describe("a node's conduct", () => {
  function watched({ tipHash = 'tip', rivals = ['own'] } = {}) {
    const problems: string[] = [];
    const chain: Pick<MeshChain, 'tipHash' | 'rivalsOf'> = { tipHash: 'tip', rivalsOf: () => rivals };
    const node = { name: 'alice', tipHash, broadcasts: new Set(['own']) };
    const conduct = new Conduct(node, { chain, problem: (what) => void problems.push(what), nameOf: () => 'bob' });
    const send = (type: string, channel = 1, feeratePerKw = 253): boolean => {
      const channelId = new Uint8Array(32).fill(channel);
      return conduct.admits(type, encodeMessage({ type: 'update_fee', channelId, feeratePerKw }), PEER);
    };
    send('init');
    return { conduct, problems, send };
  }

  it('is wrong if it talks before it has caught up', () => {
    expect(watched({ tipHash: 'old' }).problems).toEqual([expect.stringContaining('before it knows the blocks')]);
  });

  it('is wrong if channel_reestablish is not the first message of its channel on a link', () => {
    const { problems, send } = watched();
    send('channel_reestablish', 1);
    send('channel_reestablish', 2);
    send('init');
    send('channel_reestablish', 1);
    expect(problems).toEqual([]);
    send('channel_reestablish', 1);
    expect(problems).toEqual([expect.stringContaining('after another message of that channel')]);
  });

  it('is wrong if it repeats one message without end, which is dropped then', () => {
    const { problems, send } = watched();
    for (let count = 0; count < 50; count++) send('update_fee', 1, 300 + count);
    expect(problems).toEqual([]);
    expect(Array.from({ length: 50 }, () => send('update_fee')).filter(Boolean)).toHaveLength(19);
    expect(problems).toEqual([expect.stringContaining('repeats one update_fee')]);
  });

  it('is wrong if another message comes in the middle of a batch', () => {
    const { conduct, problems, send } = watched();
    const start = encodeMessage({ type: 'start_batch', channelId: new Uint8Array(32), batchSize: 2 });
    conduct.admits('start_batch', start, PEER);
    for (const type of ['commitment_signed', 'commitment_signed', 'revoke_and_ack']) send(type);
    expect(problems).toEqual([]);
    conduct.admits('start_batch', start, PEER);
    for (const type of ['commitment_signed', 'revoke_and_ack']) send(type);
    expect(problems).toEqual(['alice sends revoke_and_ack to bob in the middle of a batch']);
  });

  it.each([
    [['own'], 1],
    [['own', "the peer's"], 0],
  ])('pays too little to replace %j: %i problems', (rivals, count) => {
    const { conduct, problems } = watched({ rivals });
    const transaction = new Transaction();
    conduct.broadcast([transaction], `rejecting replacement ${transaction.getId()}, not enough additional fees`);
    expect(problems).toHaveLength(count);
  });
});

describe('a scenario', () => {
  async function faultsWith(harm: (stage: Stage) => void, fields: Partial<ScenarioInput>): Promise<readonly string[]> {
    const scenario = scenarioOf({
      topology: { channels: [['alice', 'bob']] },
      stepKinds: { harm: { run: harm } },
      finalityBlocks: 3,
      ...fields,
    });
    return (await play(scenario, planOf(scenario, 1))).faults;
  }

  it('fails if a node counts money twice before the mesh is at rest', async () => {
    const countTwice = (stage: Stage): void => {
      const { wallet } = stage.simulated('alice').node;
      const balance = wallet.balance();
      wallet.balance = () => ({ ...balance, unconfirmedSat: 1_000n });
    };
    expect(await faultsWith(countTwice, { steps: ['harm'] })).toEqual([
      expect.stringContaining('alice shows a balance'),
    ]);
  });

  it('fails if a forced close does not end while the peer is away', async () => {
    const neverSweep = (stage: Stage): void => void stage.simulated('alice').node.sweeper.stop();
    const steps: ScenarioInput['steps'] = ['harm', { kill: { node: 'bob' } }, { forceClose: { a: 'alice' } }];
    expect(await faultsWith(neverSweep, { steps, expect: { closesAlone: true } })).toEqual([
      "alice's closed channel 0 does not end without the peer",
    ]);
  });

  it('passes if a node is killed while a mended link connects', async () => {
    const steps: ScenarioInput['steps'] = [
      { cut: { a: 'alice', pauseMs: 100 } },
      { mend: { a: 'alice', b: 'bob', pauseMs: 0 } },
      { kill: { node: 'alice', pauseMs: 100 } },
    ];
    expect(await faultsWith(() => {}, { steps })).toEqual([]);
  });
});
