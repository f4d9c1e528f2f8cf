/** The bundler defines this constant. */
declare const RUNNEL_VERSION: string;

export const packageVersion = (): string => RUNNEL_VERSION;
