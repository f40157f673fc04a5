/** Checks every permission that a handover needs, before anything is paused. It changes nothing. */
import { listed } from "@coterie/election/rules"
import { Effect } from "effect"

import { HandOverFailed } from "../../HandOver.ts"
import { checkRights, need, type Precheck } from "../../valkey/driver/checkRights.ts"
import { explainCommandFailure } from "../../valkey/driver/core/refusals.ts"
import type { Connections } from "./connections.ts"
import { type Permissions, toCoordinate, toPause, toRelease } from "./core/permissions.ts"
import { downAfterMillisMin, type Plan } from "./core/planHandOver.ts"

/** Either the Sentinel coordinates the failover, or Coterie pauses the primary and later demotes it with this command. */
export type Method = { readonly isCoordinated: true } | { readonly isCoordinated: false; readonly demotion: string }

const refuse = (detail: string) => new HandOverFailed({ kind: "refused", detail })

const isGranted = ({ blockers, unchecked }: Precheck): boolean => blockers.length + unchecked.length === 0

/** The candidates are checked too, because a restart may hand the role on or back. */
const check = (
  { toServer }: Connections,
  { candidates, primary }: Plan,
  user: string | undefined,
  permissions: Permissions
) =>
  checkRights(
    toServer,
    [primary, ...candidates].flatMap(({ address }) =>
      Object.entries(permissions).map(([right, command]) => need(address, user, right, command))
    )
  )

/** Prefers the coordinated failover, which does not depend on this process. */
export const chooseMethod = Effect.fnUntraced(function* (
  connections: Connections,
  plan: Plan,
  acceptsUnchecked: boolean
): Effect.fn.Return<Method, HandOverFailed> {
  const { canCoordinate, sentinelUser } = plan
  yield* requireFailoverRight(connections, plan)
  const isCoordinated =
    canCoordinate &&
    sentinelUser !== undefined &&
    isGranted(yield* check(connections, plan, sentinelUser, toCoordinate)) &&
    isGranted(yield* check(connections, plan, connections.options.username, toRelease))
  return isCoordinated
    ? { isCoordinated }
    : { isCoordinated, demotion: yield* checkOwnPause(connections, plan, acceptsUnchecked) }
})

/** Where `ACL DRYRUN` works, a command that it cannot check does not exist. */
const showsRenaming = ({ candidates, primary }: Plan): boolean =>
  [primary, ...candidates].every(({ answer }) => answer.sentinelUser !== undefined) ||
  primary.answer.renamed?.includes("CLIENT") === true

/** Returns the command that demotes the primary. */
const checkOwnPause = Effect.fnUntraced(function* (connections: Connections, plan: Plan, acceptsUnchecked: boolean) {
  const { downAfterMillis, name } = plan
  const own = (permissions: Permissions) => check(connections, plan, connections.options.username, permissions)
  if (downAfterMillis < downAfterMillisMin)
    return yield* refuse(
      `down-after-milliseconds of ${name} is ${downAfterMillis}, so the Sentinels could take the paused primary for dead; run SENTINEL SET ${name} down-after-milliseconds 5000 on each`
    )
  const [pause, rewrite, byNewName, byOldName] = yield* Effect.all([
    own(toPause),
    own({ "+config|rewrite": "CONFIG REWRITE" }),
    own({ "+replicaof": "REPLICAOF NO ONE" }),
    own({ "+slaveof": "SLAVEOF NO ONE" })
  ])
  const usesOldName = !isGranted(byNewName) && isGranted(byOldName)
  const demotion = usesOldName ? byOldName : byNewName
  const [blocker] = [pause, demotion, rewrite].flatMap(({ blockers }) => blockers)
  if (blocker !== undefined) return yield* refuse(`${blocker.problem}; ${blocker.remedy}`)
  const lacks = [...(isGranted(pause) ? [] : ["CLIENT"]), ...(isGranted(demotion) ? [] : ["REPLICAOF"])]
  const remedy =
    isGranted(pause) && byOldName.unchecked.length === 0
      ? "grant the user +slaveof instead"
      : "restrict commands with ACLs instead"
  if (lacks.length > 0 && showsRenaming(plan))
    return yield* refuse(`a handover needs ${listed(lacks)}, which a server of ${name} has renamed; ${remedy}`)
  if (lacks.length > 0 && !acceptsUnchecked)
    return yield* refuse(
      `could not check the permissions for a handover of ${name}; that needs Redis 7 or later and +acl|dryrun; --accept-unchecked skips this check`
    )
  return usesOldName ? "SLAVEOF" : "REPLICAOF"
})

/** A Sentinel checks the right before it looks the name up, and no primary has an empty name. */
const requireFailoverRight = ({ toSentinel }: Connections, { sentinel }: Plan) =>
  Effect.catchTag(toSentinel(sentinel, "SENTINEL FAILOVER", ""), "ValkeyCommandFailed", (failure) =>
    failure.detail.startsWith("ERR No such")
      ? Effect.void
      : new HandOverFailed({
          kind: failure.isRefusal ? "refused" : "notNow",
          detail: explainCommandFailure(failure)
        })
  )
