/** Serves the routes of the groups' life cycle. */
import { listed } from "@coterie/election/rules"
import { Effect, Predicate } from "effect"
import type { HttpServerRequest } from "effect/http"

import { Caller } from "../../../api/Caller.ts"
import { EngineUnavailable } from "../../../api/problems.ts"
import { asOf } from "../../../api/responses.ts"
import { serve } from "../../../api/Routes.ts"
import { CurrentConfig } from "../../../config/CurrentConfig.ts"
import { messageOf } from "../../../system/attempt.ts"
import type { BackupTaker } from "../backups/takeBackup.ts"
import type { Coordinator } from "../coordinator/askCoordinator.ts"
import type { CreateRequest, SetRequest } from "../model/coordinatorCalls.ts"
import { tenancyKey } from "../model/core/groupSettings.ts"
import type { Tenancy } from "../model/records.ts"
import { type EndpointsReport, type GroupChange, GroupChangeReport, type Overview } from "../model/responses.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { holdOfReplicas } from "../state/core/holds.ts"
import type { LastReports } from "../state/lastReports.ts"
import type { Tenants } from "../tenants/serveTenants.ts"
import { makeAddress, makeCheckPort } from "./address.ts"
import { makeEndpoints } from "./endpoints.ts"
import { makeRestores, withBackup } from "./restores.ts"
import { BackupFailed, GroupBackupApi, GroupListApi, ReplicasApi, UnknownField } from "./routes.ts"

interface RequestedGroup {
  readonly replicas?: number | undefined
  readonly profile?: string | undefined
}

export const createRequest = (group: string, { profile = "default", replicas = 3 }: RequestedGroup, by: string) => ({
  group,
  replicas,
  profile,
  by
})

/** Checks the request, and makes the change in the name of its caller. */
const changing = Effect.fnUntraced(function* <E>(
  request: Parameters<typeof checkFields>[0],
  known: Parameters<typeof checkFields>[1],
  make: (by: string) => Effect.Effect<GroupChange, E>
) {
  yield* checkFields(request, known)
  const { group, id, isDone, replica, sentences } = yield* make((yield* Caller).who.slice(0, 128))
  return { schema: "group-change/v1", group, id, replica, isDone, sentences } as const
})

const creationFields = ["replicas", "profile", "port", "clientCa", "maxBytes", "dryRun"]

const strictly = (...fields: Array<string>) => ({ body: [...fields, "id", "dryRun"], isStrict: true })

export const serveRoutes = Effect.fnUntraced(function* (coordinator: Coordinator) {
  const node = (yield* CurrentConfig).node.id

  yield* serve(ReplicasApi, {
    recover: ({ params, payload: { from, ...payload }, request }) =>
      changing(request, strictly("from", "replica", "again"), (by) =>
        coordinator.settle({ action: "recover", ...params, ...payload, node: from, by })
      ),
    discard: ({ params, payload, request }) =>
      changing(request, strictly("node", "replica"), (by) =>
        coordinator.settle({ action: "discard", ...params, ...payload, by })
      ),
    clearMark: ({ params, payload, request }) =>
      changing(request, { body: ["node", "dryRun"] }, (by) => coordinator.clearMark({ ...params, ...payload, by })),
    replicas: () =>
      Effect.zipWith(coordinator.overview(), asOf, (overview, at) => ({
        schema: "replicas/v1" as const,
        node,
        asOf: at,
        ...overview
      })),
    why: ({ query: { group } }) =>
      Effect.zipWith(coordinator.why(group), asOf, (sentences, at) => ({
        schema: "explain-replicas/v1" as const,
        node,
        asOf: at,
        group,
        sentences
      })),
    placement: ({ query }) =>
      Effect.map(coordinator.place(query), (replicas) => ({
        schema: "replica-placement/v1" as const,
        group: query.group,
        replicas
      }))
  })
})

export const serveGroupList = Effect.fnUntraced(function* (
  coordinator: Coordinator,
  nodes: NodeCalls & { readonly tenants: Tenants },
  reports: LastReports,
  taker: BackupTaker
) {
  const endpoints = yield* makeEndpoints(nodes, reports)
  const address = yield* makeAddress(nodes, reports)
  const checkPort = yield* makeCheckPort(reports)
  const restores = yield* makeRestores(coordinator, nodes)
  const creating = creatingWith(checkPort, coordinator, nodes.tenants)
  const holdOf = ({ group, id }: { readonly group: string; readonly id: string | undefined }) =>
    holdOfReplicas(
      reports.replicasOf(group).filter(({ node, spec }) => spec?.id === id && reports.lastOf(node)?.responds === true)
    )
  yield* serve(GroupListApi, {
    create: ({ params, payload, request }) =>
      changing(request, { body: creationFields }, (by) =>
        creating({ ...payload, ...createRequest(params.group, payload, by) }, coordinator.create)
      ),
    set: ({ params, payload, request }) =>
      changing(request, { body: ["replicas", "port", "clientCa", "maxBytes"] }, (by) =>
        Effect.andThen(checkPort(payload.port), setGroup({ ...params, ...payload, by }, coordinator, nodes.tenants))
      ),
    restore: ({ params, payload: { backup, ...payload }, request }) =>
      changing(request, strictly("backup", "again", "votersGone"), (by) =>
        restores.fromListed({ ...params, ...payload, by }, backup, request)
      ),
    delete: ({ params, payload, request }) =>
      changing(request, strictly("purge"), (by) => coordinator.delete({ ...params, ...payload, by })),
    show: Effect.fnUntraced(function* ({ params, query }) {
      const record = yield* coordinator.show(params.group)
      const details = query.details && (yield* nodes.tenants.detailsOf(record))
      return { schema: "group/v1" as const, ...record, details }
    }),
    list: () =>
      Effect.map(coordinator.overview(), ({ groups }) => ({
        schema: "platform-groups/v1" as const,
        groups: groups.map(listRow)
      })),
    backUp: ({ params, request }) =>
      checkFields(request, { body: [] }).pipe(
        Effect.andThen(Effect.all([endpoints(params.group), nodes.backupsOf(params.group)])),
        Effect.flatMap(([voters, { unreachable }]) => backUpNow(taker, voters, unreachable, holdOf(voters)))
      ),
    backups: ({ params: { group } }) =>
      Effect.map(Effect.all([restores.list(group), taker.runningOf(group)]), ([all, running]) => ({
        schema: "group-backups/v1" as const,
        group,
        ...all,
        ...(running.length > 0 && { running })
      })),
    address: ({ params }) =>
      Effect.map(address(params.group), (found) => ({ schema: "group-address/v1" as const, ...found })),
    endpoints: ({ params }) =>
      Effect.map(endpoints(params.group), (found) => ({ schema: "group-endpoints/v1" as const, ...found }))
  })
  yield* serveUploads(restores, creating)
  return { endpoints }
})

const creatingWith =
  (checkPort: Effect.Success<ReturnType<typeof makeCheckPort>>, coordinator: Coordinator, tenants: Tenants) =>
  <E, R>(
    wanted: CreateRequest & Pick<Tenancy, "clientCa" | "maxBytes">,
    create: (request: CreateRequest) => Effect.Effect<GroupChange & { readonly existed?: boolean | undefined }, E, R>
  ) =>
    Effect.gen(function* () {
      yield* checkPort(wanted.port)
      // The command may be repeated for a group that exists.
      const current = Effect.catchTag(coordinator.show(wanted.group), "NotThere", () => Effect.undefined)
      const { sentences, settings, warnings } = yield* tenants.admit(wanted.group, wanted.profile, wanted, current)
      const tenancy = { clientCa: settings.clientCa ?? undefined, maxBytes: wanted.maxBytes }
      const change = yield* create({ ...wanted, tenancy: tenancyKey(tenancy) === "" ? undefined : tenancy })
      // A group that exists already may have other settings than the request.
      return change.existed === true
        ? change
        : { ...change, sentences: [...change.sentences, ...sentences, ...warnings] }
    })

const setGroup = Effect.fnUntraced(function* (wanted: SetRequest, coordinator: Coordinator, tenants: Tenants) {
  if (wanted.clientCa === undefined && wanted.maxBytes === undefined) return yield* coordinator.resize(wanted)
  const { clientCa, profile = "default" } = yield* coordinator.show(wanted.group)
  const { settings, warnings } = yield* tenants.admit(wanted.group, profile, wanted, Effect.succeed({ clientCa }))
  const change = yield* coordinator.resize({ ...wanted, ...settings })
  const restart =
    wanted.clientCa === undefined
      ? "on etcd, the limit applies once coterie restart has restarted its replicas"
      : "its replicas keep the old CA until coterie restart restarts them"
  return { ...change, sentences: [...change.sentences, restart, ...warnings] }
})

const serveUploads = (
  restores: Effect.Success<ReturnType<typeof makeRestores>>,
  creating: ReturnType<typeof creatingWith>
) =>
  serve(GroupBackupApi, {
    restore: ({ params, query, request }) =>
      changing(request, { query: creationFields }, (by) =>
        withBackup(request, (backup) =>
          creating({ ...query, ...createRequest(params.group, query, by), dryRun: query.dryRun === "true" }, (wanted) =>
            restores.create(wanted, backup)
          )
        )
      ),
    replace: ({ params, query, request }) =>
      changing(request, { query: ["id", "again", "votersGone", "dryRun"], isStrict: true }, (by) =>
        withBackup(request, (backup) => restores.fromFile({ ...params, ...query, by }, backup, request))
      )
  })

const listRow = ({ replicas, wanted, ...group }: Overview["groups"][number]) => ({
  ...group,
  replicas: wanted,
  voters: replicas.filter(({ isUp, role }) => isUp && (role === "leader" || role === "voter")).length
})

/**
 * Takes a backup on request. It asks the nodes, so it works without a coordinator.
 *
 * Tries one voter after the other. The leader comes late, because every write waits for it. The nodes that could not
 * list their backups come last. `hold` says why the agents keep other replicas stopped.
 */
const backUpNow = Effect.fnUntraced(function* (
  { takeAt }: BackupTaker,
  { endpoints, group }: Omit<typeof EndpointsReport.Type, "schema">,
  unreachable: ReadonlyArray<string>,
  hold: string | undefined
) {
  const order = endpoints
    .toReversed()
    .toSorted((one, other) => Number(unreachable.includes(one.node)) - Number(unreachable.includes(other.node)))
  const failures = new Map<string, ReadonlyArray<string>>()
  for (const { name, node } of order) {
    const result = yield* Effect.result(takeAt(node, { group, name }))
    if (result._tag === "Success") return { schema: "group-backup/v1" as const, group, ...result.success }
    const why = messageOf(result.failure)
    failures.set(why, [...(failures.get(why) ?? []), node])
  }
  if (failures.size === 0) return yield* new EngineUnavailable({ detail: `no voter of group ${group} is running` })
  const reasons = [...failures].map(([why, nodes]) => `on ${listed(nodes.toSorted())}, ${why}`)
  return yield* new BackupFailed({
    detail: `group ${group} was not backed up: ${reasons.concat(hold ?? []).join("; ")}`
  })
})

interface KnownFields {
  /** Undefined if the body is a file. */
  readonly body?: ReadonlyArray<string>
  readonly query?: ReadonlyArray<string>
  /** The route gives up data, so it refuses every unknown name, apart from the fields of its own response. */
  readonly isStrict?: boolean
}

const asksForDryRun = ([name, value]: readonly [string, unknown]) =>
  /dry.?run|^dry$/i.test(name) && value !== false && value !== "false"

/** A caller who asks for a dry run in a way that the route does not know must not get the real thing. */
const checkFields = Effect.fnUntraced(function* (
  request: HttpServerRequest.HttpServerRequest,
  { body, isStrict = false, query = [] }: KnownFields
) {
  const json = body && (yield* Effect.orElseSucceed(request.json, () => undefined))
  const unknownIn = (given: Iterable<readonly [string, unknown]>, known: ReadonlyArray<string>) =>
    [...given].filter((one) => !known.includes(one[0]) && (isStrict || asksForDryRun(one)))
  const fields = Predicate.isObject(json) ? Object.entries(json) : []
  const [unknown] = Object.entries({
    field: unknownIn(fields, [...(body ?? []), ...Object.keys(GroupChangeReport.fields)]),
    "query parameter": unknownIn(new URL(request.url, "http://agent").searchParams, query),
    header: Object.entries(request.headers).filter(asksForDryRun)
  }).flatMap(([place, all]) => all.map(([name]) => `${place} ${JSON.stringify(name.slice(0, 64))}`))
  if (unknown === undefined) return
  const known =
    body === undefined
      ? `${listed(query)} in the query`
      : `${body.length === 0 ? "no fields" : listed(body)} in the body`
  return yield* new UnknownField({
    detail: `nothing was changed, because the ${unknown} is unknown; this route takes ${known}`
  })
})
