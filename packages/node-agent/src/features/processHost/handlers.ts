/** Serves `coterie accept-disk`. Any agent passes the request on to the node that it names. */
import { PeerCall } from "@coterie/membership"
import { Effect, Option, Schema } from "effect"

import { MutationRefused } from "../../api/problems.ts"
import { NamedReplicas } from "../../api/profiles.ts"
import { serve } from "../../api/Routes.ts"
import { Refused, type ReplicaFailure, toSentence } from "../../hosting/replicaFailure.ts"
import { delegate } from "../../peers/delegate.ts"
import { Overrides } from "../drain/Overrides.ts"
import { DisksApi } from "./api.ts"

const acceptCall = PeerCall.make({
  name: "host.accept-disk",
  reply: NamedReplicas,
  error: Schema.String,
  timeout: "20 seconds",
  isSlow: true,
  replyBytesMax: 1_048_576
})

/** Serves until the scope closes. */
export const serveDisks = Effect.fnUntraced(function* (
  accept: Effect.Effect<typeof NamedReplicas.Type, ReplicaFailure>
) {
  // Without keys anyone could send the call, so it is refused wherever a drain is.
  const overrides = Option.getOrUndefined(yield* Effect.serviceOption(Overrides))
  const mayAct: Effect.Effect<unknown, Refused | string> =
    overrides?.required ?? Effect.fail(new Refused({ message: "list the feature drain before processHost" }))
  const acceptAt = yield* delegate(acceptCall, () => toSentence(Effect.andThen(mayAct, accept)))
  yield* serve(DisksApi, {
    accept: ({ params: { id: node } }) =>
      Effect.mapBoth(acceptAt(node, undefined), {
        onSuccess: (lost) => ({ schema: "accepted-disk/v1" as const, node, lost }),
        onFailure: (why) =>
          new MutationRefused({
            detail:
              typeof why === "string"
                ? `${node}: ${why}`
                : `cannot ask the agent ${node}: ${why.message}; coterie replicas lists the nodes`
          })
      })
  })
})
