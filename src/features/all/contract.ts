/** Joins what the core and all features declare. Server, OpenAPI description, client, commands and settings come from here. */
import type { z } from 'zod';
import { coreContract, type CoreContract, type NodeApi as CoreApi } from '../../api/contract.ts';
import type { Answers } from '../../api/method.ts';
import type { Tables } from '../../api/setting-values.ts';
import { alarmAdvice as coreAdvice } from '../../common/alarms/alarm-advice.ts';
import { joined, type All } from '../../common/joined.ts';
import * as contracts from '../contracts.ts';

/** What the features' contracts export under this name. */
type Declared<Key extends string> = {
  [Name in keyof typeof contracts]: (typeof contracts)[Name] extends Readonly<Record<Key, infer Part>> ? Part : never;
}[keyof typeof contracts];

const declared = <Key extends string>(key: Key): Declared<Key>[] =>
  Object.values(contracts).flatMap((each) => (each as Partial<Record<Key, Declared<Key>>>)[key] ?? []);

export type Contract = CoreContract & All<Declared<'methods'>>;
export const contract = joined('method', [coreContract, ...declared('methods')]) as Contract;

export type MethodName = keyof Contract;
export const methodNames = Object.keys(contract) as readonly MethodName[];

/** The methods that are verbs of the command line too. */
export type VerbName = {
  [Name in MethodName]: Contract[Name]['cli'] extends undefined ? never : Name;
}[MethodName];
export const verbNames = methodNames.filter((name): name is VerbName => contract[name].cli !== undefined);

/** A method's input and output as the node and the client see them: amounts are bigint. */
export type Input<Name extends MethodName> = z.output<Contract[Name]['input']>;
export type Output<Name extends MethodName> = z.output<Contract[Name]['output']>;

/** The whole API, as the server answers it. */
export type Api = Answers<Contract>;
/** The part of the API that a daemon's tower implements. */
export type TowerApi = Answers<typeof contracts.tower.methods>;
/** The part of the API that a node with all features implements. */
export type NodeApi = CoreApi & Omit<Api, keyof CoreContract | keyof TowerApi | keyof typeof contracts.lnd.methods>;

/** The features' tables of `runneld.toml`. */
export const featureSettings: All<Declared<'settings'>> = joined('table of settings', declared('settings'));

export type FeatureOptions = All<ReturnType<Declared<'optionsOf'>>>;

/** Turns the features' settings into the options of a node. */
export const featureOptionsOf = (tables: Tables<typeof featureSettings>): FeatureOptions =>
  joined(
    'option',
    declared('optionsOf').map((optionsOf) => optionsOf(tables)),
  );

/** The advice for every alarm, by its code. */
export const alarmAdvice: typeof coreAdvice & All<Declared<'alarms'>> = joined('alarm', [
  coreAdvice,
  ...declared('alarms'),
]);
export type AlarmCode = keyof typeof alarmAdvice;
