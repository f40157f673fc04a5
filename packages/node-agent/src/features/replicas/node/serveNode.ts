/** Serves the coordinator's calls on this node, and makes them to any node. */
import { Duration, Effect } from "effect"

import { delegate } from "../../../runtime/peers/delegate.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { hostCall, reportCall, stepCall } from "../messages.ts"
import { followOutages } from "./followOutages.ts"
import { type LocalNode, watchLocalReplicas } from "./localReplicas.ts"
import { makeOrderHandler } from "./obeyOrders.ts"
import { stepInGroup } from "./stepInGroup.ts"

export type NodeCalls = Effect.Success<ReturnType<typeof serveNode>>

/** Serves until the scope closes. */
export const serveNode = Effect.fnUntraced(function* (node: LocalNode) {
  // Without keys anyone could send these calls, so no change is accepted where `mode: act` is refused.
  const mayAct = Effect.asVoid((yield* Overrides).required)
  const local = yield* watchLocalReplicas(node, yield* Effect.isSuccess(mayAct))
  const outages = yield* followOutages(node.settings)
  const obey = yield* makeOrderHandler(node, local)
  return {
    isShunnedNow: local.isShunnedNow,
    report: yield* delegate(reportCall, (request) =>
      Effect.isSuccess(mayAct).pipe(
        Effect.flatMap((may) =>
          local.report(may ? request : { ...request, token: undefined, assign: undefined })
        ),
        Effect.map((reply) => ({ ...reply, mode: node.settings().mode, outages: outages() }))
      )
    ),
    host: yield* delegate(
      hostCall,
      (request) => Effect.andThen(mayAct, obey(request)),
      () => ({
        timeout: Duration.sum(node.settings().hostTimeout, Duration.seconds(3))
      })
    ),
    step: yield* delegate(stepCall, (request) =>
      Effect.andThen(request.token === undefined ? Effect.void : mayAct, bounded(stepInGroup(request, node)))
    )
  }
})

/** A step ends before its caller's timeout, so that it sends no change after another agent has taken over. A custom driver may also throw. */
const bounded = <A>(step: Effect.Effect<A, string>) =>
  step.pipe(
    Effect.catchDefect((defect) => Effect.fail(String(defect))),
    Effect.timeoutOrElse({
      duration: "18 seconds",
      orElse: () => Effect.fail("the engine did not respond within 18 s")
    })
  )
