/** Writes what the local replicas say, and what the coordinator assigns, to the store. */
import { Membership } from "@coterie/membership"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Effect } from "effect"

import { isOnlyVoter } from "../model/core/identity.ts"
import { decodeLocalStates, saysForget } from "../model/core/lifecycle/codec.ts"
import { isBarred } from "../model/core/lifecycle/mayServe.ts"
import { afterAssignment, afterView } from "../model/core/lifecycle/updateRecord.ts"
import { isSame, keyOf, type Named } from "../model/core/Named.ts"
import type { LocalView } from "../model/nodeCalls.ts"
import type { Assignment, Records } from "../model/records.ts"
import type { ReplicaStore } from "./ReplicaStore.ts"

type RecordsChange = (records: Records) => Partial<Records>

interface OwnRecordsOptions {
  readonly store: ReplicaStore
  readonly listing: { last(): ReadonlyArray<Named>; tellDrivers(): void }
  readonly views: { read(group: string): Effect.Effect<void>; of(replica: Named): LocalView | undefined }
  readonly keepsRecords: boolean
}

export const makeOwnRecords = Effect.fnUntraced(function* ({ keepsRecords, store, listing, views }: OwnRecordsOptions) {
  const { members } = yield* Membership
  return {
    reported: () => (keepsRecords ? (store.records().records ?? []) : undefined),
    /** If the disk fails, the next poll tries again. */
    followViews: Effect.flatMap(members, (all) => {
      const seen = listing.last().map(({ group, name }) => ({ group, name, view: views.of({ group, name }) }))
      return Effect.ignore(store.update(withViews(seen, new Set(all.map(({ id }) => id)), keepsRecords)))
    }),
    /** Also admits the token. Fails if a later coordinator has been here, or the disk fails. */
    assign: Effect.fnUntraced(function* (assignments: ReadonlyArray<Assignment>, token: number | undefined) {
      if (token !== undefined) yield* store.admit(token)
      if (assignments.length === 0) return
      // A group can grow between two polls, and the last view of its first voter would then look like that of an old image.
      const grown = assignments.filter(
        (one) => isOnlyVoter(one.name, views.of(one)?.voters) && !isOnlyVoter(one.name, one.identity?.voters)
      )
      yield* Effect.forEach(grown, ({ group }) => views.read(group), { concurrency: "unbounded" })
      yield* store.update(withAssignments(assignments, listing.last()))
      listing.tellDrivers()
    }),
    isBarredNow: Effect.fnUntraced(function* (replica: Named) {
      yield* views.read(replica.group)
      const record = store.records().records?.find(isSame(replica))
      const view = views.of(replica)
      return isBarred(record && view ? afterView(record, view) : record)
    })
  }
})

const byKey = (records: Records["records"] = []) => new Map(records.map((record) => [keyOf(record), record]))

/** `nodes` are those that membership lists now. */
const withViews =
  (
    replicas: ReadonlyArray<Named & { readonly view: LocalView | undefined }>,
    nodes: ReadonlySet<string>,
    keepsRecords: boolean
  ): RecordsChange =>
  (before) => {
    const records = byKey(before.records)
    const known = new Set(before.knownNodes)
    for (const { group, name, view } of replicas) {
      if (view === undefined) continue
      const key = keyOf({ group, name })
      records.set(key, afterView(records.get(key) ?? { group, name }, view))
      for (const member of [...view.voters, ...view.learners]) {
        const node = nodeOfReplica(member, nodes)
        if (node !== undefined && nodes.has(node)) known.add(node)
      }
    }
    return {
      ...(known.size > 0 && { knownNodes: [...known] }),
      ...(keepsRecords && records.size > 0 && { records: [...records.values()] })
    }
  }

/** The host may have listed a replica since the coordinator ended its record, or have deleted it since an assignment. */
const withAssignments =
  (assignments: ReadonlyArray<Assignment>, listed: ReadonlyArray<Named>): RecordsChange =>
  (before) => {
    const records = byKey(before.records)
    const present = new Set(listed.map(keyOf))
    for (const assignment of assignments) {
      const { group, name } = assignment
      const key = keyOf(assignment)
      const isOver = saysForget(assignment)
      if (isOver && !present.has(key)) records.delete(key)
      if (!isOver && present.has(key))
        records.set(key, afterAssignment(records.get(key) ?? { group, name }, assignment))
    }
    // A cancelled replica that has got its vote becomes a `Member`. Otherwise its state would count as proof of its
    // removal.
    const stateOf = decodeLocalStates(before)
    const votes = (one: Named) => records.get(keyOf(one))?.identity?.voters.includes(one.name) === true
    return {
      records: [...records.values()],
      retired: before.retired.filter((one) => stateOf(one)._tag !== "Cancelled" || !votes(one))
    }
  }
