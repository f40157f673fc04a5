/**
 * The Valkey Cluster as `coterie engine` shows it and `status` judges it, with what only an agent knows: its drains and
 * pins.
 */
import { applyRules } from "@coterie/election/rules"
import { Duration, Effect, Metric } from "effect"

import { sentencesOf } from "../../core/sentencesOf.ts"
import { EngineHealth, type EngineReader, type EngineReport } from "../../engines/EngineHealth.ts"
import { makeHostResolver } from "../../engines/resolveHosts.ts"
import { slotCount } from "../../engines/valkey/driver/core/slots.ts"
import { clusterReading } from "../../engines/valkey/driver/valkey.ts"
import {
  clusterTable,
  isDown,
  rowsOf,
  type ShardRow,
  withMarks
} from "../../engines/valkey/health/core/clusterTable.ts"
import { rearrange } from "../../engines/valkey/health/core/rearrange.ts"
import { shardReport } from "../../engines/valkey/report/shardReport.ts"
import { Overrides } from "../drain/Overrides.ts"
import { lostPinNote, slotRules } from "./core/rules.ts"
import { lostPins } from "./core/slotPins.ts"
import { Slots } from "./Slots.ts"

const label = "valkey"

/** `survey` says how old the servers' answers may be. */
const readCluster = Effect.fnUntraced(function* (survey: "survey" | "recentSurvey") {
  const { marksOf, servers } = yield* Slots
  const found = yield* Effect.mapError(servers[survey], ({ message }) => ({
    kind: "Unavailable",
    detail: `${message}; ${servers.remedy}`
  }))
  const pins = lostPins(found.shards, (yield* (yield* Overrides).current).pins)
  return { found, table: clusterTable(found, yield* marksOf(found.shards)), pins }
})

/** The shards, and the pins whose server has left. Both are empty when no server responds. */
export const clusterState = (survey: "survey" | "recentSurvey") =>
  Effect.orElseSucceed(readCluster(survey), () => ({ table: [], pins: [] }))

/** The reader for `EngineHealth`. It shares its survey with `coterie engine` and the metrics. */
export const clusterReader = Effect.map(Effect.context<Overrides | Slots>(), (services): EngineReader => {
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
})

const findingsIn = (reports: ReadonlyArray<EngineReport>) =>
  reports.filter((report) => report.label === label).flatMap(({ diagnosis }) => diagnosis.findings)

/** The field `valkey` of `/v1/store`. */
export const valkeyReport = Effect.gen(function* () {
  const [{ pins, table }, reports] = yield* Effect.all([clusterState("survey"), (yield* EngineHealth).inspect()], {
    concurrency: 2
  })
  const { notes, problems } = sentencesOf(findingsIn(reports))
  return { shards: table.map(shardReport), problems, notes: [...notes, ...pins.map(lostPinNote)] }
})

/** The findings about moves and pins. The metrics follow the same reading. */
export const slotFindings = Effect.fnUntraced(function* (survey: "survey" | "recentSurvey") {
  const inspect = (yield* EngineHealth).inspect({ maxAge: survey === "survey" ? "recent" : "any" })
  const [{ pins, table }, reports] = yield* Effect.all([clusterState(survey), inspect], {
    concurrency: 2
  })
  const ofCluster = findingsIn(reports)
  const hasOutage = table.length === 0 || ofCluster.some(({ level }) => level === "outage")
  const { problems, waits: allWaits } = yield* Slots
  // During an outage, saying that no slots move would add nothing.
  const [blocked, largeKeySlots, waits] = yield* Effect.all(
    [hasOutage ? Effect.undefined : problems.current, problems.largeKeySlots, allWaits.recent],
    { concurrency: 3 }
  )
  yield* reportSlotMetrics(table, blocked !== undefined)
  // The cluster's own findings already report open slots, and a server that refuses the agent.
  const isReported =
    ofCluster.some(({ code }) => code === "valkey.openSlots") ||
    table.flatMap(rowsOf).some(({ failure }) => failure?.isRefusal === true)
  const blockedMoves = isReported ? undefined : blocked?.sentence
  return { findings: applyRules(slotRules, { blockedMoves, waits, largeKeySlots, lostPins: pins }) }
})

const clusterUp = Metric.gauge("slots_cluster_up", {
  description: "1 while this agent can read the Valkey Cluster"
})
const unserved = Metric.gauge("slots_unserved", {
  description: "Slots without a primary that answers; absent while the cluster cannot be read"
})
const servers = Metric.gauge("slots_servers", {
  description: "Servers of the cluster, by state: up or down; absent while the cluster cannot be read"
})
const serversUp = Metric.withAttributes(servers, { state: "up" })
const serversDown = Metric.withAttributes(servers, { state: "down" })
const movesBlocked = Metric.gauge("slots_moves_blocked", {
  description: "1 while a problem keeps slots from being planned or moved"
})

/** Updates the metrics. An empty table means that the cluster cannot be read; its old figures are then removed. */
const reportSlotMetrics = Effect.fnUntraced(function* (table: ReadonlyArray<ShardRow>, areMovesBlocked: boolean) {
  yield* Metric.update(clusterUp, table.length > 0 ? 1 : 0)
  yield* Metric.update(movesBlocked, areMovesBlocked ? 1 : 0)
  if (table.length === 0) {
    for (const gauge of [unserved, serversUp, serversDown]) yield* Metric.remove(gauge)
    return
  }
  const serving = table.filter(({ primary }) => primary?.isOnline === true && !isDown(primary))
  yield* Metric.update(unserved, slotCount - serving.reduce((sum, { slots }) => sum + slots, 0))
  const rows = table.flatMap(rowsOf)
  const down = rows.filter(isDown).length
  yield* Metric.update(serversUp, rows.length - down)
  yield* Metric.update(serversDown, down)
})
