// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import { clientSessionMachine } from '../../../../machines/tower/client-session.machine.ts';
import { towerLinkMachine } from '../../../../machines/tower/tower-link.machine.ts';

/** Runs a chart. `send` returns the state and the effects of its last event, with a timer as its delay. */
function running(machine, input = {}) {
  let effects = [];
  const emit = (effect) => effects.push(effect.delayMs ?? effect.type);
  const actor = createActor(machine, { input: { emit, ...input } }).start();
  const send = (...events) => {
    for (const event of events) {
      effects = [];
      actor.send(typeof event === 'string' ? { type: event } : event);
    }
    return [actor.getSnapshot().value, ...effects];
  };
  return { send, context: () => actor.getSnapshot().context };
}
const [lost, refused, rejected, disagreed] = ['lost', 'refused', 'rejected', 'disagreed'].map((type) => ({
  type,
  problem: type,
}));
const BACKOFF_MS = [500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000];

describe("the sessions at lnd's tower", () => {
  const session = (isStanding = true) => running(clientSessionMachine, { isStanding });
  const agreed = (backlog, more = {}) => ({ type: 'agreed', backlog, isOver: false, hasAdvanced: false, ...more });
  const confirmed = (backlog, isOver = false) => ({ type: 'confirmed', backlog, isOver });
  const RENEWED = ['asking', 'closeSession', 'hangUp', 10_000, 'ask'];
  const SENDING = ['sending', 10_000, 'sendPortion'];
  const failing = (times, failure = lost) =>
    Array.from({ length: times }, () => [agreed('short'), failure, 'timer']).flat();

  it.each([
    ['an idle session is asked for once a minute', [agreed('none')], ['idle', 'hangUp', 60_000]],
    ['a backlog is sent at once', [agreed('short')], SENDING],
    ['a long backlog is sent without a pause', [agreed('long'), confirmed('long')], SENDING],
    ['a short backlog gathers for 100 ms', [agreed('long'), confirmed('short')], ['gathering', 100]],
    ['the connection lingers for 10 s', [agreed('long'), confirmed('none')], ['lingering', 10_000]],
    ['a full session is replaced', [agreed('long'), confirmed('none', true)], RENEWED],
    ['a session that is found full is replaced', [agreed('none', { isOver: true })], RENEWED],
    ['a session with another count is closed', [disagreed], ['away', 'closeSession', 'hangUp', 500]],
    ['a refusal is followed by 30 s of rest', [refused], ['refused', 'hangUp', 30_000]],
    ['four lost connections keep the session', [...failing(4), agreed('short')], SENDING],
    ['five lost connections end the session', [...failing(5), agreed('short')], RENEWED],
    ['five timeouts end the session', [...failing(5, 'timer'), agreed('short')], RENEWED],
    ['one rejected update ends the session', [...failing(1, rejected), agreed('short')], RENEWED],
    ['the next session has no failures', [...failing(5), agreed('short'), agreed('short')], SENDING],
    ['a disagreement forgets the failures', [...failing(5), disagreed, 'timer', agreed('short')], SENDING],
    [
      'progress forgets the failures',
      [...failing(5), agreed('short', { hasAdvanced: true }), lost, 'timer', agreed('short')],
      SENDING,
    ],
    ['a standing session is kept without states', [lost, 'emptied'], ['away']],
  ])('%s', (_, events, outcome) => {
    expect(session().send('hurry', ...events)).toEqual(outcome);
  });

  it.each([
    ['is given up when nothing waits', [lost, 'emptied'], ['unneeded', 'closeSession', 'hangUp']],
    ['gets no successor without a backlog', [agreed('none', { isOver: true })], ['unneeded', 'closeSession', 'hangUp']],
    ['gets a successor for a backlog', [agreed('short', { isOver: true })], RENEWED],
  ])('a session on demand %s', (_, events, outcome) => {
    const { send, context } = session(false);
    expect(send('changed', ...events)).toEqual(outcome);
    expect(context().problem).toBeUndefined();
  });

  it.each([
    [[], undefined, false],
    [['timer'], 'it has not answered within 10 s', false],
    [[disagreed], 'disagreed', false],
    [[refused], 'refused', true],
    [[agreed('long'), rejected], 'rejected', true],
    [[agreed('long'), lost], 'lost', false],
    [[agreed('long'), 'timer'], 'it has not answered within 10 s', false],
  ])('reports the problem after %j', (events, problem, isRefused) => {
    const { send, context } = session();
    send('hurry', ...events);
    expect(context()).toMatchObject({ problem, isRefused });
  });

  it('doubles the wait between attempts up to 30 s, and begins anew after a success', () => {
    const { send } = session();
    expect(BACKOFF_MS.map(() => send('hurry', lost).at(-1))).toEqual(BACKOFF_MS);
    expect(send('hurry', agreed('none'), lost).at(-1)).toBe(500);
  });
});

describe("the connection to the owner's tower", () => {
  const covered = (hasRevocation) => ({ type: 'covered', hasRevocation });
  const at = (connection, drill = 'done') => ({ connection, drill });

  it('doubles the wait between attempts up to 30 s, and begins anew after a success', () => {
    const { send } = running(towerLinkMachine);
    expect(BACKOFF_MS.map(() => send('hurry', lost).at(-1))).toEqual(BACKOFF_MS);
    expect(send('timer', 'connected', 'compared', covered(false), lost).at(-1)).toBe(500);
  });

  it.each([
    ['waits 10 s for an answer', [], [at({ covering: 'sending' }), 10_000, 'sendCover']],
    ['sends a heartbeat after 30 s', [covered(false)], [at({ covering: 'current' }), 30_000]],
    ['gathers changes for 50 ms', [covered(false), 'changed'], [at({ covering: 'gathering' }), 50]],
    ['rests for 30 s after a refusal', [refused], [at('refused'), 'hangUp', 30_000]],
    ['drills only with a revocation', [covered(false), 'drillDue'], [at({ covering: 'current' }, 'due')]],
    ['drills only after the first answer', ['drillDue'], [at({ covering: 'sending' }, 'due')]],
    ['drills only while connected', [covered(true), lost, 'drillDue'], [at('away', 'due')]],
    ['drills when it is due', [covered(true), 'drillDue'], [at({ covering: 'current' }, 'asked'), 'runDrill']],
  ])('%s', (_, events, outcome) => {
    expect(running(towerLinkMachine).send('connected', 'compared', ...events)).toEqual(outcome);
  });

  it('takes silence for an absence, also after a refusal', () => {
    const { send, context } = running(towerLinkMachine);
    send(refused);
    expect(context()).toMatchObject({ problem: 'refused', isRefused: true });
    send('timer', 'timer');
    expect(context()).toMatchObject({ problem: 'it has not answered within 10 s', isRefused: false });
  });
});
