import { toMsat, toSatFloor, type Msat } from '../../../protocols/units.ts';
import { unlessDamaged } from '../../common/storage/damaged-rows.ts';
import type { Budget } from '../../lightning/payments/budgets/budget.ts';
import type { Input, NodeApi, Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { mapped, sliced } from '../long-lists.ts';
import type { NewToken } from '../tokens/token-store.ts';
import type { Token } from '../tokens/token.ts';

type TokenView = Output<'revoketoken'>;

/** The API's methods for restricted tokens. */
export function tokensApi(node: ApiNode): Pick<NodeApi, 'createtoken' | 'tokens' | 'showtoken' | 'revoketoken'> {
  const { tokens, options } = node;
  return {
    createtoken: async (input) => {
      const { token, secret } = tokens.create(newTokenOf(input, options.clock.now()));
      return { ...tokenView(node, token), token: secret };
    },
    tokens: async () => ({ tokens: await sliced(mapped(tokens.list(), (token) => tokenView(node, token))) }),
    showtoken: async (_, caller) => ({ all: caller === undefined, ...(caller && { token: tokenView(node, caller) }) }),
    revoketoken: async ({ token }) => tokenView(node, tokens.revoke(token)),
  };
}

export function newTokenOf(input: Input<'createtoken'>, nowMs: number): NewToken {
  const { name, can, budgetSat, per = 'total', topics, expirySeconds } = input;
  return {
    name,
    can: [...new Set(can)],
    budget: budgetSat === undefined ? undefined : { amountMsat: toMsat(budgetSat), per },
    topics: topics && [...new Set(topics)],
    expiresAtMs: expirySeconds === undefined ? undefined : nowMs + expirySeconds * 1_000,
  };
}

export function tokenView({ payments, options }: ApiNode, token: Token): TokenView {
  const { id, name, can, budget, topics, createdAtMs, expiresAtMs } = token;
  return {
    id,
    name,
    can: [...can],
    ...(token.hasFullAccess === true && { fullAccess: true }),
    ...(budget && { budget: budgetView(budget, unlessDamaged(() => payments.spentMsat(token)) ?? budget.amountMsat) }),
    ...(topics && { topics: [...topics] }),
    createdAt: Math.floor(createdAtMs / 1_000),
    ...(expiresAtMs !== undefined && { expiresAt: Math.floor(expiresAtMs / 1_000) }),
    expired: expiresAtMs !== undefined && options.clock.now() >= expiresAtMs,
  };
}

function budgetView({ amountMsat, per }: Budget, spentMsat: Msat): NonNullable<TokenView['budget']> {
  const leftMsat = amountMsat - spentMsat;
  return { budgetSat: toSatFloor(amountMsat), per, spentMsat, leftMsat: leftMsat > 0n ? leftMsat : 0n };
}
