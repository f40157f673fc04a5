/**
 * Lets this agent answer for every group. A group is inspected by one agent that holds a replica, and any agent may ask
 * for that.
 */
import { type EngineMember, EngineReading, type InspectOptions } from "@coterie/election"
import { driverIdOf } from "@coterie/election/rules"
import { Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { Array as Arr, Effect, flow, Schema } from "effect"

import { EngineHealth, type ReadingQuery } from "../../../engines/EngineHealth.ts"
import { gather, livingAgents } from "../../../peers/gather.ts"
import { versionLabel } from "../../../peers/memberLabels.ts"
import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import { inspectWithin, readerOf } from "../../../runtime/engines/shareReadings.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { nodeOfMember, replicasIn } from "./core/ClusterState.ts"
import { holdOfReplicas } from "./core/holds.ts"
import {
  groupsIn,
  isBlind,
  joinReadings,
  onlyOf,
  type ReportedGroup,
  reportedGroups,
  withGroupNamed
} from "./core/platformReading.ts"
import { inspectInTurn } from "./inspectInTurn.ts"
import type { LastReport, LastReports } from "./lastReports.ts"

const inspectCall = PeerCall.make({
  name: "replicas.inspect",
  request: Schema.Struct({ groups: Schema.Array(Schema.String), readsData: Schema.Boolean }),
  reply: EngineReading,
  error: Schema.String,
  timeout: "5 seconds",
  isSlow: true,
  replyBytesMax: 8_388_608
})

/** So many names fit in one request. */
const groupsPerCall = 400

/** If a group's first reader fails, the next one is asked. */
const readersMax = 2

interface ReadingHooks extends Pick<InspectOptions, "isFileDamaged"> {
  /** Sees each reading that this agent takes. */
  readonly notice: (reading: EngineReading) => Effect.Effect<void>
  readonly withHealth: (reading: EngineReading) => EngineReading
}

/**
 * Serves the other agents until the scope closes. An engine without `inspect` keeps the reading that is made of the
 * observed groups.
 */
export const readPlatform = Effect.fnUntraced(function* (
  engine: OpenEngine,
  { reportAfterProbe, reportOf }: LastReports,
  health: ReadingHooks
) {
  if (engine.session().inspect === undefined) return
  const { members, self } = yield* Membership
  const calls = yield* PeerCalls
  const { retiredMembers } = yield* Status
  const inspect = (groups: ReadonlyArray<string>, readsData: boolean) =>
    Effect.map(inspectWithin(engine.session, { readsData, groups, isFileDamaged: health.isFileDamaged }), (reading) =>
      withGroupNamed(reading, groups)
    )
  const here = ({ groups, readsData }: { groups: ReadonlyArray<string>; readsData: boolean }) =>
    Effect.mapError(Effect.tap(inspect(groups, readsData), health.notice), ({ detail }) => detail)
  yield* inspectCall.serve(calls, here)

  const ask: Ask = (reader, request) => (reader === self ? here(request) : inspectCall.call(calls, reader, request))
  const readAll = Effect.fnUntraced(function* (scope: ReadingQuery) {
    const all = yield* members
    const isThorough = scope.isThorough === true
    const { answers } = yield* gather(livingAgents(all), (node) =>
      reportOf(node, () => ({ maxAgeMillis: isThorough ? 0 : 1000 }))
    )
    const nodes = new Set(all.map(({ id }) => id))
    const reports = new Map(answers.map(({ agent, value }) => [agent, value]))
    let unread = groupsIn(reportedGroups(reports), scope, nodes)
    const parts: Array<EngineReading> = []
    for (let attempt = 0; attempt < readersMax && unread.length > 0; attempt++) {
      parts.push(...(yield* askReaders(unread, attempt, isThorough, ask)))
      const read = new Set(parts.flatMap(({ groups }) => groups.map(driverIdOf)))
      unread = unread.filter(({ group }) => !read.has(group))
    }
    const responding = answers.filter(({ value }) => value.responds).map(({ agent }) => agent)
    const retired = yield* retiredMembers
    const agents = all.filter(({ id, metadata }) => metadata[versionLabel] !== undefined && !retired.includes(id))
    const blind = agents.map(({ id }) => id).filter((id) => isBlind(reports.get(id)))
    return joinReadings(parts, unread, {
      nodes,
      blind,
      empty: [...new Set([...responding, ...blind])].filter((id) => scope.nodes?.includes(id) === true)
    })
  })
  const withHolds = Effect.fnUntraced(function* (reading: EngineReading) {
    if (reading.members.every(({ silence }) => silence === undefined)) return reading
    const living = new Set(livingAgents(yield* members))
    const explain = Effect.fnUntraced(function* (member: EngineMember) {
      const node = nodeOfMember(member.name, living)
      if (member.silence === undefined || node === undefined) return member
      const ownIn = (report: LastReport) => replicasIn(report).filter(({ name }) => name === member.name)
      const known = yield* reportOf(node, (last) => ({ maxAgeMillis: last.responds ? 1000 : 10_000 }))
      // A report in which the replica still responds is older than its stop, so the node must probe it again.
      const group = known.responds ? ownIn(known).find(({ view }) => view !== undefined)?.group : undefined
      const report = group === undefined ? known : yield* reportAfterProbe(node, group)
      const hold = report.responds ? holdOfReplicas(ownIn(report)) : undefined
      return hold === undefined ? member : { ...member, hold }
    })
    return { ...reading, members: yield* Effect.forEach(reading.members, explain, { concurrency: 16 }) }
  })
  yield* (yield* EngineHealth).setReader(engine.name, {
    ...readerOf(engine.session),
    readAll: flow(readAll, Effect.flatMap(withHolds), Effect.map(health.withHealth)),
    readRecent: flow(
      inspectInTurn(engine.session),
      Effect.tap(health.notice),
      Effect.flatMap(withHolds),
      Effect.map(health.withHealth)
    )
  })
})

type Ask = (
  reader: string,
  request: { groups: ReadonlyArray<string>; readsData: boolean }
) => Effect.Effect<EngineReading, unknown>

const askReaders = Effect.fnUntraced(function* (
  groups: ReadonlyArray<ReportedGroup>,
  attempt: number,
  readsData: boolean,
  ask: Ask
) {
  const byReader = Map.groupBy(groups, ({ readers }) => readers[attempt])
  const requests = [...byReader].flatMap(([reader, own]) =>
    reader === undefined
      ? []
      : Arr.chunksOf(
          own.map(({ group }) => group),
          groupsPerCall
        ).map((names) => ({ reader, names }))
  )
  const parts = yield* Effect.forEach(
    requests.toSorted((one, other) => (one.reader < other.reader ? -1 : 1)),
    ({ names, reader }) =>
      Effect.match(ask(reader, { groups: names, readsData }), {
        onSuccess: (reading) => [onlyOf(reading, names)],
        onFailure: () => []
      }),
    { concurrency: 16 }
  )
  return parts.flat()
})
