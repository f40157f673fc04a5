/** Starts the feature `groups`. */
import { join } from "node:path"

import { ConsensusGroups } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { Context, Effect, Layer, Ref } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { EngineHealth } from "../../engines/EngineHealth.ts"
import { withDefaults } from "../../engines/openSession.ts"
import { type ClusterServices, PeerNetwork } from "../../peers/PeerNetwork.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { readerOf } from "../../runtime/engines/shareReadings.ts"
import { Status } from "../../runtime/status/Status.ts"
import { Workloads } from "../drain/Workloads.ts"
import { skippedRecords } from "./core/discoveryRules.ts"
import { Groups, type LocateLeaders, type ReadReplicaAges, type StoreFields } from "./Groups.ts"
import { groupWorkloads } from "./groupWorkloads.ts"
import { serveGroups } from "./handlers.ts"
import { openHistoryFile } from "./history/historyFile.ts"
import { makeLeaderHistory } from "./history/LeaderHistory.ts"
import { recordAgentLeaders } from "./history/recordLeaders.ts"
import type { LeaderPlacer } from "./LeaderPlacer.ts"
import { makePoll, type Poll } from "./observe/makePoll.ts"
import type { Primaries } from "./Primaries.ts"
import { groupProblems } from "./problems.ts"
import { groupsReport } from "./reports/groupReports.ts"
import type { GroupsReport } from "./responses.ts"
import { backendStatus } from "./status.ts"

/** Provides `Groups`, reports on them, and serves their routes. `given` replaces the drivers of `backend`. */
export const groupsLayer = (
  config: RuntimeConfig,
  given: Layer.Layer<ConsensusGroups, AgentFailed, ClusterServices> | undefined
) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const engine = given ? Context.get(yield* Layer.build(given), ConsensusGroups) : (yield* OpenEngines).groups
      const history = yield* makeLeaderHistory(
        (yield* PeerNetwork).calls,
        yield* Membership,
        yield* historyFile(config)
      )
      const placerRef = yield* Ref.make<LeaderPlacer | undefined>(undefined)
      const placer = Ref.get(placerRef)
      const poll = yield* makePoll({ engine, placer })
      yield* (yield* EngineHealth).setPoll({ read: poll.read, engines: yield* enginesWithGroups(given && engine) })
      const groups = Context.make(Groups, {
        engine,
        observe: poll.own,
        handovers: poll.handovers,
        history,
        report: Effect.flatMap(poll.ownNow, (own) => groupsReport(own, engine?.engine, placer)),
        placer,
        setPlacer: (next) => Effect.andThen(Ref.set(placerRef, next), poll.forget),
        replicaAges: yield* Ref.make<ReadReplicaAges | undefined>(undefined),
        primaries: yield* Ref.make<Primaries | undefined>(undefined),
        locateLeaders: yield* Ref.make<LocateLeaders>(Effect.succeed),
        storeFields: yield* Ref.make<StoreFields>({})
      })
      yield* Effect.provideContext(startGroups(poll), groups)
      return groups
    })
  )

const startGroups = Effect.fnUntraced(function* (poll: Poll) {
  const { engine, report } = yield* Groups
  const status = yield* Status
  yield* status.show(backendStatus, Effect.map(report, backendReport))
  // Replaces the runtime's source, which knows nothing of the replica beside each agent.
  yield* status.reportFindings("agents", yield* groupProblems(poll))
  yield* status.reportFindings("discovery", {
    read: Effect.map(engine?.skipped ?? Effect.succeed([]), (records) => ({ findings: skippedRecords.find(records) }))
  })
  yield* status.logAtStart({ backend: engine?.engine ?? "none" })
  yield* (yield* Workloads).register(yield* groupWorkloads)
  yield* recordAgentLeaders
  yield* serveGroups
})

/** A driver that was given in code takes the place of the configured engines' readers too. */
const enginesWithGroups = Effect.fnUntraced(function* (given: ConsensusGroups["Service"] | undefined) {
  const configured = (yield* OpenEngines).all.filter(({ session }) => session().groups !== undefined)
  if (given === undefined) return configured
  const health = yield* EngineHealth
  for (const { name } of configured) yield* health.setReader(name, { read: undefined })
  yield* health.setReader(
    given.engine,
    readerOf(() => withDefaults({ groups: given }))
  )
  return [{ name: given.engine, prefix: "" }]
})

/** Undefined where this agent keeps nothing on disk. */
const historyFile = (config: RuntimeConfig) =>
  config.node.stateFolder !== undefined || config.election.strategy === "voters" || config.membership.mode === "swim"
    ? Effect.flatMap(openStateFolder(config), (folder) => openHistoryFile(join(folder, "leaders.json")))
    : Effect.undefined

const backendReport = ({ engine, groups }: GroupsReport) =>
  engine === undefined
    ? undefined
    : {
        engine,
        groups: groups.length,
        ledHere: groups.filter(({ leader, self }) => leader !== undefined && leader === self).length,
        leaderless: groups.filter(({ error, leader }) => error === undefined && leader === undefined).length,
        unreadable: groups.filter(({ error }) => error !== undefined).length
      }
