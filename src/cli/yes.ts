export const isYes = (answer = ''): boolean => /^y(es)?$/i.test(answer.trim());
