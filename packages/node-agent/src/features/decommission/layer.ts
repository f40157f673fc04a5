/** Starts the feature `decommission`. Every agent takes requests, and hands them to the agent that leads. */
import { Effect, Layer } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { Overrides } from "../drain/Overrides.ts"
import { makeGroupDelegates } from "./groupDelegates.ts"
import { serveDecommissions } from "./handlers.ts"
import { makeLeaderRequests } from "./leaderRequests.ts"
import { makeLedger } from "./Ledger.ts"
import { MemberDrivers } from "./MemberDrivers.ts"

/** A remover that cannot be opened stops the start, not the first operation. */
const removingEngines = OpenEngines.use(({ all }) =>
  Effect.filter(all, ({ remover }) => Effect.map(remover, (found) => found !== undefined))
)

/** Fails with `AgentFailed` where the agents keep no overrides, as an operation could not be stored. */
export const decommissionLayer = Layer.effectDiscard(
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
    Layer.effect(MemberDrivers, Effect.all({ groups: makeGroupDelegates, removing: removingEngines }))
  )
)

const unusable = (detail: string) => new AgentFailed({ key: "decommission.enabled", detail })
