import { hexOf } from '../../../../protocols/hex.ts';
import { inlineSignatures, type SignatureChecker } from '../../../lightning/gossip/verify/signature-checker.ts';

/** The answers are forgotten at this many, since a mesh may gossip for years of its own time. */
const MAX_ANSWERS = 10_000;

/** Returns a checker for all nodes of a mesh. They hear the same gossip, so it checks each message only once. */
export function sharedSignatures(): SignatureChecker {
  const answers = new Map<string, Promise<boolean>>();
  return {
    areValid(claims) {
      const question = claims.flatMap(({ signature, hash, key }) => [signature, hash, key].map(hexOf)).join();
      if (answers.size >= MAX_ANSWERS) answers.clear();
      const answer = answers.get(question) ?? inlineSignatures.areValid(claims);
      answers.set(question, answer);
      return answer;
    },
    stop: () => {},
  };
}
