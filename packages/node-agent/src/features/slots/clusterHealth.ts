/** The Valkey Cluster as `store` shows it and `status` judges it, with what only an agent knows: its drains and pins. */
import { Membership } from "@coterie/membership"
import { clusterReading } from "@coterie/rebalancer/engine/valkey"
import { Duration, Effect } from "effect"

import { clusterTable, withMarks } from "../../engines/valkey/health/core/clusterTable.ts"
import { rearrange } from "../../engines/valkey/health/core/rearrange.ts"
import { reportSlotMetrics } from "../../engines/valkey/health/slotMetrics.ts"
import { shardReport } from "../../engines/valkey/report/shardReport.ts"
import { EngineHealth, type EngineReader, type EngineReport } from "../../runtime/engines/EngineHealth.ts"
import { makeHostResolver } from "../../runtime/engines/resolveHosts.ts"
import { sentencesOf } from "../../runtime/status/core/sentencesOf.ts"
import { Overrides } from "../drain/Overrides.ts"
import { agentMarks } from "./core/agentMarks.ts"
import { explainsBlockedMoves, slotDiagnosis } from "./core/slotDiagnosis.ts"
import { lostPins } from "./core/slotPins.ts"
import { noWaits } from "./core/waitSentences.ts"
import { Slots } from "./Slots.ts"

const label = "valkey"

/** `survey` says how old the servers' answers may be. */
const readCluster = Effect.fnUntraced(function* (survey: "survey" | "recentSurvey") {
  const { servers } = yield* Slots
  if (servers === undefined)
    return yield* Effect.fail({ kind: "Unsupported", detail: "its servers are not watched" })
  const found = yield* Effect.mapError(servers[survey], ({ message }) => ({
    kind: "Unavailable",
    detail: `${message}; ${servers.remedy}`
  }))
  const { shards } = found
  const decided = yield* (yield* Overrides).current
  const marks = agentMarks({ shards, members: yield* (yield* Membership).members }, decided)
  const pins = lostPins(shards, decided.pins).map(
    ({ node, shard }) =>
      `slot ${shard} is pinned to ${node}, which has left the cluster; coterie unpin slot ${shard} removes the pin`
  )
  return { found, table: clusterTable(found, marks), pins }
})

/** The shards, which are empty when no server answers, and the notes about pins. */
export const clusterState = (survey: "survey" | "recentSurvey") =>
  Effect.orElseSucceed(readCluster(survey), () => ({ table: [], pins: [] }))

/** The reader for `EngineHealth`. It shares its survey with `store` and the metrics. */
export const clusterReader = Effect.map(
  Effect.context<Membership | Overrides | Slots>(),
  (services): EngineReader => {
    const resolveHosts = makeHostResolver()
    return {
      label,
      rearrange,
      read: readCluster("survey").pipe(
        Effect.map(({ found, table }) => clusterReading(withMarks(found, table))),
        Effect.flatMap((reading) => resolveHosts(reading, Duration.seconds(1))),
        Effect.provideContext(services)
      )
    }
  }
)

const findingsIn = (reports: ReadonlyArray<EngineReport>) =>
  reports.filter((report) => report.label === label).flatMap(({ diagnosis }) => diagnosis.findings)

/** The field `valkey` of `/v1/store`. */
export const valkeyReport = Effect.gen(function* () {
  const [{ pins, table }, reports] = yield* Effect.all(
    [clusterState("survey"), (yield* EngineHealth).fresh],
    { concurrency: 2 }
  )
  const { notes, problems } = sentencesOf(findingsIn(reports))
  return { shards: table.map(shardReport), problems, notes: [...notes, ...pins] }
})

/** The problems and notes of moves and pins, for the status. The metrics follow the same reading. */
export const slotFindings = Effect.fnUntraced(function* (survey: "survey" | "recentSurvey") {
  const { fresh, latest } = yield* EngineHealth
  const [{ pins, table }, reports] = yield* Effect.all(
    [clusterState(survey), survey === "survey" ? fresh : latest],
    { concurrency: 2 }
  )
  const hasOutage = table.length === 0 || findingsIn(reports).some(({ level }) => level === "outage")
  const slots = yield* Slots
  // That no slots move during an outage would only repeat it.
  const [moves, largeKeys, waits] = yield* Effect.all(
    [
      hasOutage ? Effect.undefined : slots.trouble,
      slots.largeKeyNotes?.() ?? Effect.succeed([]),
      slots.recentWaits ?? Effect.succeed(noWaits)
    ],
    { concurrency: 3 }
  )
  yield* reportSlotMetrics(table, moves !== undefined)
  const isNews = moves !== undefined && !explainsBlockedMoves(table, findingsIn(reports))
  const diagnosis = slotDiagnosis({
    blockedMoves: isNews ? aboutValkey(moves) : undefined,
    waits: [...new Set(waits.problems)].map(aboutValkey)
  })
  return {
    diagnosis,
    problems: diagnosis.problems.map(({ sentence }) => sentence),
    notes: [...pins, ...largeKeys, ...waits.notes.filter((note) => note !== moves)].map(aboutValkey)
  }
})

const aboutValkey = (sentence: string): string => `${label}: ${sentence}`
