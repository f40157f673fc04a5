/** Starts the feature `decommission`. Every agent takes requests, and hands them to the agent that leads. */
import type { ValkeyMembers } from "@coterie/rebalancer/members/valkey"
import { Effect, Layer } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { followLogin } from "../../runtime/engines/followLogin.ts"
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
  const { rebalancer } = config
  if (engine === undefined || rebalancer === undefined) return undefined
  const { makeValkeyMembers } = yield* Effect.promise(() => import("@coterie/rebalancer/members/valkey"))
  const key = engine.path.join(".")
  const current = yield* followLogin(config, key, (now) =>
    Effect.flatMap(valkeyOptions(valkeyEngine(now) ?? engine, rebalancer), (options) =>
      Effect.mapError(makeValkeyMembers(options), ({ message }) => new AgentFailed({ key, detail: message }))
    )
  )
  return {
    read: (seeds) => current().read(seeds),
    send: (command) => current().send(command)
  } satisfies ValkeyMembers
})
