/** Serves the coordinator's calls on this node, and lets the coordinator call any node. */
import { Duration, Effect } from "effect"

import { delegate } from "../../../runtime/peers/delegate.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { makeFounder } from "../list/foundReplica.ts"
import { foundCall, lastEntryCall } from "../list/messages.ts"
import { makeDeleter } from "../list/obeyDeletions.ts"
import {
  hostCall,
  type HostRequest,
  reportCall,
  type ReportReply,
  type ReportRequest,
  stepCall
} from "../messages.ts"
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
  const { found, founding } = yield* makeFounder(node, local)
  const deleter = yield* makeDeleter(node, local, (group) => founding().includes(group))
  // An abandoned founding may turn out to have been ready, and must then grow.
  const isTooLate = ({ spec }: Pick<HostRequest, "spec">) => deleter.known().deleted.includes(spec?.id ?? "")
  const report = Effect.fnUntraced(function* (request: ReportRequest) {
    const may = yield* Effect.isSuccess(mayAct)
    const { deleted, token = 0 } = request
    if (may && deleted !== undefined && !node.ledger.isDeposed(token)) yield* deleter.hear(deleted)
    const reply = yield* local.report(may ? request : { ...request, token: undefined, assign: undefined })
    const own: ReportReply = { ...reply, mode: node.settings().mode, outages: outages() }
    if (!node.host.canFound) return own
    const profiles = yield* Effect.orElseSucceed(
      Effect.timeout(node.host.profiles, "1 second"),
      () => undefined
    )
    return { ...own, founding: founding(), ...(profiles && { profiles }) }
  })
  return {
    isShunnedNow: local.isShunnedNow,
    deletedIds: deleter.known,
    report: yield* delegate(reportCall, report),
    restore: found,
    found: yield* delegate(
      foundCall,
      (order) => Effect.andThen(mayAct, isTooLate(order) ? Effect.succeed([]) : found(order)),
      () => ({ timeout: node.settings().giveUpAfter })
    ),
    lastEntry: yield* delegate(lastEntryCall, ({ group, name }) =>
      local.list.pipe(
        Effect.map((all) => all.find((one) => one.group === group && one.name === name)),
        Effect.flatMap((replica) =>
          replica === undefined ? Effect.undefined : node.host.lastEntry(replica)
        ),
        Effect.match({ onSuccess: (last) => last ?? null, onFailure: () => null })
      )
    ),
    host: yield* delegate(
      hostCall,
      // An order for a deleted group does nothing, but a deposed coordinator must not take that for a success.
      (request) =>
        Effect.andThen(mayAct, isTooLate(request) ? node.ledger.admit(request.token) : obey(request)),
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
