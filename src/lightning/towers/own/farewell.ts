import { ANSWER_MS } from '../../../../machines/tower/tower-link.machine.ts';
import {
  decodeOwnMessage,
  encodeOwnMessage,
  type ChannelStanding,
} from '../../../../protocols/watchtower/own-messages.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import type { ConnectionTaker, TowerConnection } from '../../network/tower-transport.ts';
import type { LinkOptions } from '../cover-options.ts';
import { addStandings, helloOf, nodeKeyOf } from './greeting.ts';
import { TowerKnowledge } from './tower-knowledge.ts';

/**
 * Has a tower delete the node's channels, and returns whether it has confirmed that. The connection is for this alone,
 * so that it also works with a tower that refuses every cover.
 */
export async function sayFarewell(options: LinkOptions): Promise<boolean> {
  const { transport, tower, clock } = options;
  const ending = new AbortController();
  const standings: ChannelStanding[] = [];
  let connection: TowerConnection | undefined;
  const confirmed = new Promise<boolean>((resolve) => {
    const take: ConnectionTaker = (made) => {
      connection = made;
      made.send([encodeOwnMessage(helloOf(options))]);
      const onMessage = (bytes: Uint8Array): void => {
        const message = decodeOwnMessage(bytes);
        if (message.type !== 'standing') return resolve(message.type === 'covered');
        if (!addStandings(standings, message)) return;
        const knowledge = new TowerKnowledge(options);
        knowledge.compare(standings);
        made.send(knowledge.farewell().map(encodeOwnMessage));
      };
      return { onMessage, onEnd: () => resolve(false) };
    };
    transport.dial(tower.address, nodeKeyOf(options), ending.signal, take).catch(() => resolve(false));
  });
  const isConfirmed = await answerWithin(clock, ANSWER_MS, confirmed);
  ending.abort();
  await connection?.close();
  return isConfirmed === true;
}
