/** Starts the feature `decommission`. Every agent takes requests, and hands them to the agent that leads. */
import { Effect, Layer, Ref } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { serveNotThere } from "../../api/Routes.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"
import { termFloor } from "../../peers/agents/core/ownList.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { onReload } from "../../runtime/reload/Reloader.ts"
import { openIntents } from "../drain/intents/Intents.ts"
import { executor } from "../groups/executor.ts"
import { Groups } from "../groups/Groups.ts"
import { DecommissionGroup } from "./api.ts"
import { type decommissionSections, switchedOff } from "./config.ts"
import { makeGroupDelegates } from "./groupDelegates.ts"
import { serveDecommissions } from "./handlers.ts"
import { makeLeaderRequests } from "./leaderRequests.ts"
import { makeFence } from "./makeFence.ts"
import { MemberDrivers } from "./MemberDrivers.ts"
import { makeOperationStore } from "./OperationStore.ts"
import { serveQuorumRecovery } from "./recoverQuorum.ts"
import { serveCandidacy } from "./votes/candidacy.ts"
import { makeVoteMover } from "./votes/moveVotes.ts"

type Config = ConfigWith<typeof decommissionSections>

/**
 * While it is switched off, the agent serves dry runs only. Fails with `AgentFailed` if it is switched on where no
 * operation could run.
 */
export const decommissionLayer = (config: Config) =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      let isEnabled = false
      const prepare = yield* serve(config, () => isEnabled).pipe(Effect.catch(serveNothing))
      yield* serveQuorumRecovery(() => isEnabled)
      const prepareSwitch = Effect.fnUntraced(function* ({ decommission: { enabled } }: Config) {
        const start = enabled ? yield* prepare : Effect.void
        return Effect.andThen(
          Effect.sync(() => void (isEnabled = enabled)),
          start
        )
      })
      yield* Effect.flatten(prepareSwitch(config))
      yield* onReload(prepareSwitch)
    })
  )

/**
 * Returns what prepares the start. Fails with a sentence where the agents keep no overrides, as an operation could not
 * be stored.
 */
const serve = Effect.fnUntraced(function* (config: Config, isEnabled: () => boolean) {
  const { election, intents } = yield* openIntents
  const { all } = yield* OpenEngines
  const removing = all.filter(({ session }) => session().removal !== undefined)
  const { agents } = yield* PeerNetwork
  const fence = makeFence(election, () => termFloor(agents.current()))
  const here = { executor: yield* executor, fence }
  const primaries = Ref.get((yield* Groups).primaries)
  const drivers = { ...here, groups: yield* makeGroupDelegates(isEnabled, here), removing, primaries }
  const store = makeOperationStore(intents)
  const votes = makeVoteMover(store, election, yield* serveCandidacy(config))
  const { ask, start } = yield* makeLeaderRequests(store, election, isEnabled, votes).pipe(
    Effect.provideService(MemberDrivers, drivers)
  )
  yield* serveDecommissions(ask)
  // A driver that cannot be opened stops the start or the reload, not the first operation.
  const open = Effect.forEach(all, ({ members, remover, session }) =>
    session().groups === undefined ? remover : Effect.andThen(members, remover)
  )
  return Effect.as(open, start)
})

const serveNothing = (detail: string) =>
  Effect.as(
    serveNotThere(DecommissionGroup, switchedOff),
    Effect.fail(new AgentFailed({ key: "decommission.enabled", detail }))
  )
