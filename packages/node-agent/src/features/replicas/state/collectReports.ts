/**
 * Keeps each node's latest report for the coordinator. A node does not resend an unchanged report, so an idle cluster
 * needs one small call per node and interval.
 *
 * It shares nothing with `lastReports.ts`, which fetches the same reports on demand. These requests also carry the
 * coordinator's token, its assignments and the deleted ids, so no cached report can stand in for one, and an assignment
 * must not queue behind another caller's request. A dead node's report is dropped here, while the readers of
 * `lastReports.ts` still need it.
 */
import { type Member, Membership } from "@coterie/membership"
import { Duration, Effect, FiberMap, Stream, Struct } from "effect"

import type { Settings } from "../config.ts"
import type { ReportReply, ReportRequest, Version } from "../model/nodeCalls.ts"
import type { Assignment } from "../model/records.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { type GroupReport, groupReportsOf, type NodeFacts } from "./core/ClusterState.ts"

/** What the coordinator has heard from one member. */
export interface Contact extends NodeFacts {
  /** `lacksFeature`: it is an agent without `replicas`, another kind of process, or still starting. */
  readonly state: "responds" | "unreachable" | "lacksFeature"
  /** Undefined until it has reported. */
  readonly version?: Version | undefined
  readonly groupReports?: ReadonlyMap<string, GroupReport> | undefined
  readonly keepsRecords?: boolean | undefined
}

export interface Reports {
  /** Has an entry for each member that was asked, and has not died since. */
  readonly contacts: ReadonlyMap<string, Contact>
  /** Makes the node read its replicas and the group again. */
  refresh(node: string, group: string): Effect.Effect<void>
  /** Has the node change its records. Its next report shows whether it has. */
  assign(node: string, assignments: ReadonlyArray<Assignment>): Effect.Effect<void>
}

interface CollectOptions {
  readonly nodes: NodeCalls
  /** Each call carries it, so that the nodes refuse earlier coordinators from the first report on. */
  readonly token: number | undefined
  readonly settings: Settings
  /** Undefined unless the agents keep a registry of groups. */
  readonly deleted?: (() => ReportRequest["deleted"]) | undefined
  readonly ports?: (() => ReportRequest["ports"]) | undefined
  readonly onChange: Effect.Effect<unknown>
}

export const isGone = ({ state }: Member): boolean => state === "dead" || state === "left"

/** Asks until the scope closes. */
export const collectReports = Effect.fnUntraced(function* (options: CollectOptions) {
  const { nodes, onChange, settings, token } = options
  const membership = yield* Membership
  const contacts = new Map<string, Contact>()
  const polls = yield* FiberMap.make<string>()
  const ask = Effect.fnUntraced(function* (node: string, first?: Pick<ReportRequest, "assign" | "refresh">) {
    // Assignments may fill a request.
    const lists = first?.assign === undefined ? listsOf(options) : { deleted: undefined }
    const reply = yield* Effect.result(
      nodes.report(node, {
        token,
        known: contacts.get(node)?.version,
        ...lists,
        ...first
      })
    )
    const before = contacts.get(node)
    const after =
      reply._tag === "Success"
        ? heard(node, before, reply.success)
        : ({ ...before, state: reply.failure.reason === "no_answer" ? "lacksFeature" : "unreachable" } as const)
    contacts.set(node, after)
    const isNews = after.version !== before?.version || String(after.profiles) !== String(before?.profiles)
    if (after.state !== before?.state || isNews || problemsOf(after) !== problemsOf(before)) yield* onChange
    return after.state === "responds"
  })
  const poll = Effect.fnUntraced(function* (node: string) {
    // An agent joins before its features have started, so the first retries come soon.
    for (let failures = 0; ;) {
      failures = (yield* ask(node)) ? 0 : failures + 1
      const { interval } = settings()
      yield* Effect.sleep(failures === 0 ? interval : Duration.min(interval, Duration.millis(100 * 1.5 ** failures)))
    }
  })
  const follow = Effect.fnUntraced(function* (member: Member) {
    if (isGone(member)) {
      yield* FiberMap.remove(polls, member.id)
      contacts.delete(member.id)
    } else yield* FiberMap.run(polls, member.id, poll(member.id))
    yield* onChange
  })
  const changes = yield* Stream.toQueue(membership.changes, { capacity: 1024 })
  yield* Effect.forEach(yield* membership.members, follow)
  yield* Effect.forkScoped(Stream.runForEach(Stream.fromQueue(changes), ({ member }) => follow(member)))
  return {
    contacts,
    refresh: (node, refresh) => Effect.asVoid(ask(node, { refresh })),
    assign: (node, assign) => Effect.asVoid(ask(node, { assign }))
  } satisfies Reports
})

const listsOf = (options: CollectOptions) => {
  const deleted = options.deleted?.()
  const ports = options.ports?.()
  return { deleted, ...(ports && { ports }) }
}

const problemsOf = (contact: Contact | undefined) =>
  JSON.stringify([contact?.denied, contact?.forwarder?.problems, contact?.storage])

/** Calls overlap, so a reply may be older than the report that is kept. */
const heard = (node: string, before: Contact | undefined, { report, version, ...now }: ReportReply): Contact => {
  const isOlder = before?.version?.run === version.run && before.version.sequence >= version.sequence
  if (report === undefined || isOlder)
    return { ...before, state: "responds", cpu: undefined, storage: undefined, ...now }
  const facts = Struct.omit(report, ["admitted", "intents", "records", "replicas", "retired"])
  const groupReports = groupReportsOf(node, report)
  const keepsRecords = report.records !== undefined
  return { state: "responds", ...now, ...facts, version, groupReports, keepsRecords }
}
