/**
 * Starts the feature `replicas`. Every agent reports its replicas and obeys the coordinator, which is the agents'
 * leader.
 */
import { join } from "node:path"

import type { Finding } from "@coterie/election"
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { applyRules } from "@coterie/election/rules"
import { Membership, monotonicMillis } from "@coterie/membership"
import { refuseUnknown } from "@coterie/membership/internal/options"
import { ReplicaHost } from "@coterie/rebalancer"
import { Duration, Effect, Layer, Ref } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { MutationRefused } from "../../api/problems.ts"
import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import { termFloor } from "../../peers/agents/core/ownList.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { onReload } from "../../runtime/reload/Reloader.ts"
import { Status } from "../../runtime/status/Status.ts"
import { switchedOff } from "../decommission/config.ts"
import { Overrides } from "../drain/Overrides.ts"
import { type RunningMove, Turns } from "../drain/Turns.ts"
import { Workloads } from "../drain/Workloads.ts"
import { executor } from "../groups/executor.ts"
import { Groups } from "../groups/Groups.ts"
import { makeIsReplaced } from "./api/endpoints.ts"
import { createRequest, serveGroupList, serveRoutes } from "./api/handlers.ts"
import { makeLocateLeaders } from "./api/locateLeaders.ts"
import { serveRestarts } from "./api/serveRestarts.ts"
import { serveBackups } from "./backups/serveBackups.ts"
import type { ReplicasConfig, Settings } from "./config.ts"
import { askCoordinator, type Coordinator } from "./coordinator/askCoordinator.ts"
import { coordinate } from "./coordinator/coordinate.ts"
import { deadMachinesIn } from "./findings/core/machineDown.ts"
import { noCoordinator, replicasRules } from "./findings/core/rules.ts"
import { replicasStatus } from "./findings/status.ts"
import { makeInspector } from "./health/Inspector.ts"
import { suspendHungLeaders } from "./health/suspendHungLeaders.ts"
import { watchDamage } from "./health/watchDamage.ts"
import { watchStalls } from "./health/watchStalls.ts"
import type { ReplicaRequest } from "./model/coordinatorCalls.ts"
import { movingReplica } from "./model/core/describeMove.ts"
import type { GroupChange } from "./model/responses.ts"
import { checkedHost } from "./node/checkedHost.ts"
import { openEndedGroups } from "./node/EndedGroups.ts"
import { openMarkStore } from "./node/MarkStore.ts"
import { serveRoundTrips } from "./node/measureRoundTrips.ts"
import { openReplicaStore } from "./node/ReplicaStore.ts"
import { serveNode } from "./node/serveNode.ts"
import type { ActiveRound } from "./reconciler/GroupTools.ts"
import { deposeDamaged } from "./reconciler/handOver.ts"
import { loopMetrics } from "./reconciler/recordStep.ts"
import { servePorts } from "./reconciler/servePorts.ts"
import { serveReclaims } from "./reconciler/serveReclaims.ts"
import { serveSteps } from "./reconciler/stepInGroup.ts"
import { serveRegistryNotes } from "./registry/Registry.ts"
import { Replicas } from "./Replicas.ts"
import { runningMoves } from "./scheduler/core/Round.ts"
import { mayActIn } from "./scheduler/core/selectTasks.ts"
import { isGone } from "./state/collectReports.ts"
import { makeLastReports } from "./state/lastReports.ts"
import { readPlatform } from "./state/readPlatform.ts"
import { openClientCas } from "./tenants/ClientCas.ts"
import { serveTenants } from "./tenants/serveTenants.ts"

/** The last round. A sentence while this agent coordinates and has none; undefined while it does not coordinate. */
type Latest = () => ActiveRound | string | undefined

export const replicasLayer = (config: ReplicasConfig) =>
  Layer.effect(
    Replicas,
    Effect.gen(function* () {
      const settings = yield* followSettings(config)
      const { calls, measureAt, node, nodes, reports, withPortClosed } = yield* startNode(config, settings)
      const { host } = node
      const { locateLeaders } = yield* Groups
      yield* Ref.set(locateLeaders, yield* makeLocateLeaders(nodes, reports, settings))

      let state: ReturnType<Latest>
      const coordinator = yield* askCoordinator(
        () => state ?? "the agents are changing their leader",
        yield* followConsent(config)
      )
      yield* serveRoutes(coordinator)
      const taker = yield* serveBackups(node, calls, reports)
      const { endpoints } = yield* serveGroupList(
        coordinator,
        { ...nodes, tenants: yield* serveTenants(node, reports) },
        reports,
        taker
      )
      yield* serveRestarts(host)
      yield* showStatus(coordinator, () => state, host.canFound)
      yield* holdDrains(coordinator)
      yield* (yield* Turns).register(Effect.sync(() => unfinishedMoves(state)))
      yield* (yield* Status).logAtStart({ replicas: settings().mode })
      yield* loopMetrics.register

      const notes = host.canFound ? yield* serveRegistryNotes : undefined
      const task = coordinate({
        nodes,
        measureAt,
        reclaimAt: yield* serveReclaims(node, calls.storage, withPortClosed),
        host,
        settings,
        notes,
        unreachableVoters: new Map(),
        publish: (next) => void (state = next)
      })
      const services = yield* Effect.context<Effect.Services<typeof task>>()
      const forget = Effect.sync(() => void (state = undefined))
      yield* onAnyLeader(
        (yield* AgentElection).whileLeading(Effect.ensuring(Effect.provideContext(task, services), forget))
      )
      return serviceOf(coordinator, endpoints)
    })
  )

/** Starts what every agent does for its own replicas, with or without a coordinator. */
const startNode = Effect.fnUntraced(function* (config: ReplicasConfig, settings: Settings) {
  const engine = yield* hostedEngine
  const host = checkedHost(yield* ReplicaHost, settings)
  const { agents } = yield* PeerNetwork
  const directory = yield* openStateFolder(config)
  const ended = yield* openEndedGroups(join(directory, "ended-groups.json"))
  const store = yield* openReplicaStore(join(directory, "replicas.json"), () => termFloor(agents.current()))
  const marks = yield* openMarkStore(join(directory, "marks.json"))
  const cas = yield* openClientCas(join(directory, "client-cas"))
  const measureAt = yield* serveRoundTrips
  const local = { host, store, ended, marks, cas, engine, observe: (yield* Groups).observe, settings }
  const calls = yield* serveNode(local)
  const reports = makeLastReports(calls)
  const node = { ...local, inspector: yield* makeInspector(local, calls, reports), executor: yield* executor }
  const { closePort, withPortClosed } = (yield* servePorts(node, calls, reports, yield* makeIsReplaced)) ?? {}
  const nodes = { ...calls, closePort, step: yield* serveSteps(node, closePort) }
  const watchers = [yield* watchDamage(node, calls), yield* watchStalls(node, calls)]
  yield* readPlatform(engine, reports, {
    ...node.inspector,
    notice: (reading) => Effect.forEach(watchers, (notice) => notice(reading), { discard: true })
  })
  yield* deposeDamaged(node, calls)
  yield* suspendHungLeaders(node, calls)
  return { calls, measureAt, node, nodes, reports, withPortClosed }
})

/** A feature has no operator to ask, so it takes the id from a dry run. */
const decide = <E>(send: (how: Pick<ReplicaRequest, "dryRun" | "id" | "replica">) => Effect.Effect<GroupChange, E>) =>
  send({ dryRun: true }).pipe(
    Effect.flatMap(({ id, replica }) => send({ id, replica })),
    Effect.map(({ sentences }) => sentences)
  )

export const serviceOf = (
  coordinator: Coordinator,
  endpoints: Replicas["Service"]["endpoints"]
): Replicas["Service"] => {
  const by = "a feature"
  const settle = (action: ReplicaRequest["action"], group: string, node: string, again?: boolean) =>
    decide((how) => coordinator.settle({ action, group, node, again, by, ...how }))
  return {
    place: (group, replicas) => coordinator.place({ group, replicas }),
    recover: (group, survivor) =>
      Effect.andThen(refuseUnknown("recover", ["from", "again"], survivor), () =>
        settle("recover", group, survivor.from, survivor.again)
      ),
    discard: (group, replica) =>
      Effect.andThen(refuseUnknown("discard", ["node"], replica), () => settle("discard", group, replica.node)),
    create: (group, wanted = {}) =>
      refuseUnknown("create", ["replicas", "profile"], wanted).pipe(
        Effect.flatMap(() => coordinator.create(createRequest(group, wanted, by))),
        Effect.map(({ sentences }) => sentences)
      ),
    set: (group, wanted) =>
      refuseUnknown("set", ["replicas"], wanted).pipe(
        Effect.flatMap(() => coordinator.resize({ group, replicas: wanted.replicas, by })),
        Effect.map(({ sentences }) => sentences)
      ),
    delete: (group) => decide((how) => coordinator.delete({ group, by, ...how })),
    endpoints
  }
}

const cannotAct = (detail: string) => new AgentFailed({ key: "replicas.mode", detail })

/** Acting needs fencing tokens, and a place for drains and pauses. */
const followSettings = Effect.fnUntraced(function* (config: ReplicasConfig) {
  const { election } = yield* AgentElection
  const { required } = yield* Overrides
  const canAct = Effect.andThen(Effect.mapError(required, cannotAct), () =>
    election?.termsFence === true ? Effect.void : Effect.fail(cannotAct("this needs an election with fencing tokens"))
  )
  const check = ({ replicas }: ReplicasConfig) => (replicas.mode === "act" ? canAct : Effect.void)
  let settings = config.replicas
  yield* check(config)
  yield* onReload((next: ReplicasConfig) =>
    Effect.as(
      check(next),
      Effect.sync(() => void (settings = next.replicas))
    )
  )
  return () => settings
})

/** The key belongs to the feature `decommission`, which the program may lack. */
type WithConsent = ReplicasConfig & { readonly decommission?: { readonly enabled: boolean } }

/** Returns the check that `recover`, `discard` and `delete` are allowed. */
const followConsent = Effect.fnUntraced(function* (config: WithConsent) {
  let consent = config.decommission
  yield* onReload((next: WithConsent) => Effect.succeed(Effect.sync(() => void (consent = next.decommission))))
  return Effect.suspend(() => {
    if (consent?.enabled === true) return Effect.void
    const missing = "this program lacks the feature decommission; add it, and set decommission.enabled: true"
    return Effect.fail(new MutationRefused({ detail: consent === undefined ? missing : switchedOff }))
  })
})

/** A driver that cannot be opened stops the start, not the first move. */
const hostedEngine = Effect.gen(function* () {
  const [engine] = (yield* OpenEngines).all
  if (engine?.session().groups === undefined || (yield* engine.members) === undefined)
    return yield* new AgentFailed({
      key: "backend.kind",
      detail: "the agents cannot move this engine's replicas"
    })
  engine.setLocalGroups([])
  return engine
})

/**
 * Any agent shows the coordinator's findings when it is asked. Only the coordinator watches them, so the others send
 * nothing at rest.
 */
const showStatus = Effect.fnUntraced(function* (coordinator: Coordinator, latest: Latest, hasRegistry: boolean) {
  const status = yield* Status
  const interval = Duration.times((yield* CurrentConfig).membership.interval, 3)
  yield* status.show(
    replicasStatus,
    Effect.match(coordinator.status(), { onSuccess: ({ summary }) => summary, onFailure: () => undefined })
  )
  const ownFindings = Effect.map(monotonicMillis, (now) => {
    const state = latest()
    return typeof state === "object"
      ? { findings: applyRules(replicasRules, { ...state, now }) }
      : { findings: [], isUnknown: true }
  })
  const read = Effect.flatMap((yield* Membership).members, (members) => {
    const gone = new Set(members.filter(isGone).map(({ id }) => id))
    return Effect.match(coordinator.status(), {
      onSuccess: ({ causes = [], findings }) => ({ findings, isUnknown: false, causesOf: () => causes }),
      onFailure: ({ message }) => ({
        findings: noCoordinator.find(message),
        isUnknown: true,
        causesOf: (all: ReadonlyArray<Finding>) => deadMachinesIn(gone, all)
      })
    })
  })
  yield* status.reportFindings("replicas", {
    // A custom host has its own ways to add and start machines.
    read: hasRegistry ? read : Effect.map(read, ({ findings, isUnknown }) => ({ findings, isUnknown })),
    isFromLeader: true,
    watch: (report) => Effect.forever(Effect.delay(Effect.flatMap(ownFindings, report), interval))
  })
})

/** A drain is complete only when the coordinator says that the node is empty. */
const holdDrains = (coordinator: Coordinator) =>
  Workloads.use((workloads) =>
    workloads.register({
      kind: "replicas",
      isCounted: true,
      // A dry run asks about a node that is not drained yet.
      on: (node, { drained }) =>
        coordinator
          .drain({ node, drained: [...drained, node] })
          .pipe(
            Effect.catch(({ message }) =>
              Effect.succeed([{ kind: "replicas", name: "its replicas", waitsFor: message }])
            )
          )
    })
  )

/** What a restart waits for. A move that cannot go on, as in a pause, holds no restart back. */
const unfinishedMoves = (state: ReturnType<Latest>): ReadonlyArray<RunningMove> => {
  // A restart's own drain may just have changed the coordinator, and the new one knows no moves yet.
  if (typeof state !== "object") return state === undefined ? [] : [{ what: state }]
  const { cluster, policy } = state
  return runningMoves(state).flatMap((move) => {
    const group = cluster.groups.get(move.group)
    if (group?.wanted === undefined || !mayActIn(group, cluster, policy)) return []
    const nodes = [move.to, ...group.members.flatMap(({ name, node = name }) => [name, node])]
    return [{ nodes, what: movingReplica(move) }]
  })
}
