/** `coterie entities` and `coterie entity`: which keys are stuck, failing or busiest, and what one key is doing. */
import type { EntityList, EntityStanding } from "@coterie/rebalancer"
import { showKey } from "@coterie/rebalancer/internal/core/showKey"
import { EntitiesReport, EntityCloseGroup, EntityReport, ShardsGroup } from "@coterie/rebalancer/internal/ShardsApi"
import { Duration, Effect, Option } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note, type Paint, printReport } from "../../../cli/print/output.ts"
import { fieldLines, printable, tableLines } from "../../../cli/print/table.ts"
import { shortDuration } from "../../../core/shortDuration.ts"
import { orOpsOf } from "./shards.ts"

const orOps = orOpsOf("ShardCluster.layer")

/** The wait for a coordinator, and then for an owner. */
const needs = Duration.seconds(10)

const ofKind = (space: Option.Option<string>) => (Option.isSome(space) ? { space: space.value } : {})

export const showEntities = Effect.fnUntraced(function* (space: Option.Option<string>, limit: number) {
  const query = { ...ofKind(space), limit, busiest: "true" as const }
  const report = yield* orOps(ask(ShardsGroup, (agent) => agent.shards.entities({ query }), needs))
  yield* printReport(EntitiesReport, report, (paint) =>
    [
      ...report.kinds.map((kind) => describeKind(kind, report, paint)),
      ...(report.unread.length === 0 ? [] : [report.unread.map((unread) => describeUnread(unread, paint))])
    ].flatMap((lines, index) => (index === 0 ? lines : [""].concat(lines)))
  )
  if (report.kinds.length + report.unread.length === 0)
    yield* note(`no process runs entities${Option.isSome(space) ? ` of ${printable(space.value)}` : ""}`)
})

const describeUnread = ({ node, reason, space }: EntityList["unread"][number], paint: Paint): string =>
  printable(
    `${paint.bad("not read")}: the entities of ${space}${node === undefined ? "" : ` on ${node}`}, because ${reason}`
  )

const describeKind = (
  { busiest, failing, name, open, stuck, troubled }: EntityList["kinds"][number],
  { unread }: EntityList,
  paint: Paint
): ReadonlyArray<string> => {
  const count = (number: number, what: string) => (number === 0 ? `0 ${what}` : paint.bad(`${number} ${what}`))
  const partial = unread.some(({ space }) => space === name) ? " on the owners that were read" : ""
  const table = (headings: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>) =>
    rows.length === 0 ? [] : ["", ...tableLines(headings.map(paint.strong), rows)]
  const more = stuck + failing - troubled.length
  return [
    `${paint.strong(name)}: ${open} open, ${count(stuck, "stuck")}, ${count(failing, "failing")}${partial}`,
    ...table(
      ["KEY", "OWNER", "STATE", "WAITING", "PROBLEM"],
      troubled.map(({ key, owner, problem, waiting }) => [
        showKey(key),
        owner,
        paint.bad(problem?.kind ?? ""),
        String(waiting),
        problem?.detail ?? ""
      ])
    ),
    ...(more > 0 ? [`and ${more} more`] : []),
    ...table(
      ["BUSIEST", "OWNER", "CALLS/MIN", "WAITING", "RUNNING"],
      busiest.map((entity) => [
        showKey(entity.key),
        entity.owner,
        String(entity.recentCalls),
        String(entity.waiting),
        describeRunning(entity.running.slice(0, 1)) ?? "-"
      ])
    )
  ]
}

const describeRunning = (running: EntityStanding["running"]): string | undefined =>
  running.length === 0
    ? undefined
    : running.map(({ forMs, method }) => `${method} for ${shortDuration(forMs)}`).join(", ")

interface WantedEntity {
  readonly key: string
  readonly space: Option.Option<string>
  readonly close: boolean
}

export const showEntity = Effect.fnUntraced(function* ({ close, key, space }: WantedEntity) {
  const query = { ...ofKind(space), key }
  const report = close
    ? yield* orOps(ask(EntityCloseGroup, (agent) => agent.entities.close({ query }), needs))
    : yield* orOps(ask(ShardsGroup, (agent) => agent.shards.entity({ query }), needs))
  const title = `${showKey(report.key)} of ${report.space}`
  yield* printReport(EntityReport, report, (paint) => {
    if (report.outcome === "closed")
      return [printable(`closed ${title} on ${report.owner}; its next call or alarm gets a new entity`)]
    if (report.outcome === "notOpen")
      return [printable(`${title} has no entity on ${report.owner}; if its alarm has failed, it is being tried now`)]
    return describeEntity(report, paint)
  })
  if (report.outcome === "closing")
    return yield* new CliFailure({
      code: exitCode.underWay,
      detail: `${title} is still closing. Its handlers are interrupted once they have run for handOver; if it stays so, restart the process ${printable(report.owner)}`
    })
})

const describeDeadline = (inMs: number | undefined): string => {
  if (inMs === undefined) return "none known"
  return inMs < 0 ? `${shortDuration(-inMs)} ago` : `in ${shortDuration(inMs)}`
}

const describeEntity = (entity: EntityStanding, paint: Paint): ReadonlyArray<string> => {
  const { ageMs, alarmInMs, key, lastError, owner, problem, recentCalls, running, shard, space, state, waiting } =
    entity
  const repeated = lastError !== undefined && lastError.failures > 1 ? `, ${lastError.failures} in a row` : ""
  return fieldLines({
    key: paint.strong(showKey(key)),
    owner: `${owner}, shard ${shard} of ${space}`,
    state: state === "closed" ? "no entity in memory" : state,
    problem: problem && paint.bad(`${problem.kind}: ${problem.detail}`),
    age: ageMs === undefined ? undefined : shortDuration(ageMs),
    queue: `${waiting} waiting, ${recentCalls} begun in the last minute`,
    running: describeRunning(running) ?? "nothing",
    deadline: describeDeadline(alarmInMs),
    "last error": lastError
      ? `${lastError.message} (${shortDuration(lastError.ageMs)} ago${repeated})`
      : "none in 5 min"
  })
}
