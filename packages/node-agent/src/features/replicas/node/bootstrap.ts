/**
 * A node starts a group's first replica. For a new group, that replica is empty or comes from a backup (`createFirst`).
 *
 * For a recovery or restore, it is a copy of a survivor or a backup (`buildCopy`), and old replicas are stopped
 * meanwhile. The copy is pending until a coordinator says whether the registry has committed its id. Until then it
 * appears in no report, and voids no id. `commit` makes it the group's first replica. `abort` deletes it, and the old
 * replicas run again. `operations/copies.ts` has the coordinator's side.
 */
import type { FoundingSource, Replica } from "@coterie/rebalancer"
import { Effect, Fiber, Semaphore } from "effect"

import { Failed, Refused, type ReplicaFailure, warnOf } from "../../../hosting/replicaFailure.ts"
import { union } from "../model/core/groupIds.ts"
import { recordedIn } from "../model/core/groupSettings.ts"
import { asRecoverySource, decodeLocalStates, encodeEndedIds } from "../model/core/lifecycle/codec.ts"
import { type DeletionProof, proofByFailedFounding, proofByUncommittedCopy } from "../model/core/lifecycle/mayDelete.ts"
import { mayResume } from "../model/core/lifecycle/mustStop.ts"
import { isSame, type Named, without } from "../model/core/Named.ts"
import { emptyRefusal, whyForeign } from "../model/core/unfitBackup.ts"
import type { BootstrapCommand, HoldRequest, RecoveryOutcome } from "../model/nodeCalls.ts"
import type { PendingCopy } from "../model/records.ts"
import { configureNew } from "../tenants/applyTenancy.ts"
import { forgetOldest } from "./core/forgetOldest.ts"
import { deleteReplica } from "./deletions.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

export type Backup = Extract<FoundingSource, { readonly _tag: "backup" }>

type Building = Fiber.Fiber<ReadonlyArray<string>, ReplicaFailure>

export const makeBootstrapper = Effect.fnUntraced(function* (node: LocalNode, local: LocalReplicas) {
  const scope = yield* Effect.scope
  const lock = yield* Semaphore.make(1)
  /** By the replica's name. An entry outlasts its work, so that a repeated command cannot found the group twice. */
  const commands = new Map<string, { readonly group: string; readonly fiber: Building }>()
  const copies = () => node.store.records().copies ?? []
  const end = (id: string, how: typeof commit) =>
    lock.withPermit(
      Effect.suspend(() =>
        Effect.forEach(
          copies().filter((one) => one.id === id),
          (one) => how(one, node, local),
          { discard: true }
        )
      )
    )
  // No coordinator commits an unfinished copy. So after a restart, the node aborts such a copy by itself.
  for (const { id, isBuilt } of copies()) if (isBuilt !== true) yield* Effect.forkScoped(Effect.ignore(end(id, abort)))
  const recover = (command: BootstrapCommand, backup: Backup | undefined) =>
    buildCopy(command, backup, node, local).pipe(Effect.tapError(() => Effect.ignore(end(command.spec.id, abort))))
  return {
    /** Returns the host's warnings. The work continues if its caller is interrupted. A failure leaves no replica behind. */
    found: Effect.fnUntraced(function* (command: BootstrapCommand, backup?: Backup) {
      const { group, name, voids } = command
      const work = voids === undefined ? createFirst(command, backup, node, local) : recover(command, backup)
      const fiber = commands.get(name)?.fiber ?? (yield* Effect.forkIn(work, scope))
      forgetOldest(commands.set(name, { group, fiber }))
      return yield* Fiber.join(fiber)
    }),
    hold: (request: HoldRequest) =>
      Effect.flatMap(Effect.forkIn(lock.withPermit(holdReplica(request, node, local)), scope), Fiber.join),
    endRecovery: Effect.fnUntraced(function* (outcome: RecoveryOutcome) {
      const { id, isCommitted, token } = outcome
      const building = commands.get(copies().find((one) => one.id === id)?.name ?? "")
      if (building !== undefined) yield* Fiber.await(building.fiber)
      // This check needs no write, so the survivor also runs again if the copy has filled the disk.
      if (node.store.isDeposed(token)) return yield* new Refused({ message: "a later coordinator has been here" })
      const release = lock.withPermit(releaseReplicas(outcome, node, local))
      // The held replicas are released even if the outcome of the copy cannot be stored.
      const ending = Effect.tapError(end(id, isCommitted ? commit : abort), () => Effect.ignore(release))
      yield* Fiber.join(yield* Effect.forkIn(Effect.andThen(ending, release), scope))
    }),
    /** The groups whose first replica this node is building. */
    founding: (): ReadonlyArray<string> =>
      [...commands.values()].flatMap(({ fiber, group }) => (fiber.pollUnsafe() === undefined ? [group] : []))
  }
})

const firstRecord = (command: BootstrapCommand, { peerAddress }: Replica) => {
  const { group, identity, name } = command
  const joined = { id: identity.id, epoch: identity.epoch }
  return { group, name, ...recordedIn(command), joined, identity: { ...identity, addresses: [peerAddress] } }
}

const tryToDelete = (proof: DeletionProof | undefined, node: LocalNode, local: LocalReplicas) =>
  proof === undefined
    ? Effect.void
    : deleteReplica(proof, node, local).pipe(
        Effect.catch(warnOf("an unfinished replica is still there")),
        Effect.annotateLogs({ group: proof.replica.group, replica: proof.replica.name })
      )

const createFirst = Effect.fnUntraced(function* (
  command: BootstrapCommand,
  backup: Backup | undefined,
  node: LocalNode,
  local: LocalReplicas
) {
  const { group, name, spec, token } = command
  const { host, store } = node
  yield* store.admit(token)
  const replica = yield* host.prepare(group, name, spec)
  // The record comes first, so that no coordinator takes the replica for a rival, or gives it another id.
  const record = store.admit(token, ({ records = [] }) => ({
    records: [...without(records, replica), firstRecord(command, replica)]
  }))
  return yield* Effect.andThen(local.list, record).pipe(
    Effect.andThen(configureNew(replica, command.tenancy, node)),
    Effect.andThen(host.found(replica, backup ?? { _tag: "empty" })),
    Effect.tapError(() => tryToDelete(proofByFailedFounding(replica, command), node, local)),
    Effect.tap(local.report({ refresh: group }))
  )
})

const buildCopy = Effect.fnUntraced(function* (
  command: BootstrapCommand,
  backup: Backup | undefined,
  node: LocalNode,
  local: LocalReplicas
) {
  const { group, name, spec, survivor, token, voids = [] } = command
  const { host, store } = node
  const own = (yield* local.list).find((one) => one.group === group && one.name === survivor)
  const isOwn = (id: string) => voids.includes(id) || node.ended.ends.get(id) === "voided"
  const whyRefused: Backup["whyRefused"] = ({ isEmpty, origin }) =>
    whyForeign(origin, group, isOwn) ?? (isEmpty ? emptyRefusal : undefined)
  const source = (backup && { ...backup, whyRefused }) ?? (own?.spec && ({ _tag: "survivor", replica: own } as const))
  if (source === undefined) return yield* new Failed({ message: `list() omits ${survivor} of group ${group}` })
  const copy = { group, name, id: spec.id, survivor, voids: union(voids, own?.spec ? [own.spec.id] : []) }
  const save = (next: PendingCopy) =>
    store.admit(token, ({ copies = [] }) => ({ copies: [...without(copies, copy), next] }))
  yield* save(copy)
  const replica = yield* host.prepare(group, name, spec)
  yield* configureNew(replica, command.tenancy, node)
  const warnings = yield* host.found(replica, { ...source, predecessors: command.predecessors })
  yield* save({ ...copy, ...firstRecord(command, replica), isBuilt: true })
  return warnings
})

const commit = Effect.fnUntraced(function* (copy: PendingCopy, node: LocalNode, local: LocalReplicas) {
  const { group, identity, joined, name, voids } = copy
  const source = copy.survivor === undefined ? undefined : { group, name: copy.survivor }
  yield* node.ended.learn(encodeEndedIds({ deleted: [], abandoned: [] }, voids), "recent")
  yield* local.list
  yield* node.store.update(({ copies = [], records = [] }) => ({
    copies: without(copies, copy),
    records: [
      ...(source
        ? [...without(records, source), asRecoverySource({ ...source, ...records.find(isSame(source)) })]
        : records),
      { group, name, identity, joined, ...recordedIn(copy), voters: [name] }
    ]
  }))
  yield* local.report({ refresh: group })
})

/**
 * The copy is deleted first, because the survivor may need its disk space. If that fails, the copy stays as a
 * quarantined replica.
 */
const abort: typeof commit = Effect.fnUntraced(function* (copy, node, local) {
  const { group, id, survivor } = copy
  const replica = (yield* local.list).find(isSame(copy))
  if (replica !== undefined) yield* tryToDelete(proofByUncommittedCopy(replica, node.store.records()), node, local)
  if (survivor !== undefined) yield* resumeReplica({ group, name: survivor }, id, node, local)
  yield* node.store.update(({ copies = [] }) => ({ copies: without(copies, copy) }))
})

/**
 * A restore stops a group's old replicas before its commit. The node records the hold before it stops the replica, so
 * that any coordinator can let the replica run again.
 */
const holdReplica = Effect.fnUntraced(function* (
  { token, ...hold }: HoldRequest,
  { host, store }: LocalNode,
  local: LocalReplicas
) {
  const replica = (yield* local.list).find(isSame(hold))
  if (replica === undefined) return yield* new Failed({ message: `list() omits ${hold.name} of group ${hold.group}` })
  yield* store.admit(token, ({ held = [] }) => ({ held: [...held, hold] }))
  yield* host.stop(replica)
})

/** Ends the holds of a restore. After a commit, the replicas stay stopped, because their id is voided. */
const releaseReplicas = Effect.fnUntraced(function* (
  { id, isCommitted }: RecoveryOutcome,
  node: LocalNode,
  local: LocalReplicas
) {
  const { held = [] } = node.store.records()
  const own = held.filter((one) => one.id === id)
  const others = held.filter((one) => one.id !== id)
  if (own.length === 0) return
  if (!isCommitted) for (const replica of own) yield* resumeReplica(replica, id, node, local)
  yield* node.store.update(() => ({ held: others }))
})

/**
 * Starts a replica that the recovery or restore with this id has stopped, unless it must stay stopped for another
 * reason.
 */
const resumeReplica = Effect.fnUntraced(function* (
  named: Named,
  id: string,
  { ended, host, store }: LocalNode,
  local: LocalReplicas
) {
  const replica = (yield* local.list).find(isSame(named))
  if (replica === undefined) return
  const records = store.records()
  const isHeld = records.held?.some((one) => one.id !== id && isSame(one)(named)) === true
  const state = decodeLocalStates(records)(replica)
  if (mayResume(replica, { ends: ended.ends, isHeld, state })) yield* host.resume(replica)
})
