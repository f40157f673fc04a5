/** Checks every right that a hand-over needs, before anything is paused. It changes nothing. */
import { Effect } from "effect"

import { checkRights, need } from "../valkey/checkRights.ts"
import { explainCommandFailure } from "../valkey/core/refusals.ts"
import { textOf } from "../valkey/core/replies.ts"
import type { Connections } from "./connections.ts"
import { downAfterMillisMin, type Plan } from "./core/planHandOver.ts"
import { HandOverError } from "./HandOverError.ts"

/** Each right with a command that takes it. */
type Rights = Readonly<Record<string, string>>

const toPause: Rights = {
  "+client|pause": "CLIENT PAUSE 1 WRITE",
  "+client|unpause": "CLIENT UNPAUSE",
  "+client|kill": "CLIENT KILL TYPE normal",
  "+replicaof": "REPLICAOF NO ONE"
}

/** A Sentinel sends these in one transaction, which fails as a whole. */
const toReconfigure: Rights = {
  "+multi": "MULTI",
  "+exec": "EXEC",
  "+config|rewrite": "CONFIG REWRITE",
  "+client|kill": "CLIENT KILL TYPE normal"
}
const toPromote: Rights = { ...toReconfigure, "+slaveof": "SLAVEOF NO ONE" }
const toCoordinate: Rights = {
  ...toReconfigure,
  "+failover": "FAILOVER",
  "+client|pause": "CLIENT PAUSE 1 WRITE"
}

const refuse = (detail: string) => new HandOverError({ kind: "refused", detail })

/** Whether the Sentinel can coordinate the fail-over, and a sentence for each thing that could not be checked. */
export const chooseMethod = Effect.fnUntraced(function* (connections: Connections, plan: Plan) {
  const { candidates, canCoordinate, downAfterMillis, name, primary } = plan
  const check = (user: string | undefined, rights: Rights, servers: Plan["candidates"]) =>
    checkRights(
      connections.toServer,
      servers.flatMap(({ address }) =>
        Object.entries(rights).map(([right, command]) => need(address, user, right, command))
      )
    )
  yield* requireFailoverRight(connections, plan)
  const user = yield* userOfSentinels(connections, plan)
  const ofSentinels = (rights: Rights, servers: Plan["candidates"]) =>
    user === undefined
      ? Effect.succeed({
          blockers: [],
          unchecked: ["the rights of the Sentinels' own user are not checked; that needs +client|list"]
        })
      : check(user, rights, servers)
  const coordinated = canCoordinate ? yield* ofSentinels(toCoordinate, [primary, ...candidates]) : undefined
  if (coordinated?.blockers.length === 0) return { isCoordinated: true, unchecked: coordinated.unchecked }

  if (downAfterMillis < downAfterMillisMin)
    return yield* refuse(
      `down-after-milliseconds of ${name} is ${downAfterMillis}, so the Sentinels could take the paused primary for dead; run SENTINEL SET ${name} down-after-milliseconds 5000 on each`
    )
  const { username } = connections.options
  const [own, rewrite, theirs] = yield* Effect.all([
    check(username, toPause, [primary]),
    check(username, { "+config|rewrite": "CONFIG REWRITE" }, [primary]),
    ofSentinels(toPromote, candidates)
  ])
  const [blocker] = [own, rewrite, theirs].flatMap(({ blockers }) => blockers)
  if (blocker !== undefined) return yield* refuse(`${blocker.problem}; ${blocker.remedy}`)
  if (own.unchecked.length > 0)
    return yield* refuse(
      `the rights for a hand-over cannot be checked on ${primary.name}; that needs Redis 7 or later, +acl|dryrun, and CLIENT and REPLICAOF under their own names`
    )
  return { isCoordinated: false, unchecked: theirs.unchecked }
})

/** A Sentinel checks the right before it looks the name up, and no primary has an empty name. */
const requireFailoverRight = ({ toSentinel }: Connections, { sentinel }: Plan) =>
  Effect.catchTag(toSentinel(sentinel, "SENTINEL FAILOVER", ""), "ValkeyCommandFailed", (failure) =>
    failure.detail.startsWith("ERR No such")
      ? Effect.void
      : new HandOverError({
          kind: failure.isRefusal ? "refused" : "notNow",
          detail: explainCommandFailure(failure)
        })
  )

/** The user as which the Sentinels log in to the servers; undefined if that cannot be read. */
const userOfSentinels = ({ toServer }: Connections, { primary }: Plan) =>
  Effect.match(toServer(primary.address, "CLIENT LIST", "TYPE", "pubsub"), {
    onSuccess: (reply) => / name=sentinel-.* user=(\S+)/.exec(textOf(reply))?.[1],
    onFailure: () => undefined
  })
