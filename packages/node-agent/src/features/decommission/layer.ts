/** Starts the feature `decommission`. Every agent takes requests, and hands them to the agent that leads. */
import { Effect, Layer } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Overrides } from "../drain/Overrides.ts"
import { valkeyOptions } from "../slots/balance/valkeyOptions.ts"
import { valkeyEngine } from "../slots/config.ts"
import type { DecommissionConfig } from "./config.ts"
import { makeGroupDelegates } from "./groupDelegates.ts"
import { serveDecommissions } from "./handlers.ts"
import { makeLeaderRequests } from "./leaderRequests.ts"
import { makeLedger } from "./Ledger.ts"
import { MemberDrivers } from "./MemberDrivers.ts"

/** Fails with `AgentFailed` where the agents keep no overrides, as an operation could not be stored. */
export const decommissionLayer = (config: DecommissionConfig) =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      const decisions = yield* Effect.mapError((yield* Overrides).required, unusable)
      const { election } = yield* AgentElection
      const changeIntent = decisions.changeIntent?.bind(decisions)
      if (election === undefined || changeIntent === undefined)
        return yield* unusable("the agents keep no overrides")
      yield* serveDecommissions(yield* makeLeaderRequests(makeLedger(changeIntent), election))
    })
  ).pipe(
    Layer.provide(
      Layer.effect(MemberDrivers, Effect.all({ groups: makeGroupDelegates, valkey: openValkey(config) }))
    )
  )

const unusable = (detail: string) => new AgentFailed({ key: "decommission.enabled", detail })

const openValkey = Effect.fnUntraced(function* (config: DecommissionConfig) {
  const engine = valkeyEngine(config)
  if (engine === undefined || config.rebalancer === undefined) return undefined
  const { makeValkeyMembers } = yield* Effect.promise(() => import("@coterie/rebalancer/members/valkey"))
  return yield* Effect.mapError(
    makeValkeyMembers(yield* valkeyOptions(engine, config.rebalancer)),
    ({ message }) => new AgentFailed({ key: engine.path.join("."), detail: message })
  )
})
