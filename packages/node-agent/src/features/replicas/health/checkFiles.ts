/** Lets an inspection on any node have a replica's own host check its file, where the engine refuses to. */
import { Membership, PeerCall } from "@coterie/membership"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Effect, Schema } from "effect"

import { toSentence } from "../../../hosting/replicaFailure.ts"
import { delegate } from "../../../peers/delegate.ts"
import { livingAgents } from "../../../peers/gather.ts"
import { isSame } from "../model/core/Named.ts"
import { named } from "../model/records.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"

const checkFileCall = PeerCall.make({
  name: "replicas.checkFile",
  request: Schema.Struct(named),
  reply: Schema.Struct({ isDamaged: Schema.optional(Schema.Boolean) }),
  error: Schema.String,
  timeout: "5 seconds",
  isSlow: true
})

/** Serves until the scope closes. Returns the `isFileDamaged` of an inspection. */
export const serveFileChecks = Effect.fnUntraced(function* ({ host }: LocalNode, { observed }: NodeCalls) {
  const { members } = yield* Membership
  const checkAt = yield* delegate(
    checkFileCall,
    Effect.fnUntraced(function* (wanted) {
      const replica = observed().find(isSame(wanted))
      return { isDamaged: replica && (yield* toSentence(host.isFileDamaged(replica))) }
    })
  )
  return Effect.fnUntraced(
    function* (name: string, group: string) {
      const node = nodeOfReplica(name, new Set(livingAgents(yield* members)))
      return node === undefined ? undefined : (yield* checkAt(node, { group, name })).isDamaged
    },
    Effect.orElseSucceed(() => undefined)
  )
})
