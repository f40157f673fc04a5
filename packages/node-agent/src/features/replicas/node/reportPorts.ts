/** Tells the host which ports the groups have, and reports the ports that it serves. */
import { Effect } from "effect"

import type { RuntimeConfig } from "../../../config/runtimeConfig.ts"
import type { ReportReply, ReportRequest } from "../model/nodeCalls.ts"
import type { LocalNode } from "./localReplicas.ts"

export const reportPorts = Effect.fnUntraced(
  function* (
    { host: { forwarder }, store }: LocalNode,
    { ports: reserved, token = 0 }: ReportRequest,
    { api, peer }: RuntimeConfig
  ) {
    if (forwarder === undefined) return {}
    if (reserved !== undefined && !store.isDeposed(token))
      yield* Effect.ignore(Effect.timeout(forwarder.reserve(reserved), "1 second"))
    const { ports, ...place } = yield* Effect.timeout(forwarder.status, "1 second")
    const open = ports.filter(({ isOpen }) => isOpen).map(({ port }) => port)
    const problems = ports.flatMap(({ group, port, problem }) =>
      problem === undefined ? [] : { group, port, problem }
    )
    const agentPorts = [api.ops, api.probes, peer.listen].flatMap((one) => one?.port ?? [])
    return { forwarder: { ...place, agentPorts, open, problems } }
  },
  Effect.orElseSucceed((): Pick<ReportReply, "forwarder"> => ({}))
)
