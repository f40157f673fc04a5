/** Serves the routes of the groups' life cycle. */
import { Membership } from "@coterie/membership"
import { Effect, Fiber } from "effect"

import { Caller } from "../../../api/Caller.ts"
import { EngineUnavailable, NotThere } from "../../../api/problems.ts"
import { serve } from "../../../api/Routes.ts"
import { withUpload } from "../../../api/server/uploads.ts"
import type { Coordinator } from "../coordinator/askCoordinator.ts"
import { noSuchGroup, refuse } from "../model/errors.ts"
import type { GroupChange } from "../model/responses.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { isGone } from "../state/collectReports.ts"
import { locateGroup } from "../state/core/mayServe.ts"
import type { LastReports } from "../state/lastReports.ts"
import { GroupBackupApi, GroupListApi } from "./routes.ts"

interface RequestedGroup {
  readonly replicas?: number | undefined
  readonly profile?: string | undefined
}

export const caller = Effect.map(Effect.service(Caller), ({ who }) => who.slice(0, 128))

export const asReport = ({ group, id, isDone, sentences }: GroupChange) =>
  ({ schema: "group-change/v1", group, id, isDone, sentences }) as const

export const createRequest = (
  group: string,
  { profile = "default", replicas = 3 }: RequestedGroup,
  by: string
) => ({
  group,
  replicas,
  profile,
  by
})

const asCaller = <E>(request: (by: string) => Effect.Effect<GroupChange, E>) =>
  Effect.map(Effect.flatMap(caller, request), asReport)

export const serveGroupList = Effect.fnUntraced(function* (
  coordinator: Coordinator,
  nodes: NodeCalls,
  reportOf: LastReports
) {
  const endpoints = yield* makeEndpoints(nodes, reportOf)
  const restore = yield* makeRestore(coordinator, nodes)
  yield* serve(GroupListApi, {
    create: ({ params, payload }) =>
      asCaller((by) => coordinator.create(createRequest(params.group, payload, by))),
    set: ({ params, payload }) => asCaller((by) => coordinator.resize({ ...params, ...payload, by })),
    delete: ({ params, payload }) => asCaller((by) => coordinator.delete({ ...params, ...payload, by })),
    show: ({ params }) =>
      Effect.map(coordinator.show(params.group), (record) => ({ schema: "group/v1" as const, ...record })),
    endpoints: ({ params }) =>
      Effect.map(endpoints(params.group), (found) => ({ schema: "group-endpoints/v1" as const, ...found }))
  })
  yield* serve(GroupBackupApi, {
    restore: ({ params, query, request }) =>
      asCaller((by) =>
        withUpload(request, (bytes) =>
          restore({ ...createRequest(params.group, query, by), dryRun: query.dryRun === "true" }, bytes)
        )
      )
  })
  return { endpoints }
})

/** The node that receives a backup takes the first replica, so that the file travels only once. */
const makeRestore = Effect.fnUntraced(function* (coordinator: Coordinator, nodes: NodeCalls) {
  const [{ self }, scope] = [yield* Membership, yield* Effect.scope]
  return Effect.fnUntraced(function* (
    request: Parameters<Coordinator["create"]>[0],
    bytes: AsyncIterable<Uint8Array>
  ) {
    const { order, ...change } = yield* coordinator.create({ ...request, backupAt: self })
    if (order === undefined) return change
    const tell = (hasFailed: boolean) =>
      coordinator.restored({ group: order.group, id: order.spec.id, hasFailed })
    const restoring = nodes.restore(order, bytes).pipe(
      Effect.mapError((why) => refuse(`nothing was restored: ${why}`)),
      Effect.onError(() => Effect.ignore(tell(true))),
      // The next coordinator finds the replica by itself.
      Effect.tap(() => Effect.catchTag(tell(false), "LeaderUnavailable", () => Effect.void))
    )
    // A caller that leaves ends the upload, and the coordinator must still learn of that.
    const warnings = yield* Fiber.join(yield* Effect.forkIn(restoring, scope))
    return { ...change, sentences: [...change.sentences, ...warnings] }
  })
})

/** However many clients ask, a node is asked at most this often. */
const maxAgeMillis = 250

const makeEndpoints = Effect.fnUntraced(function* (nodes: NodeCalls, reportOf: LastReports) {
  const { members } = yield* Membership
  return Effect.fnUntraced(function* (group: string) {
    const reports = yield* Effect.forEach(
      yield* members,
      (member) =>
        Effect.map(
          reportOf(member.id, ({ responds }) => ({
            maxAgeMillis: isGone(member) ? Infinity : responds ? maxAgeMillis : 4 * maxAgeMillis
          })),
          ({ groupReports, responds }) => ({
            replicas: groupReports.get(group)?.replicas ?? [],
            isCurrent: responds && !isGone(member)
          })
        ),
      { concurrency: "unbounded" }
    )
    const located = locateGroup(reports, nodes.deletedIds())
    if (located._tag !== "found") {
      if (located._tag === "founding")
        return yield* new EngineUnavailable({ detail: `group ${group} is still being created` })
      return yield* reports.every(({ isCurrent }) => isCurrent)
        ? noSuchGroup(group)
        : new NotThere({ detail: `no node that responds has a replica of group ${group}` })
    }
    if (located.voters.length === 0)
      return yield* new EngineUnavailable({
        detail: `no voter of group ${group} runs on a node that responds; coterie why replicas ${group} says more`
      })
    const all = located.voters.map(({ follows, name, node, url }) => ({
      node,
      name,
      url,
      isLeader: follows === name
    }))
    const endpoints = all.toSorted(
      (one, other) => +other.isLeader - +one.isLeader || (one.name < other.name ? -1 : 1)
    )
    return { group, id: located.id, endpoints }
  })
})
