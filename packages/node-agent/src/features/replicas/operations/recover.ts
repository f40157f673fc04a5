/** Carries out `coterie group recover` for a group of the agents' list. The surviving replica's host runs the engine's recovery on a copy of the data. */
import { listed, shellLine } from "@coterie/election/rules"
import { Effect, Fiber, Option } from "effect"

import { isVoided, union, withId } from "../model/core/groupIds.ts"
import { refuse } from "../model/errors.ts"
import type { GroupSpec, RegistryEntry } from "../model/RegistryEntry.ts"
import type { GroupChange } from "../model/responses.ts"
import { readingRequest } from "../reconciler/core/facts.ts"
import { type ActiveRound, type GroupTools, type ListKeeper, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { readGroup } from "../reconciler/takeStep.ts"
import { runsProfile } from "../scheduler/core/filters.ts"
import { isBootstrapping, type ReportedReplica, responds, votersKnownTo } from "../state/core/ClusterState.ts"
import type { GroupSnapshot } from "../state/core/groupStatus.ts"
import { holdersOf } from "../state/core/tombstones.ts"
import { bootstrapCommand } from "./create.ts"
import { tokenToAct } from "./preconditions.ts"

interface Request {
  /** A node, or the name of a replica. */
  readonly node: string
  readonly dryRun?: boolean | undefined
  readonly by: string
}

/** Less than the timeout of the call. A longer recovery goes on without its caller. */
const patience = "30 seconds"

export const recoverListed = Effect.fnUntraced(function* (
  { by, dryRun, node: from }: Request,
  snapshot: GroupSnapshot,
  {
    registered,
    registry,
    round
  }: { readonly registered: GroupSpec; readonly registry: ListKeeper; readonly round: ActiveRound }
) {
  const [{ status, cluster }, { tools }] = [snapshot, round]
  const { group, identity } = status
  const done = (...sentences: Array<string>): GroupChange => ({
    group,
    id: identity?.id,
    isDone: true,
    sentences
  })
  if (registered.founding !== undefined)
    return yield* refuse(`group ${group} has never been ready; repeat coterie group create, or delete it`)
  if (isBootstrapping(group, cluster))
    return done(`a recovery of ${group} is under way; coterie group show ${group} shows the progress`)
  const survivor = yield* survivorOn(from, snapshot)
  const { name, node } = survivor
  const isMember = identity?.members.includes(name) === true && !status.conflicts.has(name)
  const hasQuorum = yield* Effect.isSuccess(readGroup(readingRequest(snapshot), tools))
  if (isMember && hasQuorum)
    return done(`group ${group} has a quorum, and ${name} belongs to it, so there is nothing to recover`)
  // The recovered replica may have moved on, so that a repeated command finds only the old one on its node.
  if (from !== name && (hasQuorum || isVoided(survivor, registered)))
    return yield* refuse(
      `group ${group} has gone on without ${name}, the replica on ${node}; to go back to its data and give up all later writes, run ${recoverFrom(group, name)}`
    )
  const token = yield* tokenToAct(round)
  if (!runsProfile(cluster.nodes.get(node), registered.profile))
    return yield* refuse(`${node} cannot run the profile ${registered.profile}; check its replicas.profiles`)
  const sentences = yield* whatIsGivenUp(name, snapshot, tools)
  if (dryRun === true) return { group, id: identity?.id, isDone: false, sentences } satisfies GroupChange

  const first = yield* bootstrapCommand({ node, profile: registered.profile, token }, snapshot, tools)
  const recovered = { ...first.identity, isRecovered: true }
  const order = { ...first, identity: recovered, survivor: name, wanted: registered.replicas }
  yield* registry.change(group, (entry: RegistryEntry) =>
    entry.group?.id === registered.id
      ? Effect.succeed({
          ...entry,
          group: { ...withId(entry.group, recovered.id, holdersOf(status, cluster)), isRecovering: true }
        })
      : Effect.fail(refuse(`group ${group} has just changed; try again`))
  )
  const founding = yield* registry.launch(node, order, tools)
  yield* announce(`${group}: ${by} recovered it from ${node}`)
  const warnings = yield* Fiber.join(founding).pipe(
    Effect.mapError((why) => refuse(`the recovery has failed, and ${name} keeps its data: ${why}`)),
    Effect.timeoutOption(patience)
  )
  // The other nodes must know before a client asks them.
  yield* tools.records.store(yield* snapshotOf(group, tools))
  const outcome = Option.getOrElse(warnings, () => [`${node} is still copying the data of ${name}`])
  return {
    group,
    id: recovered.id,
    isDone: true,
    sentences: [...sentences, ...outcome]
  } satisfies GroupChange
})

const recoverFrom = (group: string, from: string) =>
  shellLine(["coterie", "group", "recover", group, "--from", from])

/** The replicas that pass the test, or all of them if none does. */
const preferring = (all: ReadonlyArray<ReportedReplica>, test: (replica: ReportedReplica) => boolean) =>
  all.some(test) ? all.filter(test) : all

/** A replica that has never listed any voters has no data, such as the leftover of a recovery that was cut off. */
const candidatesIn = ({ status, cluster }: GroupSnapshot): ReadonlyArray<ReportedReplica> => {
  const reachable = status.replicas.filter(({ node }) => responds(cluster.nodes.get(node)))
  const withData = reachable.filter((replica) => votersKnownTo(replica) !== undefined)
  const isOutdone = (replica: ReportedReplica) =>
    !withData.includes(replica) && withData.some(({ node }) => node === replica.node)
  return reachable.filter((replica) => !isOutdone(replica))
}

const survivorOn = Effect.fnUntraced(function* (from: string, snapshot: GroupSnapshot) {
  const { registered, group, identity } = snapshot.status
  const named = candidatesIn(snapshot).filter(({ name, node }) => from === name || from === node)
  const current = preferring(named, (replica) => !isVoided(replica, registered))
  const [survivor, ...more] = preferring(current, ({ name }) => identity?.members.includes(name) === true)
  if (survivor === undefined)
    return yield* refuse(`no responding node reports a replica of group ${group} on ${from}`)
  if (more.length === 0) return survivor
  const names = listed(named.map(({ name }) => name))
  return yield* refuse(`${from} has the replicas ${names} of group ${group}; give a replica's name instead`)
})

/** The members whose logs can be read, the most recent first. Logs of different ids cannot be compared. */
const byRecency = Effect.fnUntraced(function* (snapshot: GroupSnapshot, { nodes }: GroupTools) {
  const { conflicts, registered, group } = snapshot.status
  const current = preferring(candidatesIn(snapshot), (replica) => !isVoided(replica, registered))
  const members = preferring(current, ({ name }) => !conflicts.has(name))
  const read = ({ name, node }: ReportedReplica) =>
    Effect.match(nodes.lastEntry(node, { group, name }), {
      onSuccess: (last) => (last === null ? [] : [{ name, node, ...last }]),
      onFailure: () => []
    })
  const logs = yield* Effect.forEach(members, read, { concurrency: "unbounded" })
  return logs.flat().toSorted((one, other) => other.term - one.term || other.index - one.index)
})

const whatIsGivenUp = Effect.fnUntraced(function* (
  survivor: string,
  snapshot: GroupSnapshot,
  tools: GroupTools
) {
  const { group, identity, replicas } = snapshot.status
  const all = union(
    identity?.members ?? [],
    replicas.map(({ name }) => name)
  )
  const others = all.filter((name) => name !== survivor)
  const logs = yield* byRecency(snapshot, tools)
  const [best, own] = [logs[0], logs.find(({ name }) => name === survivor)]
  const isBehind = best && own && (best.term > own.term || best.index > own.index)
  return [
    `group ${group} continues from a copy of ${survivor}, under a new id and at new addresses`,
    ...(others.length === 0
      ? []
      : [`this gives up every write that only ${listed(others)} ${others.length === 1 ? "has" : "have"}`]),
    ...(isBehind === true ? [`${best.name} on ${best.node} has a more recent log than ${survivor}`] : []),
    "Coterie stops the old replicas, and keeps their data until you discard them"
  ]
})

/** What `recover` says without `--from`. It changes nothing. */
export const nameSurvivor = Effect.fnUntraced(function* (snapshot: GroupSnapshot, tools: GroupTools) {
  const { registered, group, replicas } = snapshot.status
  const [best, ...others] = yield* byRecency(snapshot, tools)
  if (best === undefined) {
    const nodes = union(candidatesIn(snapshot).map(({ node }) => node))
    return yield* refuse(
      nodes.length === 0
        ? `no responding node has a replica of group ${group}; start one of its nodes, or restore a backup`
        : `no log of group ${group} can be read; choose ${listed(nodes, "or")} with --from`
    )
  }
  const isOld = replicas.some((replica) => replica.name === best.name && isVoided(replica, registered))
  const sentences = [
    ...(isOld ? ["these replicas are from before the last recovery, and lack all writes since then"] : []),
    ...[best, ...others].map(
      ({ index, name, node, term }) => `${name} on ${node}: term ${term}, index ${index}`
    ),
    `${best.node} has the most recent log; if the other voters are gone for good, run ${recoverFrom(group, isOld ? best.name : best.node)}`
  ]
  return { group, id: snapshot.status.identity?.id, isDone: false, sentences } satisfies GroupChange
})
