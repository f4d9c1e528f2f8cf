import type { FastifyInstance } from 'fastify';
import type { Answerer } from '../../api/answerer.ts';
import { gatherInput } from '../../api/http-input.ts';
import type { MethodSpec } from '../../api/method.ts';
import { Hangup } from '../../common/hangup.ts';
import { contract, type Contract, type MethodName } from '../../features/all/contract.ts';

/** Offers a method of the contract as an HTTP route. */
export function addRoute(app: FastifyInstance, name: MethodName, answerer: Pick<Answerer<Contract>, 'answer'>): void {
  const spec: MethodSpec = contract[name];
  app.route({
    method: spec.http.method,
    url: spec.http.path.replace(/\{(\w+)\}/g, ':$1'),
    config: { needs: spec.needs, operation: name },
    ...(spec.http.bodyLimitBytes !== undefined && { bodyLimit: spec.http.bodyLimitBytes }),
    handler(request, reply) {
      const hangup = new Hangup();
      reply.raw.on('close', () => hangup.announce());
      const { json, problems } = gatherInput(spec, request);
      return answerer.answer({ name, json, problems, caller: request.caller, hangup });
    },
  });
}
