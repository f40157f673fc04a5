/** `coterie shards` and `coterie shard`: where the shards of users' processes are, and why. */
import type { ShardArrival, ShardList, ShardPlace, ShardSpace } from "@coterie/rebalancer"
import { ShardListReport, ShardReport, ShardsReport } from "@coterie/rebalancer/internal/ShardsApi"
import { ShardsGroup } from "@coterie/rebalancer/internal/ShardsApi"
import { Effect, Option } from "effect"

import { type Agent, ask, ifNothingAnswers } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode, usageError } from "../../../cli/exit.ts"
import { note, type Paint, printReport } from "../../../cli/print/output.ts"
import { printable, tableLines } from "../../../cli/print/table.ts"
import { shortDuration } from "../../../core/shortDuration.ts"
import { copyCells, copyHeadings, describeCopies, describeWaits, otherCopies, summarizeCopies } from "./copies.ts"

/** A program with shards answers too, so the user may have no agent. */
export const orOpsOf = (entrance: string) =>
  ifNothingAnswers(
    (endpoint) =>
      `no process answers at ${endpoint}; give ${entrance} the option ops, such as ops: 7480, or set another address with --endpoint or COTERIE_ENDPOINT`
  )

const askShards = <A, E extends { readonly _tag: string; readonly message: string }>(
  question: (agent: Agent<typeof ShardsGroup>) => Effect.Effect<A, E>
) => orOpsOf("runShards or ShardCluster.layer")(ask(ShardsGroup, question))

/** `coterie shards`: the processes of every name; with a name each of its shards, or the hottest. */
export const showShards = Effect.fnUntraced(function* (name: Option.Option<string>, isHot: boolean) {
  if (Option.isNone(name) && !isHot) return yield* showKinds
  const kind = Option.isSome(name) ? name.value : yield* onlyKind
  const listed = yield* isHot ? listHottest(kind) : listAll(kind)
  const report = { schema: "shard-list/v1" as const, ...listed }
  yield* printReport(ShardListReport, report, (paint) => [
    ...describeCollecting(listed.space),
    ...describeShards(listed, isHot, paint)
  ])
})

const showKinds = Effect.gen(function* () {
  const report = yield* askShards((agent) => agent.shards.spaces())
  yield* printReport(ShardsReport, report, (paint) =>
    report.spaces.flatMap((kind, index) => [
      ...(index === 0 ? [] : [""]),
      ...describeKind(kind, paint),
      ...describeFailing(kind, paint),
      ...describeWaits(kind, paint),
      "",
      ...describeArrivals(kind.arrivals, paint)
    ])
  )
  if (report.spaces.length === 0) yield* note("no process runs shards, or none has reported to a new coordinator yet")
})

const onlyKind = Effect.gen(function* () {
  const { spaces } = yield* askShards((agent) => agent.shards.spaces())
  const [first, second] = spaces
  if (first !== undefined && second === undefined) return first.name
  const names = spaces.map(({ name }) => name).join(", ")
  return yield* new CliFailure({
    code: exitCode.usage,
    detail: first === undefined ? "no process runs shards" : `say which shards you mean: ${names}`
  })
})

/** How many of the hottest shards are shown. */
const hotMax = 20

const listHottest = (kind: string) =>
  askShards((agent) => agent.shards.list({ params: { space: kind }, query: { order: "hottest", limit: hotMax } }))

/** The most that one answer holds. */
const partMax = 1000

const listAll = Effect.fnUntraced(function* (kind: string) {
  const shards: Array<ShardPlace> = []
  for (;;) {
    const query = { from: shards.length, limit: partMax }
    const part = yield* askShards((agent) => agent.shards.list({ params: { space: kind }, query }))
    shards.push(...part.shards)
    if (part.shards.length < partMax) return { space: part.space, shards } satisfies ShardList
  }
})

/** A shard as the command line names it; with `isNumber` the key is the number of a shard. */
export interface WantedShard {
  readonly key: string
  readonly isNumber: boolean
  readonly space: Option.Option<string>
}

/** Finds the shard and what is known of it. */
export const findShard = Effect.fnUntraced(function* ({ isNumber, key, space }: WantedShard) {
  if (isNumber && !/^\d{1,7}$/.test(key)) return yield* usageError(`${key} is not a shard number`)
  const query = {
    ...(isNumber ? { shard: Number(key) } : { key }),
    ...(Option.isSome(space) ? { space: space.value } : {})
  }
  return yield* askShards((agent) => agent.shards.explain({ query }))
})

export const showShard = Effect.fnUntraced(function* (wanted: WantedShard) {
  const report = yield* findShard(wanted)
  yield* printReport(ShardReport, report, (paint) => [
    `${paint.strong(`${report.space} ${report.shard}`)}: ${report.owner ?? paint.bad("no owner")} for ${shortDuration(report.ageMs)}`,
    ...report.sentences.map(printable),
    ...describeCopies(report, paint)
  ])
})

/** How many shards cannot run now: they have no owner, or their owner is unreachable and its leases have not expired. */
export const describeMissing = (
  unowned: number,
  processes: ReadonlyArray<Pick<ShardSpace["processes"][number], "condition" | "shards">>
): string | undefined => {
  const held = processes.filter(({ condition }) => condition === "suspect").reduce((sum, { shards }) => sum + shards, 0)
  const parts = [
    ...(unowned === 0 ? [] : [`${unowned} have no owner`]),
    ...(held === 0 ? [] : [`${held} are held for unreachable processes`])
  ]
  return parts.length === 0 ? undefined : parts.join(", ")
}

/** Warns that the picture may be incomplete. */
export const describeCollecting = ({ collectingMs }: Pick<ShardSpace, "collectingMs">): ReadonlyArray<string> =>
  collectingMs === undefined
    ? []
    : [
        `the coordinator is new and is collecting reports for up to ${shortDuration(collectingMs)} more; processes and owners may be missing here`
      ]

const describeState = ({ capacity, condition, isFailing }: ShardSpace["processes"][number], paint: Paint): string => {
  if (condition === "suspect") return paint.bad(condition)
  if (capacity === 0) return "client"
  return condition === "active" && isFailing === true ? paint.bad("failing") : condition
}

/** Rounded up, so that a single failure shows. */
const describeFailedCalls = ({ recentCalls }: ShardSpace["processes"][number], paint: Paint): string => {
  if (recentCalls === undefined) return ""
  const { failed, handled } = recentCalls
  const text = `${Math.ceil((100 * failed) / handled)}% of ${handled}`
  return failed === 0 ? text : paint.bad(text)
}

/** One line about all shards of a name, then a table of the processes. */
const describeKind = (kind: ShardSpace, paint: Paint): ReadonlyArray<string> => {
  const { dimensions, failing, moving, name, processes, shards, unowned } = kind
  const measured = dimensions.filter((dimension) => dimension !== "shards")
  const missing = describeMissing(unowned, processes)
  const hasFailedCalls = processes.some(({ recentCalls }) => (recentCalls?.failed ?? 0) > 0)
  const rowOf = (process: ShardSpace["processes"][number]) => [
    process.node,
    describeState(process, paint),
    String(process.shards),
    ...measured.map((dimension) => shortNumber(process.loads[dimensions.indexOf(dimension)] ?? 0)),
    ...copyCells(kind, process, paint),
    ...(hasFailedCalls ? [describeFailedCalls(process, paint)] : [])
  ]
  return [
    `${paint.strong(name)}: ${shards} shards, ${missing === undefined ? "all have an owner" : paint.bad(missing)}${moving === 0 ? "" : `, ${moving} moving`}${failing === undefined ? "" : `, ${paint.bad(`${failing.count} failing`)}`}${summarizeCopies(kind, paint)}`,
    ...describeCollecting(kind),
    ...tableLines(
      [
        "PROCESS",
        "STATE",
        "SHARDS",
        ...measured.map((dimension) => dimension.toUpperCase()),
        ...copyHeadings(kind),
        ...(hasFailedCalls ? ["FAILED CALLS"] : [])
      ].map(paint.strong),
      processes.map(rowOf)
    )
  ]
}

/** The shards whose work keeps failing, after an empty line. */
const describeFailing = ({ failing }: ShardSpace, paint: Paint): ReadonlyArray<string> => {
  if (failing === undefined) return []
  const { count, shards } = failing
  return [
    "",
    ...tableLines(
      ["FAILING", "OWNER", "FAILURES", "LAST ERROR"].map(paint.strong),
      shards.map(({ failures, lastError, owner, shard }) => [
        paint.bad(String(shard)),
        owner,
        String(failures),
        lastError
      ])
    ),
    ...(count > shards.length ? [`and ${count - shards.length} more`] : [])
  ]
}

/** What came where of late, and why. */
const describeArrivals = (arrivals: ReadonlyArray<ShardArrival>, paint: Paint): ReadonlyArray<string> =>
  tableLines(
    ["SINCE", "OWNER", "SHARDS", "WHY"].map(paint.strong),
    arrivals.map(({ ageMs, count, owner, reason, shards }) => [
      shortDuration(ageMs),
      owner ?? paint.bad("none"),
      `${shards.join(",")}${count > shards.length ? ` and ${count - shards.length} more` : ""}`,
      reason
    ])
  )

const describeShards = (
  { shards, space: { copies, dimensions } }: ShardList,
  isHot: boolean,
  paint: Paint
): ReadonlyArray<string> => {
  const loads = isHot ? dimensions : []
  return tableLines(
    [
      "SHARD",
      "OWNER",
      "SINCE",
      "NEXT",
      ...(copies ? ["COPIES"] : []),
      ...loads.map((dimension) => dimension.toUpperCase()),
      "WHY"
    ].map(paint.strong),
    shards.map((shard) => [
      String(shard.shard),
      shard.owner ?? paint.bad("none"),
      shortDuration(shard.ageMs),
      shard.next ?? "-",
      ...(copies ? [otherCopies(shard, paint)] : []),
      ...loads.map((_, index) => shortNumber(shard.loads[index] ?? 0)),
      shard.failing === undefined
        ? shard.reason
        : `${shard.reason}; ${paint.bad(shard.failing.failures === 0 ? "stuck" : `failing (${shard.failing.failures})`)}: ${shard.failing.lastError}`
    ])
  )
}

const shortNumber = (value: number): string => String(Number(value.toPrecision(3)))
