import { createInterface } from 'node:readline';

/** Asks for a line. Resolves with undefined on Ctrl+C, Ctrl+D and the end of the input. */
export function ask(
  question: string,
  { input, output }: { readonly input: NodeJS.ReadableStream; readonly output: NodeJS.WritableStream },
): Promise<string | undefined> {
  const reader = createInterface({ input, output });
  return new Promise((resolve) => {
    const giveUp = (): void => {
      output.write('\n');
      resolve(undefined);
    };
    reader.once('close', giveUp);
    reader.question(question, (answer) => {
      resolve(answer);
      reader.off('close', giveUp).close();
    });
  });
}
