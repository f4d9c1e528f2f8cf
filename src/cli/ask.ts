import { createInterface } from 'node:readline';

/** Asks for a line. Resolves with an empty one on Ctrl+C, Ctrl+D and the end of the input. */
export function ask(
  question: string,
  { input, output }: { readonly input: NodeJS.ReadableStream; readonly output: NodeJS.WritableStream },
): Promise<string> {
  const reader = createInterface({ input, output });
  return new Promise((resolve) => {
    reader.once('close', () => resolve(''));
    reader.question(question, (answer) => {
      resolve(answer);
      reader.close();
    });
  });
}

export const isYes = (answer: string): boolean => /^y(es)?$/i.test(answer.trim());
