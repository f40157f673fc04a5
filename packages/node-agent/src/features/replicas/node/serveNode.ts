/** Serves the coordinator's calls on this node, and lets the coordinator call any node. */
import type { EngineReading } from "@coterie/election"
import type { PeerCall } from "@coterie/membership"
import { Clock, Duration, Effect, Struct } from "effect"

import { CurrentConfig } from "../../../config/CurrentConfig.ts"
import type { RuntimeConfig } from "../../../config/runtimeConfig.ts"
import { groupOfFinding } from "../../../engines/core/groupOfFinding.ts"
import { EngineHealth } from "../../../engines/EngineHealth.ts"
import { type ReplicaFailure, toSentence } from "../../../hosting/replicaFailure.ts"
import { awaitsVote } from "../../../peers/agents/keepList.ts"
import { delegate } from "../../../peers/delegate.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { describeBackupCall } from "../model/backupCalls.ts"
import { isFenced } from "../model/core/lifecycle/mustStop.ts"
import { isSame, type Named } from "../model/core/Named.ts"
import {
  endRecoveryCall,
  foundCall,
  holdCall,
  hostCall,
  type HostCommand,
  lastEntryCall,
  purgeCall,
  reportCall,
  type ReportReply,
  type ReportRequest,
  restartHungCall,
  restoreCopyCall
} from "../model/nodeCalls.ts"
import { followTenancies } from "../tenants/applyTenancy.ts"
import { makeBootstrapper } from "./bootstrap.ts"
import { makeTombstoneSweeper, purgeGroup } from "./deletions.ts"
import { fenceEnded } from "./fenceEnded.ts"
import { followPermissions } from "./followPermissions.ts"
import { makeCommandHandler } from "./hostCommands.ts"
import { serveBackupList } from "./listBackups.ts"
import { type LocalNode, type LocalReplicas, watchLocalReplicas } from "./localReplicas.ts"
import { makeRestoreSources } from "./restoreSources.ts"
import { watchStorage } from "./watchStorage.ts"

const forConsumers = ["afterEachPoll", "isBarredNow", "nextPoll", "observed", "reportBackups", "symptoms"] as const

export type NodeCalls = Effect.Success<ReturnType<typeof serveNode>>

/** Serves until the scope closes. */
export const serveNode = Effect.fnUntraced(function* (node: LocalNode) {
  const mayAct = (yield* Overrides).required
  const isTrusted = yield* Effect.isSuccess(mayAct)
  const config = yield* CurrentConfig
  const { agents } = yield* PeerNetwork
  const local = yield* watchLocalReplicas(node, isTrusted)
  if (!isTrusted) node.host.allowStarts(() => true)
  const askForEnds = isTrusted && node.host.canFound ? yield* fenceEnded(node, local) : Effect.void
  const outages = yield* followOutages(local)
  const denied = yield* followPermissions(node, local)
  const storage = yield* watchStorage(node, local)
  const applyTenancies = yield* followTenancies(node, local)
  const obey = yield* makeCommandHandler(node, local)
  const bootstrapper = yield* makeBootstrapper(node, local)
  const { founding } = bootstrapper
  const removeDeleted = yield* makeTombstoneSweeper(node, local, (group) => founding().includes(group))
  const report = Effect.fnUntraced(function* (request: ReportRequest) {
    // As with an order, a request changes nothing where anyone could have sent it.
    const may = yield* Effect.isSuccess(mayAct)
    const { deleted, token = 0 } = request
    if (may && deleted !== undefined && !node.store.isDeposed(token))
      yield* Effect.andThen(node.ended.learn(deleted, "recent"), () => removeDeleted(deleted))
    const reply = yield* local.report(may ? request : { ...request, token: undefined, assign: undefined })
    if (request.assign !== undefined) yield* applyTenancies
    const ports = node.host.forwarder && (yield* reportPorts(node, may ? request : {}, config))
    const own: ReportReply = {
      ...reply,
      ...ports,
      ...denied(),
      ...(node.host.backups && { clock: yield* Clock.currentTimeMillis }),
      ...storage.reported(),
      mode: node.settings().mode,
      outages: outages()
    }
    if (!node.host.canFound) return own
    const profiles = local.symptoms.disk().isHung ? undefined : yield* profilesOf(node)
    return { ...own, awaitsVote: awaitsVote(agents), founding: founding(), ...(profiles && { profiles }) }
  })
  return {
    ...Struct.pick(local, forConsumers),
    marks: node.marks,
    storage,
    ends: node.ended.ends,
    backupsOf: yield* serveBackupList(node),
    askForEnds: Effect.asVoid(askForEnds),
    ...(yield* serveBootstraps(node, bootstrapper)),
    report: yield* delegate(reportCall, report),
    restartHung: yield* delegateOrder(restartHungCall, (request) =>
      Effect.andThen(node.store.admit(request.token), local.restartHung(request))
    ),
    purge: yield* delegateOrder(purgeCall, (request) => purgeGroup(request, node)),
    lastEntry: yield* delegate(lastEntryCall, (named) => lastEntryOf(named, node, local)),
    host: yield* delegateOrder(
      hostCall,
      // An order for a deleted group does nothing, but a deposed coordinator must not take that for a success.
      (request) => (isTooLate(request, node) ? node.store.admit(request.token) : obey(request)),
      () => ({ timeout: Duration.sum(node.settings().hostTimeout, Duration.seconds(3)) })
    )
  }
})

/**
 * Serves a call that changes something. Without keys anyone could send it, so it is refused wherever `mode: act` is.
 * Agents exchange a failure as its message.
 */
const delegateOrder = <Request, Reply>(
  call: PeerCall<Request, Reply, string>,
  work: (request: Request) => Effect.Effect<Reply, ReplicaFailure | string>,
  limits?: () => { readonly timeout: Duration.Duration }
) =>
  Overrides.use(({ required }) =>
    delegate(call, (request) => toSentence(Effect.andThen(required, work(request))), limits)
  )

/** Tells the host which ports the groups have, and reports the ports that it serves. */
const reportPorts = Effect.fnUntraced(
  function* (
    { host: { forwarder }, store }: LocalNode,
    { ports: reserved, token = 0 }: ReportRequest,
    { api, peer }: RuntimeConfig
  ) {
    if (forwarder === undefined) return {}
    if (reserved !== undefined && !store.isDeposed(token))
      yield* Effect.ignore(Effect.timeout(forwarder.reserve(reserved), "1 second"))
    const { ports, ...place } = yield* Effect.timeout(forwarder.status, "1 second")
    const open = ports.filter(({ isOpen }) => isOpen).map(({ port }) => port)
    const problems = ports.flatMap(({ group, port, problem }) =>
      problem === undefined ? [] : { group, port, problem }
    )
    const agentPorts = [api.ops, api.probes, peer.listen].flatMap((one) => one?.port ?? [])
    return { forwarder: { ...place, agentPorts, open, problems } }
  },
  Effect.orElseSucceed((): Pick<ReportReply, "forwarder"> => ({}))
)

const profilesOf = ({ host }: LocalNode) =>
  Effect.orElseSucceed(Effect.timeout(host.profiles, "1 second"), () => undefined)

const isTooLate = (command: Pick<HostCommand, "spec">, { ended }: LocalNode) => isFenced(command, ended.ends)

const serveBootstraps = Effect.fnUntraced(function* (
  node: LocalNode,
  { endRecovery, found, hold }: Effect.Success<ReturnType<typeof makeBootstrapper>>
) {
  const sources = yield* makeRestoreSources(node, found)
  const limits = () => ({ timeout: node.settings().giveUpAfter })
  return {
    restore: found,
    describeBackup: yield* delegate(describeBackupCall, ({ name }) => toSentence(sources.describe(name))),
    offerUpload: sources.offer,
    found: yield* delegateOrder(
      foundCall,
      (order) => (isTooLate(order, node) ? Effect.succeed([]) : found(order)),
      limits
    ),
    restoreCopy: yield* delegateOrder(restoreCopyCall, sources.build, limits),
    hold: yield* delegateOrder(holdCall, hold),
    endRecovery: yield* delegateOrder(endRecoveryCall, endRecovery)
  }
})

const lastEntryOf = (named: Named, node: LocalNode, local: LocalReplicas) =>
  local.list.pipe(
    Effect.map((all) => all.find(isSame(named))),
    Effect.flatMap((replica) => (replica === undefined ? Effect.undefined : node.host.lastEntry(replica))),
    Effect.match({ onSuccess: (last) => last ?? null, onFailure: () => null })
  )

/**
 * An outage is a local group that fails its clients although it has a leader, such as one over its quota. Returns a
 * function that gives the outages of the last background check. A report must not wait for the first one.
 */
const followOutages = Effect.fnUntraced(function* ({ afterEachPoll }: LocalReplicas) {
  const latest = (yield* EngineHealth).inspect({ maxAge: "any" })
  let outages: ReturnType<typeof outagesIn> = []
  yield* afterEachPoll(
    Effect.map(latest, (reports) => (outages = reports.flatMap(({ reading }) => outagesIn(reading))))
  )
  return () => outages
})

const outagesIn = ({ findings, groups }: EngineReading) =>
  findings
    .filter(({ impairs, level }) => level === "outage" && impairs !== "view")
    .flatMap((finding) => {
      const group = groupOfFinding(finding, groups) ?? (groups.length === 1 ? groups[0] : undefined)
      return group === undefined ? [] : [{ group: group.name, summary: finding.summary }]
    })
